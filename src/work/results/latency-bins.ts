/** Histograms that are small enough to be sent every second: two bins for each power of two, from 1 µs to 69 s. Pure. */

import { cellOf, type FineHistogram, trimmed } from './fine-histogram.ts'
import { type Counts, histogramIndex, lowestAt } from './histogram.ts'

/** Counters of a full histogram in one bin. No counter is split, so the bins are exact. */
const WIDTH = 512
const FIRST_END = histogramIndex(2 ** 10)
const LAST_END = histogramIndex(2 ** 36)

/** Each bin has the latencies below its bound. One more bin has the rest. */
export const BIN_BOUNDS_NS: readonly number[] = Array.from({ length: (LAST_END - FIRST_END) / WIDTH + 1 }, (_, bin) =>
  lowestAt(FIRST_END + bin * WIDTH),
)

/** How many latencies each bin has. Bins have the form of a fine histogram, so its functions also add, trim and divide them. */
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
    for (const { counts } of parts) addToBins(bins, counts)
    const used = trimmed(bins)
    const totalNs = Math.round(parts.reduce((sum, part) => sum + part.totalNs, 0))
    return used === undefined ? [] : [{ op, totalNs, ...used }]
  })
}

const FIRST_END_CELL = cellOf(2 ** 10)
const CELLS_IN_BIN = 8

function binOfCell(cell: number): number {
  if (cell < FIRST_END_CELL) return 0
  return Math.min(BIN_BOUNDS_NS.length, 1 + Math.floor((cell - FIRST_END_CELL) / CELLS_IN_BIN))
}

/** Reduces a fine histogram to the few bins of BIN_BOUNDS_NS. No cell is split, so the bins are exact. */
export function binsOfHistogram({ first, counts }: FineHistogram): Bins {
  const firstBin = binOfCell(first)
  const bins = new Array<number>(binOfCell(first + counts.length - 1) - firstBin + 1).fill(0)
  for (let at = 0; at < counts.length; at++) {
    const bin = binOfCell(first + at) - firstBin
    bins[bin] = (bins[bin] as number) + (counts[at] as number)
  }
  return { first: firstBin, counts: bins }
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
