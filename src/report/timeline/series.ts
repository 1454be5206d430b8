/** Throughput and latency over time, in few enough intervals for one page. Pure. */

import { chartStep, pointsOfEach } from '../../results/folder/read-thinned.ts'
import type { Observation, PerfRow } from '../../results/mod.ts'
import { rowHasOnlyPercentiles } from '../../results/tables/perf-log.ts'
import { isJoinedMore } from '../../results/tables/perf-total.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import {
  HistogramSum,
  histogramText,
  partOfHistogram,
  percentileOf,
  type Shares,
} from '../../work/results/fine-histogram.ts'
import type { LoadSample } from '../../work/results/load-samples.ts'
import type { ReportStage } from '../types.ts'
import type { AgentSeries, LoadSeries, StageSeries } from './series-types.ts'
import type { Samples } from './stage-samples.ts'

/** What an agent did from the end of its last row up to `second`. */
export type SeriesRow = Pick<
  PerfRow,
  'second' | 'ops' | 'bytes' | 'errors' | 'p50Us' | 'p99Us' | 'maxUs' | 'histogram' | 'loads'
>

/** `start`: seconds between the start of the load and that of the agent. */
interface AgentRows {
  readonly name: string
  readonly start: number
  readonly rows: readonly SeriesRow[]
}

/** The characters that all histograms of a page may have, so that it stays below 5 MB. A week of nine loads would have 7 million. */
const HISTOGRAM_CHARS_MAX = 2_000_000

/** Returns the rates and latencies over time for each stage that has samples, in few enough intervals for one page. */
export function seriesOf(
  stages: readonly ReportStage[],
  samples: readonly Samples[],
  observed: readonly Observation[] = [],
): StageSeries[] {
  const series = seriesWithin(pointsOfEach(new Set(samples.map(({ agent }) => agent)).size), stages, samples, observed)
  const lines = series.flatMap(({ total, loads = [] }) => [total, ...loads])
  const chars = sum(lines, ({ histograms = [] }) => sum(histograms, ({ length }) => length))
  if (chars <= HISTOGRAM_CHARS_MAX) return series

  // The histograms of longer intervals are a little wider.
  const intervals = sum(series, ({ total }) => total.opsPerSecond.length)
  return seriesWithin((0.8 * intervals * HISTOGRAM_CHARS_MAX) / chars, stages, samples, observed)
}

/** Works like `seriesOf`, with about `most` intervals in all stages together. */
function seriesWithin(
  most: number,
  stages: readonly ReportStage[],
  samples: readonly Samples[],
  observed: readonly Observation[],
): StageSeries[] {
  const seconds = sum(stages, ({ from, agents }) => Math.max(from, ...agents.map(({ to }) => to)) - from)
  return stages.flatMap(({ sequence, from: released, agents }) => {
    const startOf = (agent: string) => Math.max(released, agents.find(({ name }) => name === agent)?.from ?? released)
    const own = samples.filter((one) => one.sequence === sequence)
    // Only folders of format 5 have these rows: their samples lack the work of lost processes.
    const heard = observed.filter(({ work }) => work?.sequence === sequence)
    const names = new Set([...own.map(({ agent }) => agent), ...heard.map(({ name }) => name)])
    // Agents get ready after the release. That wait would look like a slow first second.
    const from = Math.min(...[...names].map(startOf))
    const rows = [...names].map((name) => {
      const former = heard.flatMap((one) => (one.name === name ? (one.work?.rows ?? []) : []))
      const reported = own.find(({ agent }) => agent === name)?.rows ?? []
      return {
        name,
        start: startOf(name) - from,
        rows: inOrder([...former.map((row) => ({ ...row, p50Us: 0 })), ...reported]),
      }
    })
    return rows.length === 0 ? [] : [stageSeries(sequence, from, rows, stepOf(own, seconds, most), short)]
  })
}

/** A process that was only cut off may have been heard after its successor began. The rows of each process begin with an empty one. */
function inOrder(rows: readonly SeriesRow[]): SeriesRow[] {
  const kept: SeriesRow[] = []
  for (const row of rows) {
    while ((kept.at(-1)?.second ?? -1) > row.second) kept.pop()
    kept.push(row)
  }
  return kept
}

