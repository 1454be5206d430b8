/** Computes true figures from the storage's log, and puts Paceline's beside them. No truth reads a result of Paceline. Pure. */

import type { StageSummary } from '../../src/criteria/mod.ts'
import { quantile, sum } from '../statistics.ts'
import type { Comparison } from './comparison.ts'
import type { TimeOf } from './simulation.ts'
import { OK, type Served } from './storage/service.ts'
import type { Transfer } from './storage/timetable.ts'

type Row = StageSummary['ops'][number]

const NAMES: Record<Transfer, readonly string[]> = { get: ['get', 'read'], put: ['put', 'write'] }

export function tookMs({ arrivedAt, endedAt }: Served): number {
  return endedAt - arrivedAt
}

/** An ideal client may send a few more requests than the log has. They take as long as the first ones. */
export function timesIn(log: readonly Served[]): TimeOf {
  const times = log.map(tookMs)
  return (position) => times[position % times.length] ?? Number.NaN
}

export function metricOf({ metrics }: Pick<StageSummary, 'metrics'>, name: string): number {
  // A stage with one kind of operation has no total.
  const named = metrics.filter((metric) => metric.name === name)
  return named.find(({ op }) => op === null || named.length === 1)?.value ?? Number.NaN
}

/** An operation that only one side knows is compared too. */
function forEachOp(
  log: readonly Served[],
  stage: StageSummary,
  compare: (op: Transfer, row: Row | undefined) => Comparison[],
): Comparison[] {
  return (['get', 'put'] as const).flatMap((op) => {
    const row = stage.ops.find((one) => NAMES[op].includes(one.op))
    if (row === undefined && !log.some((served) => served.op === op)) return []
    return compare(op, row).map((one) => ({ ...one, name: `${row?.op ?? op} ${one.name}` }))
  })
}

export function compareCounts(log: readonly Served[], stage: StageSummary): Comparison[] {
  return forEachOp(log, stage, (op, row) => {
    const all = log.filter((served) => served.op === op)
    const done = all.filter(({ status }) => status === OK)
    return [
      { name: 'operations', kind: 'count', truth: done.length, figure: Number(row?.count) },
      { name: 'bytes', kind: 'count', truth: sum(done.map(({ bytes }) => bytes)), figure: Number(row?.bytes) },
      { name: 'errors', kind: 'count', truth: all.length - done.length, figure: Number(row?.errors) },
    ]
  })
}

export interface Latency {
  readonly op: Transfer
  readonly ms: number
}

export function latenciesIn(log: readonly Served[]): Latency[] {
  return log.filter(({ status }) => status === OK).map((served) => ({ op: served.op, ms: tookMs(served) }))
}

/** The lowest value that at least `share` of all values don't exceed: the p99 of 200 is the 198th. */
export function percentile(values: readonly number[], share: number): number {
  return quantile(values, share - 1e-9)
}

export function compareLatencies(
  log: readonly Served[],
  stage: StageSummary,
  latencies = latenciesIn(log),
): Comparison[] {
  return forEachOp(log, stage, (op, row) => {
    const all = latencies.filter((one) => one.op === op).map(({ ms }) => ms)
    return compareTimes(all, (name) => Number(row?.[`${name}Us`]))
  })
}

/** `shownUs`: Paceline's figure. */
export function compareTimes(
  all: readonly number[],
  shownUs: (name: 'mean' | 'p50' | 'p90' | 'p99') => number,
): Comparison[] {
  const truths = [
    ['mean', sum(all) / all.length],
    ['p50', percentile(all, 0.5)],
    ['p90', percentile(all, 0.9)],
    ['p99', percentile(all, 0.99)],
  ] as const
  return truths.map(([name, truth]) => ({ name, kind: 'latency', truth, figure: shownUs(name) / 1000 }))
}

/**
 * The work between two times, which count from the first arrival. A request with half of its time in that span counts as half.
 * Without `untilMs`, the span ends with the last answer.
 */
export function compareRates(log: readonly Served[], stage: StageSummary, untilMs?: number, fromMs = 0): Comparison[] {
  const start = log[0]?.arrivedAt ?? Number.NaN
  const from = start + fromMs
  const until = untilMs === undefined ? Math.max(...log.map(({ endedAt }) => endedAt)) : start + untilMs

  let operations = 0
  let bytes = 0
  for (const served of log.filter(({ status }) => status === OK)) {
    const share = Math.max(0, Math.min(served.endedAt, until) - Math.max(served.arrivedAt, from)) / tookMs(served)
    operations += share
    bytes += share * served.bytes
  }

  const seconds = (until - from) / 1000
  return [
    { name: 'operations', kind: 'rate', truth: operations / seconds, figure: metricOf(stage, 'ops') },
    { name: 'KiB', kind: 'rate', truth: bytes / 1024 / seconds, figure: 1024 * metricOf(stage, 'throughput') },
  ]
}

/** A pause is what a client felt: the longest wait for one answer. */
export function comparePause(log: readonly Served[], stage: StageSummary): Comparison {
  return { name: 'pause', kind: 'pause', truth: Math.max(...log.map(tookMs)) / 1000, figure: metricOf(stage, 'pause') }
}
