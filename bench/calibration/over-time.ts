/** Compares the rows over time of two loads with the storage's log: the total of all agents, and each load. */

import type { PerfRow } from '../../src/results/tables/perf-log.ts'
import { percentileOf } from '../../src/work/results/fine-histogram.ts'
import { workIn } from '../../src/work/results/row-lines.ts'
import { sum } from '../statistics.ts'
import type { Comparison } from './comparison.ts'
import { GETS } from './loads.ts'
import type { Load } from './run.ts'
import type { Served } from './storage/service.ts'
import { compareCounts, percentile, tookMs } from './truth.ts'

/** A tenth of the answers is slow, so each row has fast ones for its p50, and slow ones for its p99. Gets are two thirds of the total. */
const STORAGE = { ms: 1200, putMs: 2000, tail: { every: 10, ms: 4000 }, objects: { count: 32, bytes: 4096 } }
const LOADS = ['get', 'put'] as const

export function rowsOverTime(name: string): Load {
  const workload = [
    { ...GETS, io_rate: 20 },
    { op: 'put', path: 'new/', size: '8KiB', io_rate: 10 },
  ]
  return {
    name,
    storage: STORAGE,
    stage: { type: 'execute', duration: 32, concurrency: 64, workload },
    settings: { perf_log: { interval: '8s' } },
    compare: ({ log, stage, rows }) => [
      ...compareCounts(log, stage),
      ...LOADS.map((load) => compareCount(load, log, rows)),
      ...rows.flatMap((row, at) => compareRow(row, rows[at - 1]?.at ?? 0, log)),
    ],
  }
}

function compareCount(load: string, log: readonly Served[], rows: readonly PerfRow[]): Comparison {
  const figure = sum(rows.map(({ loads }) => loads?.find(({ name }) => name === load)?.ops ?? 0))
  return { name: `${load} in all rows`, kind: 'count', truth: log.filter(({ op }) => op === load).length, figure }
}

function compareRow(row: PerfRow, fromAt: number, log: readonly Served[]): Comparison[] {
  const ended = log.filter(({ endedAt }) => endedAt > fromAt && endedAt <= row.at)
  const compare = (what: string, served: readonly Served[], shownMs: (percent: number) => number): Comparison[] =>
    [50, 99].map((percent) => ({
      name: `${what} p${percent} at ${Math.round(row.second)} s`,
      kind: 'latency',
      truth: percentile(served.map(tookMs), percent / 100),
      figure: shownMs(percent),
    }))

  const ofLoads = LOADS.flatMap((load) => {
    const { histogram, maxNs } = workIn(row, { load })
    const shownMs = (percent: number): number =>
      histogram ? percentileOf(histogram, percent, maxNs) / 1e6 : Number.NaN
    return compare(
      load,
      ended.filter(({ op }) => op === load),
      shownMs,
    )
  })
  return [...compare('all', ended, (percent) => (percent === 50 ? row.p50Ns : row.p99Ns) / 1e6), ...ofLoads]
}