/**
 * Returns the length of a chart's intervals in seconds: the samples' own interval, or a multiple of it if `seconds` would have more than
 * `most` intervals.
 */
export function stepOf(samples: readonly Samples[], seconds: number, most: number): number {
  const lengths = samples.map(({ rows }) => rows.slice(1).map((row, at) => row.second - (rows[at]?.second ?? 0)))
  const usual = medianOf(lengths.flat()) || 1
  const longer = lengths
    .filter(({ length }) => length > 2)
    .map(medianOf)
    .filter((own) => isJoinedMore(own, usual))
  return chartStep(Math.max(usual, ...longer), seconds / most)
}

/**
 * Resamples the agents' rows of one stage into rates and latencies for intervals of `step` seconds. `from`: when its load began, s. `round`
 * shortens the values for a page that contains many.
 */
export function stageSeries(
  sequence: number,
  from: number,
  all: readonly AgentRows[],
  step: number,
  round = (value: number) => value,
): StageSeries {
  const length = Math.max(1e-3, ...all.map(({ start, rows }) => start + (rows.at(-1)?.second ?? 0)))
  // A very short last interval would show a meaningless rate, so it is merged into the one before.
  const grid = { step, count: Math.max(1, Math.floor(length / step + 0.75)), length }
  const hasUpperLimits = all.some(({ rows }) => rows.some(rowHasOnlyPercentiles))
  const newSums = (): Sums => new Sums(grid, hasUpperLimits, round)

  const total = newSums()
  const loads = new Map<string, Sums>()
  const agents = all.map(({ name, start, rows }) => {
    const own = newSums()
    for (const [at, row] of rows.entries()) {
      const parts = partsOf({ from: start + (rows[at - 1]?.second ?? 0), to: start + row.second }, grid)
      own.add(row, parts)
      total.add(row, parts)
      for (const load of row.loads ?? []) {
        if (!loads.has(load.name)) loads.set(load.name, newSums())
        loads.get(load.name)?.add(workOfLoad(load), parts)
      }
    }
    return own.series(name)
  })

  return {
    sequence,
    from,
    to: from + Number(length.toFixed(4)),
    step,
    agents,
    total: total.loadSeries('all'),
    ...(loads.size > 0 && { loads: [...loads].map(([name, sums]) => sums.loadSeries(name)) }),
    ...(hasUpperLimits && { hasUpperLimits }),
  }
}

interface Grid {
  readonly step: number
  readonly count: number
  readonly length: number
}

type Work = Omit<SeriesRow, 'second' | 'loads'>

function workOfLoad({ ops, bytes, errors, maxNs, histogram }: LoadSample): Work {
  return { ops, bytes, errors, p50Us: 0, p99Us: 0, maxUs: maxNs / 1000, histogram }
}

/** The part of a row that lies in the interval number `at`. */
interface RowPart {
  readonly at: number
  /** Its share of the row's counts. */
  readonly share: number
  /** Its share of the row's latencies. Null if the row only touches the interval. */
  readonly latencies: Shares | null
}

/** Starts differ, so a row may only touch an interval. That interval gets none of its latencies: one slow second must not look like two. */
function partsOf(time: { from: number; to: number }, grid: Grid): RowPart[] {
  const parts = overlaps(time, grid)
  const largest = Math.max(...parts.map(({ share }) => share))
  const weights = parts.map(({ share }) => (share < largest / 2 ? 0 : share))
  const whole = sum(weights)

  let before = 0
  return parts.map(({ at, share }, position) => {
    const from = before / whole
    before += weights[position] ?? 0
    return { at, share, latencies: weights[position] === 0 ? null : { from, until: before / whole } }
  })
}

/** What has happened in one interval. `p50Us` and `p99Us` are the highest of its rows, for rows without histograms. */
type Interval = Record<'ops' | 'bytes' | 'errors' | 'p50Us' | 'p99Us' | 'maxUs', number> & {
  readonly latencies: HistogramSum
}

