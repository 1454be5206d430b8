/** Whether the wrong data that `verify` has read in a stage proves that the storage has changed it. Pure. */

import { type Cause, causeOf } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { isRemote } from '../../shared/uri.ts'
import type { Failure } from '../../work/results/result-schema.ts'
import type { StageResult } from '../../work/types.ts'
import { newestProcesses, type PlanRecord, type StageRecord, wasExposedIn } from '../reports/plan-record.ts'

/**
 * Returns the causes for the wrong data that `verify` has read in an iteration: WRONG_DATA if it proves that the storage has changed the
 * data, and WRONG_DATA_UNSURE if not. It counts the reads of the warm-up too, and those of agents whose work is in no total.
 */
export function wrongDataIn(stage: StageRecord, { stages }: PlanRecord): Cause[] {
  const reads = newestProcesses(stage).flatMap(({ agent, result }) =>
    result.failures.flatMap((one) => (one.origin === undefined ? [] : { agent, ...one })),
  )
  if (reads.length === 0) return []
  const earlier = stages.filter(({ sequence }) => sequence < stage.sequence)
  const hasWrittenAll = [...earlier, stage].every(hasFinishedWrites)
  const wasExposed = wasExposedIn(stage)

  const isProof = ({ origin, code, object = '' }: Failure): boolean => {
    if (wasExposed) return false
    if (origin === 'written') return code !== 'TRUNCATED' || hasWrittenAll || isRemote(object)
    return origin === 'prepared' || origin === 'recognized'
  }
  const unexplained = sum(newestProcesses(stage), ({ result }) => unexplainedIn(result))

  return [...Map.groupBy(reads, isProof)].map(([isSure, own]) => {
    const { object, reason = '' } = own[0] ?? {}
    const values = {
      count: sum(own, ({ count }) => count),
      example: object ?? reason,
      ...(unexplained > 0 && { unexplained }),
    }
    return causeOf(isSure ? 'WRONG_DATA' : 'WRONG_DATA_UNSURE', values, {
      agents: [...new Set(own.map(({ agent }) => agent))],
    })
  })
}

/** An edition reads the counters of its lanes directly, but their reasons come in messages, a moment later. */
function unexplainedIn({ soFar, stats, failures }: StageResult): number {
  if (soFar === undefined) return 0
  return Math.max(0, sum(stats, ({ errors }) => errors) - sum(failures, ({ count }) => count))
}

/** A put that failed, or whose agent was lost, may have left a short file. */
function hasFinishedWrites({ members, agents, decision }: StageRecord): boolean {
  return (
    agents.length === members.length &&
    !decision?.excluded.some(({ backAt }) => backAt !== undefined) &&
    agents.every(({ result }) => result.lateByMs === undefined && result.soFar === undefined) &&
    agents.every(({ result }) => result.failures.every(({ op }) => op !== 'put' && op !== 'write'))
  )
}
