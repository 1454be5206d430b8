/** Results of made-up loads: rates and latencies like those of real storage, the same in each test run. */

import { classOfOldText } from '../../src/results/folder/migrations/failures.ts'
import { BUCKET_LABELS, bucketOf } from '../../src/work/objects/sizes.ts'
import type { OpName } from '../../src/work/operations.ts'
import { encodeHistogram, HISTOGRAM_LENGTH, histogramIndex } from '../../src/work/results/histogram.ts'
import type { OpStats } from '../../src/work/results/result-schema.ts'
import type { StageResult } from '../../src/work/types.ts'

export interface Load {
  readonly op: OpName
  readonly perSecond: number
  readonly medianUs: number
  /** Values for each operation. */
  readonly bytes: number
  readonly failures?: Readonly<Record<string, number>>
}

/** Points of the latency distribution. */
const POINTS = 2000
const NOTHING = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }

export function resultOfLoads(seconds: number, loads: readonly Load[]): Partial<StageResult> {
  const failures = loads.flatMap(({ op, failures = {} }) =>
    Object.entries(failures).map(([reason, count]) => ({ op, reason, class: classOfOldText(reason), count })),
  )
  const errorSamples = failures.map(({ op, reason, count }) => ({ message: `${op} data/a: ${reason}`, count }))
  return { stats: loads.map((load) => statsOf(load, seconds)), perf: perfOf(loads, seconds), failures, errorSamples }
}

/** A log-logistic distribution: most operations near the median, with a long tail. */
function latencyNs({ medianUs }: Load, quantile: number): number {
  return Math.round(medianUs * 1000 * (quantile / (1 - quantile)) ** 0.28)
}

function statsOf(load: Load, seconds: number): OpStats {
  const count = Math.round(load.perSecond * seconds)
  const counts = new Float64Array(HISTOGRAM_LENGTH)
  let [given, totalNs] = [0, 0]
  for (let point = 1; point <= POINTS; point += 1) {
    const ns = latencyNs(load, (point - 0.5) / POINTS)
    const upTo = Math.round((count * point) / POINTS)
    counts[histogramIndex(ns)] = (counts[histogramIndex(ns)] ?? 0) + upTo - given
    totalNs += ns * (upTo - given)
    given = upTo
  }
  const bucketIndex = bucketOf(load.bytes)
  const errors = Object.values(load.failures ?? {}).reduce((sum, failed) => sum + failed, 0)
  const bytes = count * load.bytes
  const bucket = BUCKET_LABELS[bucketIndex] ?? ''
  return { op: load.op, bucket, bucketIndex, count, bytes, errors, totalNs, histogram: encodeHistogram(counts) }
}

/** Rates that vary by a few percent. */
function perfOf(loads: readonly Load[], seconds: number): StageResult['perf'] {
  return Array.from({ length: Math.ceil(seconds) }, (_, index) => {
    const wave = 1 + 0.06 * Math.sin(index * 1.7) + 0.03 * Math.sin(index * 0.31)
    const length = Math.min(1, seconds - index)
    const sum = (of: (load: Load) => number) =>
      Math.round(length * wave * loads.reduce((total, load) => total + of(load), 0))
    const medians = loads.map(({ medianUs }) => medianUs * 1000)
    return {
      second: Math.min(index + 1, seconds),
      ops: sum(({ perSecond }) => perSecond),
      bytes: sum(({ perSecond, bytes }) => perSecond * bytes),
      errors: 0,
      p50Ns: Math.round(Math.min(...medians) * wave),
      p99Ns: Math.round(Math.max(...medians) * 3.6 * wave),
      get: NOTHING,
      put: NOTHING,
      meta: NOTHING,
      warm: false,
      cpu: { user: 0.25, system: 0.125, iowait: 0 },
    }
  })
}
