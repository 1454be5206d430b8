/** Throughput and latency over time, in few enough intervals for one page. Pure. */

import { pointsOfEach } from '../../results/folder/read-logs.ts'
import type { Observation, ResultFolder } from '../../results/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { histogramText } from '../../work/results/fine-histogram.ts'
import { rowsBetween, stepOf, type Track, totalRows } from '../../work/results/row-cuts.ts'
import { linesOf, workIn } from '../../work/results/row-lines.ts'
import { EMPTY_SAMPLE, type PerfSample, type Row, sumOfSamples, workOf } from '../../work/results/rows.ts'
import { hasOnlyPercentiles, type SummedWork } from '../../work/results/work-sum.ts'
import type { ReportStage } from '../types.ts'
import type { AgentSeries, LoadSeries, StageSeries } from './series-types.ts'

/** The rows of one iteration. */
interface StageRows {
  readonly sequence: number
  /** When its load began, on the report's clock. */
  readonly from: number
  /** Of all agents together; at least one. */
  readonly rows: readonly Row[]
  readonly agents: readonly (Track & { readonly name: string })[]
}

/** The characters that all histograms of a page may have, so that it stays below 5 MB. A week of nine loads would have 7 million. */
const HISTOGRAM_CHARS_MAX = 2_000_000
/** A shorter last interval would show a meaningless rate, so it joins the one before it. A share of the step. */
const LAST_SHARE_MIN = 0.25

/** Returns the rates and latencies over time for each stage that has rows, in few enough intervals for one page. */
export function seriesOf(
  stages: readonly ReportStage[],
  folder: Pick<ResultFolder, 'perf' | 'totals' | 'observed'>,
): StageSeries[] {
  const all = rowsOfStages(stages, folder)
  const seconds = sum(all, ({ rows }) => rows.at(-1)?.second ?? 0)
  const within = (most: number): StageSeries[] =>
    all.map((stage) => stageSeries({ ...stage, step: stepFor(stage.rows, seconds / most) }))

  const series = within(pointsOfEach(new Set(folder.perf.map(({ agent }) => agent)).size))
  const lines = series.flatMap(({ total, loads = [] }) => [total, ...loads])
  const chars = sum(lines, ({ histograms = [] }) => sum(histograms, ({ length }) => length))
  if (chars <= HISTOGRAM_CHARS_MAX) return series

  // The histograms of longer intervals are a little wider.
  return within((0.8 * sum(series, ({ ends }) => ends.length) * HISTOGRAM_CHARS_MAX) / chars)
}

function rowsOfStages(
  stages: readonly ReportStage[],
  { perf, totals, observed }: Pick<ResultFolder, 'perf' | 'totals' | 'observed'>,
): StageRows[] {
  const perfBySequence = Map.groupBy(perf, ({ sequence }) => sequence)
  const totalBySequence = new Map(totals.map(({ sequence, rows }) => [sequence, rows]))

  return stages.flatMap(({ sequence, from: released, agents: reported }) => {
    const startOf = (agent: string) => Math.max(released, reported.find(({ name }) => name === agent)?.from ?? released)
    const own = Map.groupBy(perfBySequence.get(sequence) ?? [], ({ agent }) => agent)
    const heard = observed.filter(({ work }) => work?.sequence === sequence)
    const names = [...new Set([...own.keys(), ...heard.map(({ name }) => name)])]
    // Agents get ready after the release. That wait would look like a slow first second.
    const from = Math.min(...names.map(startOf))
    const agents = names.map((name) => {
      const former = heard.flatMap((one) => (one.name === name ? heardSamples(one) : []))
      return { name, start: startOf(name) - from, samples: inOrder([...former, ...(own.get(name) ?? [])]) }
    })

    // The log of the total may be damaged, and an older release didn't add late work to it.
    const logged = totalBySequence.get(sequence) ?? []
    const rows = logged.length > 0 ? logged : [...totalRows(agents)]
    return names.length === 0 || rows.length === 0 ? [] : { sequence, from, rows, agents }
  })
}

/** Only folders of format 5 have these: their samples lack the work of lost processes. */
function heardSamples({ work }: Observation): PerfSample[] {
  return (work?.rows ?? []).map(({ p99Us, ...counts }) => ({ ...EMPTY_SAMPLE, ...counts, p99Ns: 1000 * p99Us }))
}

