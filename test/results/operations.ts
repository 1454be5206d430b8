/** Samples as the engine makes them, from made-up gets of 4 KiB. */

import { histogramIndex } from '../../src/work/results/histogram.ts'
import { emptyReading, intervalOf } from '../../src/work/results/measuring.ts'
import type { PerfSample } from '../../src/work/results/rows.ts'

/** It has ended at `second`. */
export interface Operation {
  readonly second: number
  readonly ns: number
}

export function sampleOf(second: number, latenciesNs: readonly number[]): PerfSample {
  const reading = emptyReading()
  const [gets] = reading
  if (gets === undefined) throw new Error('a reading has gets')
  for (const ns of latenciesNs) {
    const at = histogramIndex(ns) >> 3
    gets.counts[at] = (gets.counts[at] ?? 0) + 1
    gets.ops += 1
    gets.bytes += 4096
    gets.ns += ns
  }
  return { second, ...intervalOf([{ name: '', groups: reading, errors: 0 }]), warm: false, cpu: null }
}

/** One sample for each of `ends`. */
export function samplesOf(log: readonly Operation[], ends: readonly number[]): PerfSample[] {
  return ends.map((end, at) => {
    const own = log.filter(({ second }) => second > (ends[at - 1] ?? 0) && second <= end)
    return sampleOf(
      end,
      own.map(({ ns }) => ns),
    )
  })
}
