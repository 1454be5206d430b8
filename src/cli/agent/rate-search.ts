/** Chooses the next rate of a search for the highest rate within a limit. Pure. */

import { rateMax, SEARCH_GAP } from '../plan/mod.ts'
import { formatShare } from '../shared/format.ts'

/** Operations per second and agent. */
const RATE_MIN = 1
/** Rates are rounded, so two that differ by less than this factor are the same. */
const SAME = 1.01

export interface Tried {
  /** Operations per second of all agents together, because the storage limits their sum. */
  readonly total: number
  readonly isWithin: boolean
}

/** The rate of each of these agents in the next step, or why the search is over. `tried`: all steps so far, in order. */
export function searchOn(tried: readonly Tried[], agents: number): { rate: number } | { ended: string } {
  const each = (total: number): { rate: number } => {
    const rate = Math.min(rateMax, Math.max(RATE_MIN, total / agents))
    return { rate: rate < 100 ? Number(rate.toPrecision(3)) : Math.round(rate) }
  }
  // The first step also pays for new connections and cold caches. If it breaks the limit, it runs again and doesn't count.
  const [first, ...later] = tried
  if (first?.isWithin === false && later.length === 0) return each(first.total)
  const counted = first?.isWithin === false ? later : tried
  const low = Math.max(0, ...counted.flatMap(({ total, isWithin }) => (isWithin ? total : [])))
  const above = counted.flatMap(({ total, isWithin }) => (isWithin || total < low * SAME ? [] : total))
  const high = Math.min(...above)
  if (above.length === 0) return low >= agents * rateMax ? { ended: 'no higher rate is possible' } : each(2 * low)
  if (high <= low * (1 + SEARCH_GAP)) return { ended: `the search came within ${formatShare(SEARCH_GAP)} of the limit` }
  if (high <= agents * RATE_MIN) return { ended: 'no lower rate is possible' }
  // One hiccup would cap the answer. So if the next two steps are within the limit, the step that broke it runs once more.
  const isInDoubt =
    counted.slice(-2).every(({ isWithin }) => isWithin) && above.filter((total) => total < high * SAME).length === 1
  return each(isInDoubt ? high : (low + high) / 2)
}
