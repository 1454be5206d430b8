import { CELLS, cellOf, type FineHistogram, trimmed } from '../../../src/work/results/fine-histogram.ts'

/** Counts these latencies in a histogram. Undefined if there are none. */
export function histogramOf(latenciesNs: Iterable<number>): FineHistogram | undefined {
  const counts = new Array<number>(CELLS).fill(0)
  for (const ns of latenciesNs) {
    const cell = cellOf(ns)
    counts[cell] = (counts[cell] as number) + 1
  }
  return trimmed(counts)
}
