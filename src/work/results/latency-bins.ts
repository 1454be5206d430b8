/** Histograms that are small enough to be sent every second: two bins for each power of two, from 1 µs to 69 s. Pure. */

import { type Counts, histogramIndex, lowestAt } from './histogram.ts'

/** Counters of a full histogram in one bin. No counter is split, so the bins are exact. */
const WIDTH = 512
const FIRST_END = histogramIndex(2 ** 10)
const LAST_END = histogramIndex(2 ** 36)

/** Each bin has the latencies below its bound. One more bin has the rest. */
export const BIN_BOUNDS_NS: readonly number[] = Array.from({ length: (LAST_END - FIRST_END) / WIDTH + 1 }, (_, bin) =>
  lowestAt(FIRST_END + bin * WIDTH),
)

/** How many latencies each bin has. */
export interface Bins {
  /** The bin of `counts[0]`: empty bins at both ends are left out. */
  readonly first: number
  readonly counts: readonly number[]
}

/** Operations of one kind by latency. */
export interface LatencyBins extends Bins {
  readonly op: string
  readonly totalNs: number
}

export interface FullHistogram {
  readonly op: string
  readonly totalNs: number
  readonly counts: Counts
}

/** Adds up full histograms by operation, and reduces each sum to the few bins of BIN_BOUNDS_NS. Ops without latencies are left out. */
export function binsByOp(histograms: readonly FullHistogram[]): LatencyBins[] {
  return [...Map.groupBy(histograms, ({ op }) => op)].flatMap(([op, parts]) => {
    const bins = new Array<number>(BIN_BOUNDS_NS.length + 1).fill(0)
    for (const { counts } of parts) addToBins(bins, counts, 1)
    const used = trimmedBins(bins)
    const totalNs = Math.round(parts.reduce((sum, part) => sum + part.totalNs, 0))
    return used === undefined ? [] : [{ op, totalNs, ...used }]
  })
}

/** The bins of coarse histograms together. Undefined if they are empty. */
export function binsOfCoarse(histograms: readonly Counts[]): Bins | undefined {
  const bins = new Array<number>(BIN_BOUNDS_NS.length + 1).fill(0)
  for (const counts of histograms) addToBins(bins, counts, 8)
  // The counts of fio's first measured interval are scaled.
  return trimmedBins(bins.map(Math.round))
}

/** Drops the empty bins at both ends. `first`: the number of the first of `counts`. Undefined if all are empty. */
export function trimmedBins(counts: readonly number[], first = 0): Bins | undefined {
  const from = counts.findIndex((count) => count > 0)
  if (from < 0) return undefined
  return { first: first + from, counts: counts.slice(from, counts.findLastIndex((count) => count > 0) + 1) }
}

/** Returns the sum of two binned histograms. Undefined stands for an empty one. */
export function addBins(a: Bins | undefined, b: Bins | undefined): Bins | undefined {
  if (a === undefined || b === undefined) return a ?? b

  const first = Math.min(a.first, b.first)
  const end = Math.max(a.first + a.counts.length, b.first + b.counts.length)
  const counts: number[] = []
  for (let bin = first; bin < end; bin++) counts.push(countIn(a, bin) + countIn(b, bin))
  return { first, counts }
}

/** Returns how many latencies are in the bin with this number. */
export function countIn({ first, counts }: Bins, bin: number): number {
  return bin < first ? 0 : (counts[bin - first] ?? 0)
}

/** `scale` is 8 for a coarse histogram. */
function addToBins(bins: number[], counts: Counts, scale: 1 | 8): void {
  const { length } = counts
  for (let bin = 0, at = 0; at < length; bin++) {
    const end = bin < BIN_BOUNDS_NS.length ? Math.min(length, (FIRST_END + bin * WIDTH) / scale) : length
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
