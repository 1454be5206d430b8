/**
 * Reads a result folder for a report. The logs of a long run on many hosts may have gigabytes. They are read as
 * streams, rows are merged into the intervals that a page can show, and histograms are added up.
 */

import type { RunSummary } from '../../criteria/mod.ts'
import type { Progress } from '../../shared/progress.ts'
import { joinMachineSamples } from '../../work/machines/join.ts'
import { HistogramSum, percentileOf } from '../../work/results/fine-histogram.ts'
import { addHistogram, encodeHistogram, scratchCounts } from '../../work/results/histogram.ts'
import { sumOfLoads } from '../../work/results/load-samples.ts'
import type { Latency } from '../tables/latency-log.ts'
import { type PerfGroup, type PerfRow, rowHasOnlyPercentiles } from '../tables/perf-log.ts'
import { planFileIn } from './plan-files.ts'
import {
  asShown,
  collectBatches,
  latenciesIn,
  perfRowsIn,
  type ResultFolder,
  readDecisions,
  readLatencyRows,
  readObserved,
  readRest,
  readResults,
  readStoredSummary,
  readText,
  sizeOf,
} from './reader.ts'

/** Logs up to this size are read completely. */
const LOG_BYTES_MAX = 32 * 1024 * 1024
/** Maximum number of intervals of one agent over the whole run, and of all agents together. */
const POINTS_MAX = 1200
const POINTS_OF_ALL_MAX = 120_000

/**
 * Reads a result folder for a report page. If perf_log.tsv or latency.hlog is larger than `logBytesMax`, it joins the rows into longer
 * intervals, without new rates, and each operation of a stage has a single histogram, with an empty agent name. `inspected`: the summary
 * from `rebuildResults`. Throws ResultsError.
 */
export async function readForReport(
  dir: string,
  logBytesMax: number = LOG_BYTES_MAX,
  {
    inspected,
    progress,
  }: { readonly inspected?: RunSummary | undefined; readonly progress?: Progress | undefined } = {},
): Promise<ResultFolder> {
  const sizes = ['perf_log.tsv', 'latency.hlog'].map((name) => sizeOf(dir, name))
  if (Math.max(...(await Promise.all(sizes))) <= logBytesMax) return await readResults(dir)
  const rest = await readRest(dir)
  const { summary } = rest
  return {
    ...rest,
    perf: await thinnedPerf(dir, inspected ?? summary, progress),
    latencies: await mergedLatencies(dir, summary),
  }
}

/**
 * Reads what a page can show of a damaged result folder. A file that can't be read counts as empty, because `summary` names the damaged
 * files already.
 */
export async function readRemains(dir: string, summary: RunSummary): Promise<ResultFolder> {
  const isLarge = (await sizeOf(dir, 'latency.hlog')) > LOG_BYTES_MAX
  const { decisions, plan } = await asShown(dir, {
    // `summary` is shown already, so it no longer has the hash and the texts that must be found here.
    summary: await readStoredSummary(dir).catch(() => summary),
    decisions: await readDecisions(dir).catch(() => []),
    plan: await readText(planFileIn(dir), '').catch(() => ''),
  })
  return {
    summary,
    decisions,
    observed: await readObserved(dir).catch(() => []),
    plan,
    perf: await readPerf(dir, summary).catch(() => []),
    latencyRows: await readLatencyRows(dir, summary).catch(() => []),
    latencies: await (isLarge ? mergedLatencies(dir, summary) : collectBatches(latenciesIn(dir))).catch(() => []),
  }
}

/** Reads the rows of a result folder's perf_log.tsv. Those of a large log are joined into longer intervals. Throws ResultsError. */
export async function readPerf(dir: string, summary: RunSummary): Promise<PerfRow[]> {
  if ((await sizeOf(dir, 'perf_log.tsv')) > LOG_BYTES_MAX) return await thinnedPerf(dir, summary)
  return await collectBatches(perfRowsIn(dir, summary))
}

