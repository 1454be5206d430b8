/** Cuts what the agents logged every second into a few slices of time, which show how much a single run varies. Pure. */

import type { PerfRow } from '../../../results/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { transferOf } from '../../../work/operations.ts'
import type { Samples } from '../../timeline/stage-samples.ts'

type LogColumn = 'ops' | 'bytes' | 'meanUs' | 'p50Us' | 'p99Us'
type Logged = Readonly<Record<LogColumn | 'seconds', number>>

/** Metrics that follow a column of the performance log. */
export const LOGGED: Readonly<Record<string, LogColumn>> = {
  ops: 'ops',
  throughput: 'bytes',
  names: 'ops',
  mean: 'meanUs',
  p50: 'p50Us',
  p99: 'p99Us',
  first_byte: 'p50Us',
}

/** Neighbouring seconds are alike, so more slices would claim more than they know. */
const COUNTS = [3, 4, 5]

/**
 * Tells whether a run's value of this metric is the mean of its time slices. A rate is, but the p50 or p99 may come from a single slice.
 */
export function isMeanOfSlices(metric: string): boolean {
  return LOGGED[metric] !== 'p50Us' && LOGGED[metric] !== 'p99Us'
}

/**
 * Cuts the log of an iteration into three time slices, into four, and into five, as far as it is long enough, and returns the metric's
 * values for each cut. Empty if the metric wasn't logged. `op`: null for all operations.
 */
export function slicesOf(samples: readonly Samples[], op: string | null, metric: string): number[][] {
  const column = LOGGED[metric]
  if (column === undefined || samples.length === 0) return []

  const logs = samples.map(({ rows }) => afterWarmUp(rows, op))
  const cuts = COUNTS.filter((count) => logs.every(({ length }) => length >= count)).map((count) =>
    Array.from({ length: count }, (_, at) =>
      valueOfSlice(
        logs.map((log) => sliceOf(log, at, count)),
        column,
      ),
    ),
  )

  // A column of zeros wasn't logged. It must not pass for a run that never varies.
  return cuts.every((values) => Number.isFinite(sum(values)) && sum(values) > 0) ? cuts : []
}

function sliceOf(log: readonly Logged[], at: number, count: number): Logged[] {
  return log.slice(Math.floor((log.length * at) / count), Math.floor((log.length * (at + 1)) / count))
}

function afterWarmUp(rows: readonly PerfRow[], op: string | null): Logged[] {
  const group = transferOf(op ?? '') ?? 'meta'
  const isLogged = op !== null && rows.some((row) => row[group].ops > 0)

  const all = rows.flatMap((row, at) => {
    const { ops, bytes, p50Us, p99Us } = isLogged ? row[group] : row
    const meanUs = meanLatencyOf(isLogged ? [row[group]] : [row.get, row.put, row.meta])
    return row.warm ? [] : { seconds: row.second - (rows[at - 1]?.second ?? 0), ops, bytes, meanUs, p50Us, p99Us }
  })

  // The last row may only have the answers that came just after the end.
  const isStub = (all.at(-1)?.seconds ?? 0) < (all.at(-2)?.seconds ?? 0) / 2
  return isStub ? all.slice(0, -1) : all
}

function meanLatencyOf(rows: readonly Pick<Logged, 'ops' | 'meanUs'>[]): number {
  return sum(rows, ({ ops, meanUs }) => ops * meanUs) / (sum(rows, ({ ops }) => ops) || 1)
}

function valueOfSlice(byAgent: readonly (readonly Logged[])[], column: LogColumn): number {
  if (column === 'meanUs') return meanLatencyOf(byAgent.flat())
  if (column === 'p50Us' || column === 'p99Us')
    return byAgent.flat().reduce((most, one) => Math.max(most, one[column]), 0)

  return sum(byAgent, (rows) => sum(rows, (one) => one[column]) / sum(rows, ({ seconds }) => seconds))
}
