/** Latency by percentile for each stage and operation: all agents together, and each agent. Pure. */

import { decodeHistogram, highestAt } from '../io/mod.ts'
import type { Latency } from '../results/mod.ts'
import { sum, sumOfCounts } from '../shared/numbers.ts'
import { CURVE_STEPS, type LatencyCurve } from './types.ts'

/** Above this many, the page shows no curves of single agents, so that it stays small. */
export const AGENT_CURVES_MAX = 2000

/** `isSummed`: whether the stage's totals include this agent. */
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
    const decoded = group.map((latency) => ({ ...latency, counts: trimmed(decodeHistogram(latency.histogram)) }))
    const summed = decoded.filter(isSummed).map(({ counts }) => counts)
    const all = summed.length === 0 ? [] : [{ agent: null, counts: sumOfCounts(summed) }]
    const singles = isSmall && hasSingles(group) ? decoded : []
    return [...all, ...singles].map(({ agent, counts }) => ({ sequence, op, agent, ...curve(counts) }))
  })
}

/** Without the zeros at the end, which are most of a histogram. */
function trimmed(counts: Float64Array): Float64Array {
  let end = counts.length
  while (end > 0 && counts[end - 1] === 0) end -= 1
  return counts.slice(0, end)
}

function curve(counts: Float64Array): { count: number; us: number[] } {
  const count = counts.reduce((total, one) => total + one, 0)
  const last = counts.findLastIndex((one) => one > 0)
  const us: number[] = []
  if (count === 0) return { count, us }
  let seen = 0
  let next = wanted(0, count)
  for (let i = 0; i <= last && next < count; i++) {
    seen += counts[i] ?? 0
    while (seen >= next && next < count) {
      us.push(short(highestAt(i) / 1000))
      next = wanted(us.length, count)
    }
  }
  us.push(short(highestAt(last) / 1000))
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