/** Returns how many intervals of each agent the charts of a report's page have room for, in a run with this many agents. */
export function pointsOfEach(agents: number): number {
  return Math.max(50, Math.min(POINTS_MAX, Math.floor(POINTS_OF_ALL_MAX / Math.max(1, agents))))
}

/**
 * Returns the length of a chart's intervals in seconds: that of a row, or the first multiple of it that reaches `secondsMin`. So an interval
 * has whole rows.
 */
export function chartStep(rowSeconds: number, secondsMin: number): number {
  // Rounds jitter away: to whole seconds, or to tenths for shorter rows.
  const own = rowSeconds >= 0.75 ? Math.round(rowSeconds) : Math.max(0.1, Math.round(rowSeconds * 10) / 10)
  return own * Math.max(1, Math.ceil(secondsMin / own))
}

/** By the summary that was read with the log. So the check of a folder and its page share one pass over millions of rows. */
const thinned = new WeakMap<RunSummary, PerfRow[]>()

/**
 * Reads every row of perf_log.tsv, and joins each agent's rows into as many intervals as a page can show. The result is cached for this
 * `summary`. Throws ResultsError.
 */
export async function thinnedPerf(dir: string, summary: RunSummary, progress?: Progress): Promise<PerfRow[]> {
  const rows = thinned.get(summary) ?? (await joinedRows(dir, summary, progress))
  thinned.set(summary, rows)
  return rows
}

async function joinedRows(dir: string, summary: RunSummary, progress?: Progress): Promise<PerfRow[]> {
  const { stages, agents } = summary
  const seconds = stages.reduce((sum, stage) => sum + stage.seconds, 0)
  const secondsMin = seconds / pointsOfEach(agents.length)
  const done: PerfRow[] = []
  const open = new Map<string, JoinedRow>()
  for await (const rows of perfRowsIn(dir, summary, (share) => progress?.('Reading the log', share))) {
    for (const row of rows) {
      const last = open.get(row.agent)
      if (last?.take(row) === true) continue
      if (last !== undefined) done.push(last.row())
      open.set(row.agent, new JoinedRow(row, last?.endBefore(row) ?? 0, secondsMin))
    }
  }
  return [...done, ...[...open.values()].map((one) => one.row())]
}

/**
 * Joins the rows of one agent that lie in the same interval of a chart. Rates and CPU shares stay those of the first row: a page has no
 * use for them.
 */
class JoinedRow {
  readonly #sum: { -readonly [Key in keyof PerfRow]: PerfRow[Key] }
  readonly #histogram = new HistogramSum()
  /** The loads of its rows. They are added up in batches. */
  #loads: PerfRow['loads'][]
  /** What the host did in its rows. They are joined in batches too. */
  #machines: PerfRow['machine'][]
  #hasOnlyPercentiles: boolean
  /** Where the interval ends, in seconds after the start of the stage. */
  readonly #until: number

  /** `from`: the second at which `first` begins. `secondsMin`: the shortest interval that a page has room for. */
  constructor(first: PerfRow, from: number, secondsMin: number) {
    this.#sum = { ...first }
    this.#histogram.add(first.histogram)
    this.#loads = [first.loads]
    this.#machines = [first.machine]
    this.#hasOnlyPercentiles = rowHasOnlyPercentiles(first)

    const step = chartStep(first.second - from, secondsMin)
    this.#until = step * (1 + Math.floor((from + first.second) / 2 / step))
  }

  /** The second at which the agent's next row begins. Undefined if that row belongs to another stage. */
  endBefore({ stage, second }: PerfRow): number | undefined {
    return stage === this.#sum.stage && second >= this.#sum.second ? this.#sum.second : undefined
  }

