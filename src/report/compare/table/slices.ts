/** Cuts the rows of all agents into a few slices of time, which show how much a single run varies. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { transferOf } from '../../../work/operations.ts'
import { type GroupSample, type Row, sumOfSamples, workOf } from '../../../work/results/rows.ts'

type LogColumn = 'ops' | 'bytes' | 'meanNs' | 'p50Ns' | 'p99Ns'

/** Metrics that follow a column of the performance log. */
export const LOGGED: Readonly<Record<string, LogColumn>> = {
  ops: 'ops',
  throughput: 'bytes',
  names: 'ops',
  // The time for a fixed amount of work varies as its rate does.
  took: 'ops',
  mean: 'meanNs',
  p50: 'p50Ns',
  p99: 'p99Ns',
  first_byte: 'p50Ns',
}

/** Neighbouring seconds are alike, so more slices would claim more than they know. */
const COUNTS = [3, 4, 5]

/**
 * Tells whether a run's value of this metric is the mean of its time slices. A rate is, but the p50 or p99 may come from a single slice.
 */
export function isMeanOfSlices(metric: string): boolean {
  return LOGGED[metric] !== 'p50Ns' && LOGGED[metric] !== 'p99Ns'
}

/**
 * Cuts the log of an iteration into three time slices, into four, and into five, as far as it is long enough, and returns the metric's
 * values for each cut. Empty if the metric wasn't logged. `op`: null for all operations.
 */
export function slicesOf(all: readonly Row[], op: string | null, metric: string): number[][] {
  const column = LOGGED[metric]
  if (column === undefined) return []

  const rows = all.filter(({ warm }) => !warm)
  const group = transferOf(op ?? '') ?? 'meta'
  const isLogged = op !== null && rows.some((row) => row[group].ops > 0)
  const valueIn = (slice: readonly Row[]): number => {
    const total = sumOfSamples(slice)
    const work: Omit<GroupSample, 'p90Ns'> = isLogged ? total[group] : workOf(total)
    const isRate = column === 'ops' || column === 'bytes'
    return work[column] / (isRate ? sum(slice, ({ from, second }) => second - from) : 1000)
  }

  const cuts = COUNTS.filter((count) => rows.length >= count).map((count) =>
    Array.from({ length: count }, (_, at) =>
      valueIn(rows.slice(Math.floor((rows.length * at) / count), Math.floor((rows.length * (at + 1)) / count))),
    ),
  )
  // A column of zeros wasn't logged. It must not pass for a run that never varies.
  return cuts.every((values) => Number.isFinite(sum(values)) && sum(values) > 0) ? cuts : []
}
