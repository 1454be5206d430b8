/** Latency by percentile for each stage and operation: all agents together, and each agent. Pure. */

import type { Latency } from '../results/mod.ts'
import { sum } from '../shared/numbers.ts'
import { addHistogram, highestAt, pairsIn, pairsOf, scratchCounts } from '../work/results/histogram.ts'
import { CURVE_STEPS, type LatencyCurve } from './types.ts'

/** Above this many, the page shows no curves of single agents, so that it stays small. */
export const AGENT_CURVES_MAX = 2000

/**
 * Turns histograms into curves of latency by percentile, for each stage and operation: one of all agents together, and one for each agent
 * unless there are too many. `isSummed`: whether the stage's totals include this agent.
 */
export function curvesOf(
  latencies: readonly Latency[],
  isSummed: (latency: Latency) => boolean = () => true,
): LatencyCurve[] {
  const groups = [...Map.groupBy(latencies, ({ sequence, op }) => `${sequence} ${op}`).values()]
  // An agent that worked alone needs no curve beside the one of all agents.
  const hasSingles = (group: readonly Latency[]) => group.length > (group.some(isSummed) ? 1 : 0)
  const isSmall = sum(groups.filter(hasSingles), ({ length }) => length) <= AGENT_CURVES_MAX
  return groups.flatMap((group) => {
    const { sequence = 0, op = '' } = group[0] ?? {}
    const summed = group.filter(isSummed)
    const all = summed.length === 0 ? [] : [{ agent: null, counters: countersOfAll(summed) }]
    const singles = isSmall && hasSingles(group) ? group : []
    const each = singles.map(({ agent, histogram }) => ({ agent, counters: pairsIn(histogram) }))
    return [...all, ...each].map(({ agent, counters }) => ({ sequence, op, agent, ...curve(counters) }))
  })
}

function countersOfAll(latencies: readonly Latency[]): number[] {
  const counts = scratchCounts()
  for (const { histogram } of latencies) addHistogram(counts, histogram)
  return pairsOf(counts)
}

/** `counters`: each one that isn't empty, followed by its count. A whole histogram takes 260 KB, and a run may have thousands. */
function curve(counters: readonly number[]): { count: number; us: number[] } {
  const count = sum(counters.filter((_, at) => at % 2 === 1))
  const us: number[] = []
  if (count === 0) return { count, us }
  let seen = 0
  let next = wanted(0, count)
  for (let at = 0; at < counters.length && next < count; at += 2) {
    seen += counters[at + 1] ?? 0
    while (seen >= next && next < count) {
      us.push(short(highestAt(counters[at] ?? 0) / 1000))
      next = wanted(us.length, count)
    }
  }
  us.push(short(highestAt(counters.at(-2) ?? 0) / 1000))
  return { count, us }
}

/** Number of values at or below the point `step` of a curve; at least one. */
function wanted(step: number, count: number): number {
  return Math.max(1, Math.ceil(count * (1 - 10 ** (-step / CURVE_STEPS)) * (1 - Number.EPSILON * 4)))
}

/** The histograms have three significant digits. */
function short(value: number): number {
  return Number(value.toPrecision(4))
}
