/** Finds the step of the work that has taken most of a row's time, such as its last sync. Pure. */

import { isLarge, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { LongStep, Step } from './types.ts'

const MOST = 0.5

/** Returns the step that took over half of the lanes' time, in all runs together. Null if none did. */
export function longStepIn({ results }: Step): LongStep | null {
  // The lanes' times are those of all loads together, and each load has its own row.
  if (results.some(({ loads = [] }) => loads.length > 1)) return null

  const agents = results.flatMap((result) => result.agents)
  const ofLanes = (usOf: (agent: StageSummary['agents'][number]) => number): number =>
    sum(agents, (agent) => (agent.lanes ?? 0) * usOf(agent))

  const wholeUs = ofLanes(({ seconds }) => 1e6 * seconds)
  const operations = sum(results, ({ ops }) => sum(ops, ({ count }) => count))
  const all = [
    { step: 'last_sync', us: ofLanes(({ syncMs = 0 }) => 1000 * syncMs), times: ofLanes(() => 1) },
    { step: 'opening', us: ofLanes(({ openingMs = 0 }) => 1000 * openingMs), times: operations },
    { step: 'first_byte', us: sum(results, firstBytesUs), times: operations },
  ] as const

  const long = all.find(({ us }) => wholeUs > 0 && us > MOST * wholeUs)
  return long === undefined
    ? null
    : { step: long.step, us: long.us / long.times, share: Math.min(1, long.us / wholeUs) }
}

/** The answer to a put, or to a small get, comes all at once. So its first byte says nothing. */
function firstBytesUs({ firstByte, ops }: StageSummary): number {
  return sum(firstByte, ({ op, meanUs }) => {
    const own = ops.filter((one) => one.op === op && op !== 'put')
    return isLarge([{ ops: own }]) ? meanUs * sum(own, ({ count }) => count) : 0
  })
}