/** Adds up the rows of an agent, of a load or of all agents in each interval. */
class Sums {
  readonly #grid: Grid
  readonly #hasUpperLimits: boolean
  readonly #round: (value: number) => number
  readonly #intervals: readonly Interval[]

  constructor(grid: Grid, hasUpperLimits: boolean, round: (value: number) => number) {
    this.#grid = grid
    this.#hasUpperLimits = hasUpperLimits
    this.#round = round
    this.#intervals = Array.from({ length: grid.count }, () => ({
      ops: 0,
      bytes: 0,
      errors: 0,
      p50Us: 0,
      p99Us: 0,
      maxUs: 0,
      latencies: new HistogramSum(),
    }))
  }

  add(work: Work, parts: readonly RowPart[]): void {
    for (const { at, share, latencies } of parts) {
      const interval = this.#intervals[at]
      if (interval === undefined) continue
      interval.ops += work.ops * share
      interval.bytes += work.bytes * share
      interval.errors += work.errors * share
      if (latencies === null) continue

      interval.maxUs = Math.max(interval.maxUs, work.maxUs ?? 0)
      interval.latencies.add(partOfHistogram(work.histogram, latencies))
      if (work.ops === 0) continue
      interval.p50Us = Math.max(interval.p50Us, work.p50Us)
      interval.p99Us = Math.max(interval.p99Us, work.p99Us)
    }
  }

  series(name: string): AgentSeries {
    const intervals = this.#intervals
    const rate = (amount: number, at: number): number => this.#round(amount / widthAt(at, this.#grid))
    const latency = (us: number): number | null => (us === 0 ? null : this.#round(us))
    const percentiles = intervals.map((interval) => this.#percentilesOf(interval))
    return {
      name,
      opsPerSecond: intervals.map(({ ops }, at) => rate(ops, at)),
      mibPerSecond: intervals.map(({ bytes }, at) => rate(bytes / 1048576, at)),
      errors: intervals.map(({ errors }) => this.#round(errors)),
      p50Us: percentiles.map(({ p50Us }) => latency(p50Us)),
      p99Us: percentiles.map(({ p99Us }) => latency(p99Us)),
      ...(intervals.some(({ maxUs }) => maxUs > 0) && { maxUs: intervals.map(({ maxUs }) => latency(maxUs)) }),
    }
  }

  loadSeries(name: string): LoadSeries {
    if (this.#hasUpperLimits) return this.series(name)
    return {
      ...this.series(name),
      histograms: this.#intervals.map(({ latencies }) => histogramText(latencies.histogram)),
    }
  }

  #percentilesOf(interval: Interval): Pick<Interval, 'p50Us' | 'p99Us'> {
    if (this.#hasUpperLimits) return interval

    const { histogram } = interval.latencies
    const maxNs = interval.maxUs === 0 ? undefined : 1000 * interval.maxUs
    const us = (percent: number): number =>
      histogram === undefined ? 0 : percentileOf(histogram, percent, maxNs) / 1000
    return { p50Us: us(50), p99Us: us(99) }
  }
}

function widthAt(at: number, { step, count, length }: Grid): number {
  return at === count - 1 ? length - at * step : step
}

/** The grid's intervals that a sample overlaps, and the share of the sample in each. */
function overlaps({ from, to }: { from: number; to: number }, grid: Grid): { at: number; share: number }[] {
  const found: { at: number; share: number }[] = []
  const last = grid.count - 1
  for (let at = Math.min(last, Math.floor(from / grid.step)); at <= last; at += 1) {
    const begin = at * grid.step
    if (begin >= to && found.length > 0) break
    const inside = Math.min(to, at === last ? Number.POSITIVE_INFINITY : begin + grid.step) - Math.max(from, begin)
    if (to <= from) return [{ at, share: 1 }]
    if (inside > 0) found.push({ at, share: inside / (to - from) })
  }
  return found
}

function short(value: number): number {
  return Number(value.toPrecision(5))
}
