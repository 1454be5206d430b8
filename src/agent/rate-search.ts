/** Chooses the next rate of a search for the highest rate within a limit. Pure. */

import { rateMax, SEARCH_GAP, type StopRule } from '../plan/mod.ts'
import { isRefuted, SAME_RATE, type Tried } from '../results/mod.ts'
import { formatShare } from '../shared/format.ts'

/** Operations per second and agent. */
const RATE_MIN = 1
/** A search in bytes goes down to this part of its first rate: from 2 GiB/s to 0.002 GiB/s. */
const BYTES_DIVISOR_MAX = 1000
/** The last steps only measure the answer again: one for the best rate, and one for the next if that fails. */
const STEPS_KEPT = 2

/**
 * Returns the lowest rate per agent that a rate search may try: 1 op/s, or a thousandth of the first rate for a search in bytes, in its
 * unit. It is rounded like the rates of the steps, so that a step can reach it.
 */
export function lowestRateOf({ searchFrom = RATE_MIN, searchUnit }: StopRule): number {
  return searchUnit === undefined ? RATE_MIN : Number((searchFrom / BYTES_DIVISOR_MAX).toPrecision(3))
}

/**
 * Returns the next rate per agent in a search for the highest rate within a limit, or why the search is over. It doubles the rate until a
 * step breaks the limit, then bisects, and measures doubtful rates and the best one again. `tried`: all steps so far, in order. `left`: how
 * many more may run.
 */
export function nextSearchRate(
  tried: readonly Tried[],
  agents: number,
  left: number,
  lowest = RATE_MIN,
): { rate: number } | { ended: string } {
  const each = (total: number): { rate: number } => {
    const rate = Math.min(rateMax, Math.max(lowest, total / agents))
    return { rate: rate < 100 ? Number(rate.toPrecision(3)) : Math.round(rate) }
  }
  // The first step also pays for new connections and cold caches. If it breaks the limit, it runs again and doesn't count.
  const [first, ...later] = tried
  if (first?.isWithin === false && later.length === 0) return each(first.total)
  const counted = first?.isWithin === false ? later : tried
  const standing = counted.filter((one, at) => one.isWithin && !isRefuted(one, at, counted))
  const low = Math.max(0, ...standing.map(({ total }) => total))
  const above = counted.flatMap(({ total, isWithin }) => (isWithin || total < low * SAME_RATE ? [] : total))
  const high = Math.min(...above)
  const ended = reasonToEnd(low, high, agents, left, lowest)
  if (ended !== null) {
    // One good step may have been luck, so the last step measures the answer again.
    const best = standing.filter(({ total }) => total * SAME_RATE > low)
    return low === 0 || (best.length > 1 && best.at(-1) === counted.at(-1)) ? { ended } : each(low)
  }
  if (above.length === 0) return each(2 * low)
  // One hiccup would cap the answer. So if the next two steps are within the limit, a rate that has only run once runs again.
  const atHigh = counted.filter(({ total }) => total < high * SAME_RATE && total * SAME_RATE > high)
  const isInDoubt = counted.slice(-2).every(({ isWithin }) => isWithin) && atHigh.length === 1
  return each(isInDoubt ? high : (low + high) / 2)
}

/** `low`: the highest total within the limit, or 0. `high`: the lowest above it that is outside, or infinite. */
function reasonToEnd(low: number, high: number, agents: number, left: number, lowest: number): string | null {
  if (low >= agents * rateMax) return 'no higher rate is possible'
  if (high <= low * (1 + SEARCH_GAP)) return `the search came within ${formatShare(SEARCH_GAP)} of the limit`
  if (high <= agents * lowest) return 'no lower rate is possible'
  return low > 0 && left <= STEPS_KEPT ? 'the search has used up its steps' : null
}
