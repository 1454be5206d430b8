/**
 * Reads the logs of a result folder. Those of a long run on many hosts may have gigabytes. So they are read as streams, their rows are joined
 * into the intervals that a page can show, and their histograms are added up.
 */

import type { RunSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { Progress } from '../../shared/progress.ts'
import { addHistogram, encodeHistogram, scratchCounts } from '../../work/results/histogram.ts'
import { RowJoiner } from '../../work/results/row-cuts.ts'
import type { Row } from '../../work/results/rows.ts'
import { isLatencyLogNote, type Latency, parseLatencyLine } from '../tables/latency-log.ts'
import { LATENCY_ROWS, LATENCY_ROWS_HEAD, parseLatencyRow } from '../tables/latency-rows.ts'
import type { PerfRow } from '../tables/perf-log.ts'
import { type StageTotal, TotalReader } from '../tables/total-log.ts'
import { linesIn, sizeOf, throwDamaged } from './files/reading.ts'
import { layoutOf } from './migrations/layout.ts'
import { agentRowsIn, PERF_LOG, totalRowsIn } from './stage-rows.ts'

/** Larger logs aren't kept in memory as they are. */
export const LOG_BYTES_MAX = 32 * 1024 * 1024
/** Maximum number of intervals of one agent over the whole run, and of all agents together. */
const POINTS_MAX = 1200
const POINTS_OF_ALL_MAX = 120_000

export interface LogOptions {
  /** Default: LOG_BYTES_MAX. */
  readonly logBytesMax?: number | undefined
  readonly progress?: Progress | undefined
}

/** Returns how many intervals of each agent the charts of a report's page have room for, in a run with this many agents. */
export function pointsOfEach(agents: number): number {
  return Math.max(50, Math.min(POINTS_MAX, Math.floor(POINTS_OF_ALL_MAX / Math.max(1, agents))))
}

/** The joined rows of large logs, by the summary that was read with them. So the check of a folder and its page share one pass. */
const joinedPerf = new WeakMap<RunSummary, PerfRow[]>()
const joinedTotals = new WeakMap<RunSummary, StageTotal[]>()

/** Returns how long the rows must be to fit into `points`, seconds. 0 if the log is small enough as it is. */
async function secondsMinOf(dir: string, { stages }: RunSummary, points: number, options: LogOptions): Promise<number> {
  const isLarge = (await sizeOf(dir, PERF_LOG)) > (options.logBytesMax ?? LOG_BYTES_MAX)
  return isLarge ? sum(stages, ({ seconds }) => seconds) / points : 0
}

/** Reads the rows of each agent. Those of a large log are joined into longer intervals. Throws ResultsError. */
export async function readPerf(dir: string, summary: RunSummary, options: LogOptions = {}): Promise<PerfRow[]> {
  const secondsMin = await secondsMinOf(dir, summary, pointsOfEach(summary.agents.length), options)
  const batches = agentRowsIn(dir, summary, (share) => options.progress?.('Reading the log', share))
  if (secondsMin === 0) return (await Array.fromAsync(batches)).flat()

  const rows = joinedPerf.get(summary) ?? (await joinEachAgent(batches, secondsMin))
  joinedPerf.set(summary, rows)
  return rows
}

async function joinEachAgent(batches: AsyncIterable<PerfRow[]>, secondsMin: number): Promise<PerfRow[]> {
  const joined: PerfRow[] = []
  const open = new Map<string, { readonly joiner: RowJoiner; last: PerfRow }>()
  const keep = (row: Row | undefined, { agent, stage, sequence, at }: PerfRow): void => {
    if (row !== undefined) joined.push({ ...row, agent, stage, sequence, at })
  }

  for await (const rows of batches) {
    for (const row of rows) {
      const own = open.getOrInsertComputed(row.agent, () => ({ joiner: new RowJoiner(secondsMin), last: row }))
      if (own.last.sequence !== row.sequence) keep(own.joiner.finish(), own.last)
      keep(own.joiner.add(row), own.last)
      own.last = row
    }
  }
  for (const { joiner, last } of open.values()) keep(joiner.finish(), last)
  return joined
}

/** Reads the rows of all agents together. Those of a large log are joined into longer intervals. Throws ResultsError. */
export async function readTotals(dir: string, summary: RunSummary, options: LogOptions = {}): Promise<StageTotal[]> {
  const secondsMin = await secondsMinOf(dir, summary, POINTS_MAX, options)
  const batches = totalRowsIn(dir, summary, (share) => options.progress?.('Reading the log of the total', share))
  if (secondsMin === 0) return await totalsOf(batches, 0)

  const totals = joinedTotals.get(summary) ?? (await totalsOf(batches, secondsMin))
  joinedTotals.set(summary, totals)
  return totals
}

type StageRows = AsyncIterable<readonly (Row & { readonly sequence: number })[]>

async function totalsOf(batches: StageRows, secondsMin: number): Promise<StageTotal[]> {
  const readers = new Map<number, TotalReader>()
  for await (const rows of batches) {
    for (const row of rows) {
      readers.getOrInsertComputed(row.sequence, (sequence) => new TotalReader(sequence, secondsMin)).add(row)
    }
  }
  return [...readers.values()].map((reader) => reader.finish())
}

/** Reads the rows of the heat map if the log of the total has no histograms for it. Throws ResultsError. */
export async function readHeatRows(dir: string, summary: RunSummary): Promise<{ heatRows?: StageTotal[] }> {
  if (!layoutOf(summary).hasBinsApart) return {}
  return { heatRows: await totalsOf(latencyRowsIn(dir), await secondsMinOf(dir, summary, POINTS_MAX, {})) }
}

/** Yields the rows of latency_over_time.tsv, some at a time. Throws ResultsError. */
export async function* latencyRowsIn(dir: string): StageRows {
  let isHead = true
  for await (const lines of linesIn(dir, LATENCY_ROWS)) {
    if (isHead && `${lines.shift()}\n` !== LATENCY_ROWS_HEAD) throwDamaged(dir, LATENCY_ROWS, 'it has other columns')
    isHead = false
    yield lines.map((line) => parseLatencyRow(line) ?? throwDamaged(dir, LATENCY_ROWS, 'a row is not complete'))
  }
}

/** Yields the histograms of latency.hlog, some at a time. Throws ResultsError. */
export async function* latenciesIn(dir: string): AsyncGenerator<Latency[]> {
  const name = 'latency.hlog'
  for await (const lines of linesIn(dir, name)) {
    const entries = lines.filter((line) => !isLatencyLogNote(line))
    yield entries.map((line) => parseLatencyLine(line) ?? throwDamaged(dir, name, 'it is not a histogram log'))
  }
}

/**
 * Reads the histograms of latency.hlog. Of a large log, each operation of a stage has a single one, with an empty agent name. It has the
 * agents whose work the stage's results contain. Throws ResultsError.
 */
export async function readLatencies(dir: string, { stages }: RunSummary, options: LogOptions = {}): Promise<Latency[]> {
  const isLarge = (await sizeOf(dir, 'latency.hlog')) > (options.logBytesMax ?? LOG_BYTES_MAX)
  if (!isLarge) return (await Array.fromAsync(latenciesIn(dir))).flat()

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
