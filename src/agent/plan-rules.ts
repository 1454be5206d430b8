/** Adds what the plan asks for around the engine's work in a stage: commands, the time limit, the last count, and the check of the version. */

import type { PeerId } from '../barrier/mod.ts'
import { type Lease, withCommands } from '../io/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import { withCauses } from '../work/results/causes.ts'
import { failResult } from '../work/results/result.ts'
import type { ArmedStage, Run, StageContext, StageResult } from '../work/types.ts'
import type { OpenPlan } from './open-plan.ts'
import { ownAbout } from './own-about.ts'
import type { OwnPart, Participant } from './own-parts.ts'
import { bufferedLoads } from './path-target.ts'
import type { PlanCourse } from './plan-course.ts'
import { withTimeLimit } from './time-limit.ts'

/** The agent whose stage it is. */
export interface StageOwner extends Participant {
  readonly lease: Lease
  /** Paceline's version on a peer; undefined if unknown. */
  readonly versionOf: (peer: PeerId) => string | undefined
}

export function withPlanRules(armed: ArmedStage, part: OwnPart, open: OpenPlan, owner: StageOwner): ArmedStage {
  const { planned, work, context } = part
  const { agent, course, lease, start } = owner
  const { during = [] } = planned

  // With `rejoin`, the restart of an agent is a fault that the user has asked for.
  const restarts = planned.spec.barrier.rejoinMs !== undefined && { hasFaults: () => hasRestartSince(context, course) }
  const buffered = bufferedLoads(work, context, open.units)
  const load: Run = async (options) => withCauses(await armed.run({ ...restarts, ...options }), buffered)

  const ownCommands = during.filter(({ on }) => on === agent)
  const timed = during.length > 0 ? withCommands(load, ownCommands, { context, containment: open.containment }) : load
  const limited = withTimeLimit({ ...armed, run: timed }, planned.timeoutMs, lease)

  const run: Run = async (options) => {
    const result = await withLastCount(await limited.run(options), part, open, options.signal)
    return planned.validates ? failIfOtherVersion(result, start.leader, owner.versionOf(start.ballot.peer)) : result
  }
  return { ...limited, run }
}

function hasRestartSince({ lateByMs, incarnations }: StageContext, course: PlanCourse): boolean {
  const counts = Object.entries(course.incarnations)
  return lateByMs !== undefined || counts.some(([name, count]) => count !== incarnations?.[name])
}

/** Adds the count of the puts to the result of the plan's last stage, unless that has failed the run. */
export async function withLastCount(
  result: StageResult,
  { planned, work, context }: OwnPart,
  { parts, engine }: OpenPlan,
  signal: AbortSignal,
): Promise<StageResult> {
  const hasFailedRun = result.status !== 'ok' && !planned.spec.optional
  if (context.sequence !== parts.plan.stages.length || hasFailedRun) return result
  return await engine.countPuts(work, context, result, signal)
}

/**
 * Fails a result with OTHER_VERSION if this agent runs another Paceline version than `leader`, the agent that started the plan:
 * their results wouldn't be comparable. If the leader's version isn't known any more (undefined), the check passes.
 */
function failIfOtherVersion(result: StageResult, leader: string, theirs: string | undefined): StageResult {
  const { version } = ownAbout()
  if (theirs === undefined || theirs === version) return result

  const message = `This agent runs Paceline ${version}, but ${leader} runs ${theirs}: install the same version everywhere`
  return failResult(result, new PacelineError('OTHER_VERSION', message))
}
