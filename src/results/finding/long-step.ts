/** Finds the step of the work that has taken most of a row's time, such as its last sync. Pure. */

import { isLarge, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { LongStep, Step } from './types.ts'

const MOST = 0.5

/** Returns the step that took over half of the time in which the lanes worked, in all runs together. Null if none did. */
export function longStepIn({ results }: Step): LongStep | null {
  // The lanes' times are those of all loads together, and each load has its own row.
  if (results.some(({ loads = [] }) => loads.length > 1)) return null

  const agents = results.flatMap((result) => result.agents)
  const ofLanes = (usOf: (agent: StageSummary['agents'][number]) => number): number =>
    sum(agents, (agent) => (agent.lanes ?? 0) * usOf(agent))

  const workedUs = ofLanes(({ seconds, busyShare = 0 }) => 1e6 * seconds * busyShare)
  const operations = sum(results, ({ ops }) => sum(ops, ({ count }) => count))
  const all = [
    { step: 'last_sync', us: ofLanes(({ syncMs = 0 }) => 1000 * syncMs), times: ofLanes(() => 1) },
    { step: 'first_byte', us: sum(results, firstBytesUs), times: operations },
  ] as const

  const long = all.find(({ us }) => workedUs > 0 && us > MOST * workedUs)
  return long === undefined
    ? null
    : { step: long.step, us: long.us / long.times, share: Math.min(1, long.us / workedUs) }
}

/** The answer to a put, or to a small get, comes all at once. So its first byte says nothing. */
function firstBytesUs({ firstByte, ops }: StageSummary): number {
  return sum(firstByte, ({ op, meanUs }) => {
    const own = ops.filter((one) => one.op === op && op !== 'put')
    return isLarge([{ ops: own }]) ? meanUs * sum(own, ({ count }) => count) : 0
  })
}