  /** Adds the agent's next row, and returns true, if its middle lies in the interval. Timers fire a little late, so its end may not. */
  take(row: PerfRow): boolean {
    const sum = this.#sum
    const from = this.endBefore(row)
    if (from === undefined || (from + row.second) / 2 >= this.#until) return false

    sum.at = Math.max(sum.at, row.at)
    sum.second = row.second
    sum.get = groupsTogether(sum.get, row.get)
    sum.put = groupsTogether(sum.put, row.put)
    sum.meta = groupsTogether(sum.meta, row.meta)
    sum.errors += row.errors
    sum.warm ||= row.warm
    sum.ops += row.ops
    sum.bytes += row.bytes
    sum.p50Us = Math.max(sum.p50Us, row.p50Us)
    sum.p99Us = Math.max(sum.p99Us, row.p99Us)
    sum.maxUs = Math.max(sum.maxUs ?? 0, row.maxUs ?? 0) || (sum.maxUs && row.maxUs)

    this.#histogram.add(row.histogram)
    if (this.#machines.push(row.machine) >= MACHINES_BATCH) this.#machines = [joinedMachines(this.#machines)]
    this.#hasOnlyPercentiles ||= rowHasOnlyPercentiles(row)
    if (row.loads !== undefined && this.#loads.push(row.loads) >= LOADS_BATCH) this.#loads = [sumOfLoads(this.#loads)]
    return true
  }

  /** Without a histogram, as up to format 10, the percentiles are the highest of the rows. So are those of `get`, `put` and `meta`. */
  row(): PerfRow {
    const sum = { ...this.#sum, machine: joinedMachines(this.#machines) }
    const histogram = this.#hasOnlyPercentiles ? undefined : this.#histogram.histogram
    if (histogram === undefined) return { ...sum, histogram, loads: sumOfLoads(this.#loads) }

    const us = (percent: number): number => percentileOf(histogram, percent, 1000 * (sum.maxUs ?? Infinity)) / 1000
    return { ...sum, p50Us: us(50), p99Us: us(99), histogram, loads: sumOfLoads(this.#loads) }
  }
}

const LOADS_BATCH = 16
const MACHINES_BATCH = 64

/** Undefined if a row has none, as for the time in which an agent was away. */
function joinedMachines(machines: readonly PerfRow['machine'][]): PerfRow['machine'] {
  return machines.every((one) => one !== undefined) ? joinMachineSamples(machines) : undefined
}

function groupsTogether(a: PerfGroup, b: PerfGroup): PerfGroup {
  if (b.ops === 0 && b.bytes === 0) return a

  const ops = a.ops + b.ops
  return {
    ops,
    bytes: a.bytes + b.bytes,
    opsPerSecond: a.opsPerSecond,
    mibPerSecond: a.mibPerSecond,
    meanUs: ops === 0 ? 0 : (a.ops * a.meanUs + b.ops * b.meanUs) / ops,
    // Percentiles can't be averaged, so this is the higher one.
    p50Us: Math.max(a.p50Us, b.p50Us),
    p90Us: Math.max(a.p90Us, b.p90Us),
    p99Us: Math.max(a.p99Us, b.p99Us),
  }
}

/** One histogram for each stage and operation, of the agents whose work its results contain. */
async function mergedLatencies(dir: string, { stages }: RunSummary): Promise<Latency[]> {
  const missing = new Set(stages.flatMap((stage) => stage.missing.map((agent) => `${stage.sequence} ${agent}`)))
  const merged = new Map<string, Latency>()
  for await (const latencies of latenciesIn(dir)) {
    const own = latencies.filter(({ sequence, agent }) => !missing.has(`${sequence} ${agent}`))
    for (const [key, group] of Map.groupBy(own, ({ sequence, op }) => `${sequence} ${op}`)) {
      const all = [merged.get(key) ?? [], group].flat()
      const counts = scratchCounts()
      for (const one of all) addHistogram(counts, one.histogram)
      const histogram = encodeHistogram(counts)
      for (const { sequence, op } of group.slice(0, 1)) merged.set(key, { sequence, op, agent: '', histogram })
    }
  }
  return [...merged.values()]
}
