/** How long a plan may take, for launchers that must ask for a time limit. Pure. */

import { OPERATIONS } from '../work/operations.ts'
import { kinds } from './kinds/mod.ts'
import type { Plan, PlanStage } from './types.ts'

export interface TimeNeeded {
  /** The sum of the stages that have a duration. */
  readonly seconds: number
  /** The sum of the timeouts of other stages, and one wait for a lost agent. */
  readonly limitedSeconds: number
  /** What the work of stages with neither takes on a slow storage. */
  readonly estimatedSeconds: number
  /** The names of the remaining iterations: the plan doesn't say how much work they are. */
  readonly unknown: readonly string[]
}

/** A kind that limits its own time has a timeout of a year. */
const NO_TIMEOUT_MS = 365 * 24 * 3600_000

/**
 * Estimates how long a plan may take with these agents, for launchers that must ask for a time limit. Of a resumed plan, only the rest
 * counts.
 */
export function timeNeeded(plan: Plan, agents: readonly string[]): TimeNeeded {
  const rejoinMs = Math.max(0, ...plan.stages.map(({ spec }) => spec.barrier.rejoinMs ?? 0))
  const needed = { seconds: 0, limitedSeconds: rejoinMs / 1000, estimatedSeconds: 0, unknown: [] as string[] }
  const different = plan.alike(agents).map(([name = '']) => name)
  // Nobody knows how many objects a load puts, so a cleanup gets as long as the loads had.
  let putSeconds = 0

  for (const stage of plan.stages.filter(({ validates }) => validates !== true)) {
    const works = different.map((name) => stage.workFor(name, agents))
    const [part, seconds] = timeOf(stage, works, agents.length)
    const isLeft = stage.position >= (plan.resumesAt ?? 1)
    if (isLeft && seconds === null) needed.unknown.push(stage.name)
    else if (isLeft) needed[part] += seconds ?? 0

    if (stage.cleans) {
      if (isLeft && part === 'estimatedSeconds') needed[part] += putSeconds
      putSeconds = 0
    } else if (works.some(createsObjects)) putSeconds += seconds ?? 0
  }
  return needed
}

type Work = ReturnType<PlanStage['workFor']>

function createsObjects(work: Work): boolean {
  return 'ops' in work && work.ops.some(({ op }) => OPERATIONS[op].does === 'create')
}

function timeOf(
  stage: PlanStage,
  works: readonly Work[],
  agents: number,
): [part: Exclude<keyof TimeNeeded, 'unknown'>, seconds: number | null] {
  const { expectedSeconds, extraSeconds = 0, timeoutMs } = stage
  if (expectedSeconds !== null) return ['seconds', expectedSeconds + extraSeconds]
  if (timeoutMs !== null && timeoutMs < NO_TIMEOUT_MS) return ['limitedSeconds', timeoutMs / 1000]

  const working = stage.turn === undefined ? (stage.agents ?? agents) : 1
  const all = works.map((work) => kinds[stage.type].estimate?.(work, working) ?? null)
  return ['estimatedSeconds', all.every((one) => one !== null) ? Math.max(0, ...all) : null]
}
