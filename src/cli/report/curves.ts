/** Latency by percentile for each stage and operation: all agents together, and each agent. Pure. */

import { decodeHistogram, highestAt } from '../../io/mod.ts'
import { sumOfCounts } from '../results/by-op.ts'
import type { Latency } from '../results/mod.ts'
import { sum } from '../shared/numbers.ts'
import { CURVE_STEPS, type LatencyCurve } from './types.ts'

/** Above this many, the page shows no curves of single agents, so that it stays small. */
export const AGENT_CURVES_MAX = 2000

/** `isSummed`: whether the stage's totals include this agent. */
export function curvesOf(
  latencies: readonly Latency[],
  isSummed: (latency: Latency) => boolean = () => true,
): LatencyCurve[] {
  const curves: LatencyCurve[] = []
  const stages = Map.groupBy(latencies, (latency) => latency.sequence)
  const groups = [...stages].map(([sequence, ofStage]) => ({
    sequence,
    ops: [...Map.groupBy(ofStage, (latency) => latency.op)],
  }))
  // An agent that worked alone needs no curve beside the one of all agents.
  const hasSingles = (group: readonly Latency[]) => group.length > (group.some(isSummed) ? 1 : 0)
  const singles = groups.flatMap(({ ops }) => ops.map(([, group]) => (hasSingles(group) ? group.length : 0)))
  const isSmall = sum(singles) <= AGENT_CURVES_MAX
  for (const { sequence, ops } of groups) {
    for (const [op, group] of ops) {
      const decoded = group.map((latency) => ({ latency, counts: trimmed(decodeHistogram(latency.histogram)) }))
      const summed = decoded.filter(({ latency }) => isSummed(latency)).map(({ counts }) => counts)
      const all = sumOfCounts(summed)
      if (summed.length > 0) curves.push({ sequence, op, agent: null, ...curve(all) })
      if (!isSmall || !hasSingles(group)) continue
      curves.push(...decoded.map(({ latency, counts }) => ({ sequence, op, agent: latency.agent, ...curve(counts) })))
    }
  }
  return curves
}

/** Without the zeros at the end, which are most of a histogram. */
function trimmed(counts: Float64Array): Float64Array {
  let end = counts.length
  while (end > 0 && counts[end - 1] === 0) end -= 1
  return counts.slice(0, end)
}

function curve(counts: Float64Array): { count: number; us: number[] } {
  let count = 0
  let last = 0
  for (let i = 0; i < counts.length; i++) {
    if (counts[i] === 0) continue
    count += counts[i] ?? 0
    last = i
  }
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
