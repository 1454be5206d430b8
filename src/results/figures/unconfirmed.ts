/** The agents that may still be working after an abort, because nothing confirms their end. Pure. */

import type { AbortDecision, Unreported } from '../../barrier/mod.ts'
import type { RunSummary } from '../../criteria/mod.ts'
import type { AgentStage, PlanRecord, StageRecord } from '../reports/plan-record.ts'

type MayStillWork = NonNullable<RunSummary['mayStillWork']>

/**
 * Returns the field `mayStillWork` of an aborted plan: each agent whose end neither the decision nor a report confirms. `stopped`: the
 * agents that the writer of the results knows to have stopped.
 */
export function mayStillWorkIn(record: PlanRecord, stopped: readonly string[]): Pick<RunSummary, 'mayStillWork'> {
  const stage = record.stages.find(({ decision }) => decision?.kind === 'abort')
  const decision = stage?.decision?.kind === 'abort' ? stage.decision : null
  if (decision !== null && decision.unreported === undefined) return {}

  const all =
    stage === undefined || decision === null ? withoutDecision(record) : afterDecision(record, stage, decision)
  const known = new Set([...stopped, ...cancelledIn(record.stages.at(-1))])
  return { mayStillWork: all.filter(({ agent }) => !known.has(agent)) }
}

/** Under `best_effort`, an agent that misses the abort goes on alone with the later stages. Under the other policies, no stage follows. */
function afterDecision(record: PlanRecord, stage: StageRecord, { unreported = [], at }: AbortDecision): MayStillWork {
  const goesOn = ({ wasExcluded }: Unreported): boolean => wasExcluded === true || stage.policy === 'best_effort'
  const finished = new Set(lastReportsIn(stage).flatMap(({ agent, result }) => (result.soFar ? [] : agent)))
  const loadEndsAt = plannedEndOf(record, stage)

  return unreported.flatMap((one) => {
    const { name: agent, state, forMs } = one
    if (state !== 'unknown' || forMs === 0) return []
    if (goesOn(one)) return { agent, until: null }
    if (finished.has(agent)) return []

    const until = forMs === undefined || at === undefined ? loadEndsAt : Math.ceil(at + forMs)
    // Its load was due to end before the abort.
    return until !== null && at !== undefined && until < at ? [] : { agent, until }
  })
}

/** The members that this peer hasn't heard may be a majority, and go on with the whole plan. */
function withoutDecision(record: PlanRecord): MayStillWork {
  const { lines, stages } = record
  const stage = stages.find(({ decision }) => decision === null)
  // Under `all_or_nothing`, no barrier is released without the work that an agent has cancelled.
  const isLastStage = stage?.policy === 'all_or_nothing' && cancelledIn(stage).length > 0
  const until = isLastStage ? plannedEndOf(record, stage) : null

  // An agent that goes on alone lists only itself in its decisions.
  const members = lines.findLast(({ unilateral }) => unilateral !== true)?.members ?? []
  const fallenSilent = stages
    .filter(({ policy }) => policy === 'best_effort')
    .flatMap(({ decision }) => decision?.excluded.flatMap(({ name, isSilent }) => (isSilent ? name : [])) ?? [])
  return [...new Set([...members, ...fallenSilent])].map((agent) => ({ agent, until }))
}

/** The newest report of each agent's last process. */
function lastReportsIn({ reports }: StageRecord): AgentStage[] {
  return [...new Map(reports.map((one) => [one.agent, one])).values()]
}

/** The agents whose final report says that they have stopped this stage. */
function cancelledIn(stage: StageRecord | undefined): string[] {
  if (stage === undefined) return []
  return lastReportsIn(stage).flatMap(({ agent, result }) =>
    result.code === 'CANCELLED' && !result.soFar ? agent : [],
  )
}

/**
 * When the stage's duration ends, in the leader's clock. Null if it has none, or if no report shows that its load has begun. Also null
 * after a barrier with `best_effort`, because an agent may be behind, or at other work on its own.
 */
function plannedEndOf({ stages }: PlanRecord, { plannedSeconds, reports }: StageRecord): number | null {
  if (stages.some(({ policy }) => policy === 'best_effort')) return null

  const begun = reports.filter(({ result }) => result.seconds > 0 || result.warmup.ops > 0)
  if (plannedSeconds === null || begun.length === 0) return null
  return Math.ceil(
    Math.max(...begun.map(({ result, offsetMs }) => result.startedAt + offsetMs)) + 1000 * plannedSeconds,
  )
}
