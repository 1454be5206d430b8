/** Histograms that are small enough to be sent every second: two bins for each power of two, from 1 µs to 69 s. Pure. */

import type { LatencyBins } from '../types.ts'
import { type Counts, histogramIndex, lowestAt } from './histogram.ts'

/** Counters of a full histogram in one bin. No counter is split, so the bins are exact. */
const WIDTH = 512
const FIRST_END = histogramIndex(2 ** 10)
const LAST_END = histogramIndex(2 ** 36)

/** Each bin has the latencies below its bound. One more bin has the rest. */
export const BIN_BOUNDS_NS: readonly number[] = Array.from({ length: (LAST_END - FIRST_END) / WIDTH + 1 }, (_, bin) =>
  lowestAt(FIRST_END + bin * WIDTH),
)

export interface FullHistogram {
  readonly op: string
  readonly totalNs: number
  readonly counts: Counts
}

/** One entry for each op that has latencies. */
export function binsByOp(histograms: readonly FullHistogram[]): LatencyBins[] {
  return [...Map.groupBy(histograms, ({ op }) => op)].flatMap(([op, parts]) => {
    const bins = new Array<number>(BIN_BOUNDS_NS.length + 1).fill(0)
    for (const { counts } of parts) addToBins(bins, counts)
    const first = bins.findIndex((count) => count > 0)
    const counts = bins.slice(first, bins.findLastIndex((count) => count > 0) + 1)
    const totalNs = Math.round(parts.reduce((sum, part) => sum + part.totalNs, 0))
    return first < 0 ? [] : [{ op, totalNs, first, counts }]
  })
}

function addToBins(bins: number[], counts: Counts): void {
  const { length } = counts
  for (let bin = 0, at = 0; at < length; bin++) {
    const end = bin < BIN_BOUNDS_NS.length ? Math.min(length, FIRST_END + bin * WIDTH) : length
    bins[bin] = (bins[bin] ?? 0) + sumOf(counts, at, end)
    at = end
  }
}

/** A small function is compiled sooner, and this runs five times a second on a core that lanes need. */
function sumOf(counts: Counts, from: number, end: number): number {
  let sum = 0
  for (let at = from; at < end; at++) sum += counts[at] ?? 0
  return sum
}