/** A process that was only cut off may have been heard after its successor began. The rows of each process begin with an empty one. */
function inOrder(rows: readonly PerfSample[]): PerfSample[] {
  const kept: PerfSample[] = []
  for (const row of rows) {
    while ((kept.at(-1)?.second ?? -1) > row.second) kept.pop()
    kept.push(row)
  }
  return kept
}

/** Returns the length of a chart's intervals in seconds: that of these rows, or the first multiple of it that reaches `secondsMin`. */
export function stepFor(rows: readonly Row[], secondsMin: number): number {
  const lengths = rows.slice(1).map(({ from, second }) => second - from)
  return stepOf(medianOf(lengths) || 1, secondsMin)
}

/**
 * Returns the seconds at which the intervals of a chart begin and end. Each is the end of a row that is nearest to a multiple of `step`, so
 * the chart agrees with the log. Only a row that is much longer than the step is divided.
 */
export function edgesFor(rows: readonly Row[], step: number): number[] {
  const length = Math.max(1e-3, rows.at(-1)?.second ?? 0)
  const count = Math.max(1, Math.floor(length / step + 1 - LAST_SHARE_MIN))

  const edges = [0]
  for (let at = 0; edges.length < count;) {
    const wanted = edges.length * step
    const distanceAt = (position: number): number => Math.abs((rows[position]?.second ?? 0) - wanted)
    while (at < rows.length - 2 && distanceAt(at + 1) <= distanceAt(at)) at++
    const nearest = rows[at]?.second ?? 0
    const isNear = distanceAt(at) < 0.55 * step && nearest > (edges.at(-1) ?? 0) && nearest < length
    edges.push(isNear ? nearest : wanted)
  }
  return [...edges, length]
}

/** Returns the rates and latencies of one stage in intervals of `step` seconds. */
export function stageSeries({
  sequence,
  from,
  rows,
  agents,
  step,
}: StageRows & { readonly step: number }): StageSeries {
  const edges = edgesFor(rows, step)
  const intervals = rowsBetween(edges, [{ start: 0, samples: rows }])
  const hasUpperLimits = rows.some(hasOnlyPercentiles)
  const loadSeries = (name: string, works: readonly SummedWork[]): LoadSeries => ({
    ...lineOf(name, works, edges),
    ...(!hasUpperLimits && { histograms: works.map(({ histogram }) => histogramText(histogram)) }),
    ...(works.some(({ untimed }) => untimed > 0) && { untimed: works.map(({ untimed }) => untimed) }),
  })

  const loads = linesOf(sumOfSamples(intervals)).map((line) =>
    loadSeries(
      line.name,
      intervals.map((row) => workIn(row, line)),
    ),
  )
  const ends = edges.slice(1).map((second) => Number(second.toFixed(4)))
  return {
    sequence,
    from,
    to: from + (ends.at(-1) ?? 0),
    step,
    ends,
    agents: agents.map((agent) => lineOf(agent.name, rowsBetween(edges, [agent]), edges)),
    total: loadSeries('all', intervals.map(workOf)),
    ...(loads.length > 0 && { loads }),
    ...(hasUpperLimits && { hasUpperLimits }),
  }
}

function lineOf(name: string, works: readonly (SummedWork | Row)[], edges: readonly number[]): AgentSeries {
  const rate = (amount: number, at: number): number => short(amount / ((edges[at + 1] ?? 0) - (edges[at] ?? 0)))
  const latency = (ns = 0): number | null => (ns === 0 ? null : short(ns / 1000))
  return {
    name,
    opsPerSecond: works.map(({ ops }, at) => rate(ops, at)),
    mibPerSecond: works.map(({ bytes }, at) => rate(bytes / 2 ** 20, at)),
    errors: works.map(({ errors }) => errors),
    p50Us: works.map(({ p50Ns }) => latency(p50Ns)),
    p99Us: works.map(({ p99Ns }) => latency(p99Ns)),
    ...(works.some(({ maxNs }) => maxNs !== undefined) && { maxUs: works.map(({ maxNs }) => latency(maxNs)) }),
  }
}

/** A page has many values, so they lose the digits that nobody reads. */
function short(value: number): number {
  return Number(value.toPrecision(5))
}
