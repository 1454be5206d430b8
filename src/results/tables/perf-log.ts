/**
 * perf_log.tsv has one row per second and agent: the columns of sai3-bench first, then those for all operations. perf_log_all.tsv has the
 * same columns, with one row for all agents together. Pure.
 */

import { figuresOf, type MachineFigure } from '../../work/machines/figures.ts'
import type { MachineSample } from '../../work/machines/sample.ts'
import { machineInText, machineText } from '../../work/machines/sample-text.ts'
import { latenciesInCells, latencyCellsOf, type RowLatencies } from '../../work/results/load-samples.ts'
import type { GroupSample, PerfSample } from '../../work/results/measuring.ts'
import type { ToldSample } from '../../work/results/so-far.ts'
import type { AgentStage, StageRecord } from '../reports/plan-record.ts'
import { Cells } from './cells.ts'
import { type TotalSample, totalSamples } from './perf-total.ts'
import { cellText, textOfCell, tsvLine } from './tsv.ts'

type Volume = Readonly<Record<'ops' | 'bytes' | 'opsPerSecond' | 'mibPerSecond', number>>

export type PerfGroup = Volume & Readonly<Record<'meanUs' | 'p50Us' | 'p90Us' | 'p99Us', number>>

/**
 * Its own counts, rates and percentiles are those of all operations together. `histogram` and `loads` are those of its sample, in ns, and
 * are missing up to format 10.
 */
export interface PerfRow extends Volume, RowLatencies {
  readonly agent: string
  /** End of the interval, on the clock of the leader that started the stage, ms. */
  readonly at: number
  /** End of the interval, in seconds after the start of the stage. */
  readonly second: number
  readonly stage: string
  readonly get: PerfGroup
  readonly put: PerfGroup
  /** Stat, list, delete. */
  readonly meta: PerfGroup
  /** Percent of the agent's host. */
  readonly cpu: { readonly user: number; readonly system: number; readonly iowait: number }
  readonly errors: number
  /** Whether the interval contains some of the warm-up. */
  readonly warm: boolean
  readonly p50Us: number
  readonly p99Us: number
  /** The highest latency. 0 without latencies, and missing if the run didn't measure it: up to format 9. */
  readonly maxUs?: number | undefined
  /** What the agent's host did. Missing in the total, and up to format 10. */
  readonly machine?: MachineSample | undefined
}

/** Whether a row has latencies, but no histogram of them, as up to format 10. Of several such rows, only an upper limit is known. */
export function rowHasOnlyPercentiles({ histogram, p99Us }: Pick<PerfRow, 'histogram' | 'p99Us'>): boolean {
  return histogram === undefined && p99Us > 0
}

/** Gives the samples of an agent. Those of a folder may be finer than those of its report, and too many for memory. */
export type SamplesOf = (agent: AgentStage) => Iterable<PerfSample>

const reportedSamples: SamplesOf = ({ result }) => result.perf

/** Rows are sorted in batches of this many ms. */
const BATCH_MS = 1000

/** Returns the rows of perf_log.tsv for these iterations: one for each sample of each agent, sorted by time. */
export function perfRowsOf(stages: readonly StageRecord[]): PerfRow[] {
  const rows = stages.flatMap(({ name, agents }) =>
    agents.flatMap((agent) => [...rowsOf(name, agent, reportedSamples)]),
  )
  return rows.sort((a, b) => a.at - b.at)
}

/** Yields the lines of perf_log.tsv for some agents of a stage, sorted by time. */
export function* perfLines(
  stage: string,
  agents: readonly AgentStage[],
  samplesOf = reportedSamples,
): Generator<string> {
  const sources = agents
    .map((agent) => rowsOf(stage, agent, samplesOf))
    .map((rows) => ({ rows, next: rows.next().value }))
  for (;;) {
    const first = sources.reduce((at, { next }) => Math.min(at, next?.at ?? at), Number.POSITIVE_INFINITY)
    if (first === Number.POSITIVE_INFINITY) return

    const batch: PerfRow[] = []
    for (const source of sources) {
      for (; source.next !== undefined && source.next.at < first + BATCH_MS; source.next = source.rows.next().value) {
        batch.push(source.next)
      }
    }
    for (const row of batch.sort((a, b) => a.at - b.at)) yield perfLine(row)
  }
}

function* rowsOf(stage: string, agent: AgentStage, samplesOf: SamplesOf): Generator<PerfRow, undefined> {
  let from = 0
  for (const sample of samplesOf(agent)) {
    yield perfRow(agent.agent, stage, { from, sample, at: Math.round(startOf(agent) + sample.second * 1000) })
    from = sample.second
  }
}

/** On the leader's clock, ms. */
function startOf({ result, offsetMs }: AgentStage): number {
  return result.startedAt + offsetMs
}

/** `at`: as in `PerfRow`. */
export interface TimedSample extends ToldSample {
  readonly at: number
}

/** Yields the samples of all these agents added up over time. Their seconds count from the start of the first agent. */
export function* totalOf(
  agents: readonly AgentStage[],
  samplesOf = reportedSamples,
): Generator<TimedSample & TotalSample> {
  const sampled = agents.filter(({ result }) => result.perf.length > 0)
  // A clock that wasn't compared may be hours off. Such an agent counts as having started with the first one.
  const compared = sampled.filter(({ isOffsetUnknown }) => isOffsetUnknown !== true)
  const start = Math.min(...(compared.length > 0 ? compared : sampled).map(startOf))
  const tracks = sampled.map((agent) => ({
    start: agent.isOffsetUnknown === true ? 0 : (startOf(agent) - start) / 1000,
    samples: samplesOf(agent),
  }))
  for (const row of totalSamples(tracks)) yield { ...row, at: Math.round(start + row.sample.second * 1000) }
}

/** Formats one sample of all agents as a line of perf_log_all.tsv. */
export function totalLine(stage: string, row: TimedSample): string {
  return perfLine(perfRow('all', stage, row))
}

function perfRow(agent: string, stage: string, { at, from, sample }: TimedSample): PerfRow {
  const seconds = Math.max(sample.second - from, 1e-9)
  const percent = (share: number | undefined): number => Number((100 * (share ?? 0)).toFixed(1))
  return {
    agent,
    at,
    second: sample.second,
    stage,
    get: groupOf(sample.get, seconds),
    put: groupOf(sample.put, seconds),
    meta: groupOf(sample.meta, seconds),
    cpu: {
      user: percent(sample.cpu?.user),
      system: percent(sample.cpu?.system),
      iowait: percent(sample.cpu?.iowait),
    },
    errors: sample.errors,
    warm: sample.warm,
    ops: sample.ops,
    bytes: sample.bytes,
    opsPerSecond: sample.ops / seconds,
    mibPerSecond: sample.bytes / 2 ** 20 / seconds,
    p50Us: sample.p50Ns / 1000,
    p99Us: sample.p99Ns / 1000,
    maxUs: maxUsOf(sample),
    histogram: sample.histogram,
    loads: sample.loads,
    machine: sample.machine,
  }
}

function maxUsOf({ maxNs, ops }: PerfSample): number | undefined {
  if (maxNs !== undefined) return maxNs / 1000
  return ops === 0 ? 0 : undefined
}

function groupOf({ ops, bytes, meanNs, p50Ns, p90Ns, p99Ns }: GroupSample, seconds: number): PerfGroup {
  return {
    ops,
    bytes,
    opsPerSecond: ops / seconds,
    mibPerSecond: bytes / 2 ** 20 / seconds,
    meanUs: meanNs / 1000,
    p50Us: p50Ns / 1000,
    p90Us: p90Ns / 1000,
    p99Us: p99Ns / 1000,
  }
}

const groupColumns = ['ops', 'bytes', 'iops', 'mbps', 'mean_us', 'p50_us', 'p90_us', 'p99_us']
const dataGroups = (['get', 'put'] as const).flatMap((name) => groupColumns.map((column) => `${name}_${column}`))
const metaColumns = ['meta_ops', 'meta_iops', 'meta_mean_us', 'meta_p50_us', 'meta_p90_us', 'meta_p99_us']

const FORMAT_9_COLUMNS = [
  ...['agent_id', 'timestamp_epoch_ms', 'elapsed_s', 'stage'],
  ...dataGroups,
  ...metaColumns,
  ...['cpu_user_pct', 'cpu_system_pct', 'cpu_iowait_pct', 'errors', 'is_warmup'],
  ...['ops', 'bytes', 'iops', 'mibps', 'p50_us', 'p99_us'],
]

const percentCell = (share: number): string => (100 * share).toFixed(1)
const rateCell = (mibPerSecond: number): string => mibPerSecond.toFixed(2)

/** The figures of the column `machine`, for people and spreadsheets. */
const HOST_COLUMNS: readonly (readonly [name: string, figure: MachineFigure, cell: (value: number) => string])[] = [
  ['cpu_busy_pct', 'cpu', percentCell],
  ['busiest_core_pct', 'core', percentCell],
  ['link_pct', 'link', percentCell],
  ['network_mibps', 'network', rateCell],
  ['retransmits_pct', 'retransmits', (share) => (100 * share).toFixed(3)],
  ['disk_read_mibps', 'diskRead', rateCell],
  ['disk_written_mibps', 'diskWritten', rateCell],
  ['disk_time_us', 'diskTime', microsecondsCell],
  ['nfs_round_trip_us', 'nfsRoundTrip', microsecondsCell],
]

/** Format 10 has the first of these. */
const ADDED_COLUMNS = ['max_us', 'histogram', 'loads', 'machine', ...HOST_COLUMNS.map(([name]) => name)]
const NO_HOST_CELLS = '\t'.repeat(HOST_COLUMNS.length)

export const PERF_LOG_HEAD = tsvLine([...FORMAT_9_COLUMNS, ...ADDED_COLUMNS])

/** Whether a line is the head of a perf_log.tsv. That of an older log ends earlier, and a later release may append columns. */
export function isPerfLogHead(line: string): boolean {
  const names = line.split('\t')
  const known = [...FORMAT_9_COLUMNS, ...ADDED_COLUMNS]
  return names.length >= FORMAT_9_COLUMNS.length && names.every((name, at) => name === (known[at] ?? name))
}

/** Formats a row as a line of perf_log.tsv. A log may have millions of lines, so only their names go through the checks of `tsvLine`. */
export function perfLine(row: PerfRow): string {
  const { meta, cpu, maxUs } = row
  const start = `${cellText(row.agent)}\t${row.at}\t${row.second.toFixed(3)}\t${cellText(row.stage)}`
  const metaCells = `${meta.ops}\t${meta.opsPerSecond.toFixed(1)}\t${latencyCells(meta)}`
  const groups = `${groupCells(row.get)}\t${groupCells(row.put)}\t${metaCells}`
  const cpuCells = `${cpu.user.toFixed(1)}\t${cpu.system.toFixed(1)}\t${cpu.iowait.toFixed(1)}`
  const ofAll = `${volumeCells(row)}\t${microsecondsCell(row.p50Us)}\t${microsecondsCell(row.p99Us)}`
  const highest = maxUs === undefined ? '' : microsecondsCell(maxUs)
  const [histogram, loads] = latencyCellsOf(row)
  return `${start}\t${groups}\t${cpuCells}\t${row.errors}\t${row.warm ? 1 : 0}\t${ofAll}\t${highest}\t${histogram}\t${loads}\t${hostCells(row)}\n`
}

/** A figure that is unknown is empty. */
function hostCells({ machine }: PerfRow): string {
  if (machine === undefined) return NO_HOST_CELLS

  const figures = figuresOf(machine)
  const cells = HOST_COLUMNS.map(([, figure, cell]) => {
    const value = figures[figure]?.value
    return value === undefined ? '' : cell(value)
  })
  return `${machineText(machine)}\t${cells.join('\t')}`
}

function groupCells(group: PerfGroup): string {
  return `${volumeCells(group)}\t${latencyCells(group)}`
}

function volumeCells({ ops, bytes, opsPerSecond, mibPerSecond }: Volume): string {
  return `${ops}\t${bytes}\t${opsPerSecond.toFixed(1)}\t${mibPerSecond.toFixed(2)}`
}

function latencyCells({ meanUs, p50Us, p90Us, p99Us }: PerfGroup): string {
  return `${microsecondsCell(meanUs)}\t${microsecondsCell(p50Us)}\t${microsecondsCell(p90Us)}\t${microsecondsCell(p99Us)}`
}

/**
 * Formats microseconds for a log, with one decimal below 100. With fewer decimals, operations at memory speed would seem to take no time.
 */
export function microsecondsCell(us: number): string {
  if (us === 0) return '0.0'
  return us.toFixed(us < 100 ? 1 : 0)
}

/**
 * Returns a fast parser for the lines of perf_log.tsv, which may have millions. It gives null for a line that isn't a row.
 * `head`: the log's first line, which `isPerfLogHead` has accepted. `readName` turns the cell of an agent or a stage into its name.
 */
export function perfRowReader(
  head: string = PERF_LOG_HEAD,
  readName: (cell: string) => string = textOfCell,
): (line: string) => PerfRow | null {
  const added = head.split('\t').length - FORMAT_9_COLUMNS.length
  const [hasLatencies, hasMachine] = ['loads', 'machine'].map((name) => added > ADDED_COLUMNS.indexOf(name))
  // The figures of the host follow from `machine`.
  const lastRead = hasMachine ? 'machine' : hasLatencies ? 'loads' : 'max_us'
  const unread = added - 1 - ADDED_COLUMNS.indexOf(lastRead)
  // A name that is part of its line would keep the line in memory.
  const names = new Map<string, string>()
  const nameOf = (cell: string): string => {
    const known = names.get(cell)
    if (known !== undefined) return known
    const name = readName(cell)
    names.set(cell, name)
    return name
  }
  const cells = new Cells()
  const group = (hasBytes: boolean): PerfGroup => ({
    ops: cells.amount(),
    bytes: hasBytes ? cells.amount() : 0,
    opsPerSecond: cells.amount(),
    mibPerSecond: hasBytes ? cells.amount() : 0,
    meanUs: cells.amount(),
    p50Us: cells.amount(),
    p90Us: cells.amount(),
    p99Us: cells.amount(),
  })
  return (line) => {
    cells.begin(line)
    // In the order of the columns. Spread syntax would take several times as long.
    const row: { -readonly [Key in keyof PerfRow]: PerfRow[Key] } = {
      agent: nameOf(cells.text()),
      at: cells.amount(),
      second: cells.amount(),
      stage: nameOf(cells.text()),
      get: group(true),
      put: group(true),
      meta: group(false),
      cpu: { user: cells.amount(), system: cells.amount(), iowait: cells.amount() },
      errors: cells.amount(),
      warm: cells.amount() === 1,
      ops: cells.amount(),
      bytes: cells.amount(),
      opsPerSecond: cells.amount(),
      mibPerSecond: cells.amount(),
      p50Us: cells.amount(),
      p99Us: cells.amount(),
      maxUs: added > 0 ? cells.amountIfAny() : undefined,
      histogram: undefined,
      loads: undefined,
      machine: undefined,
    }
    if (hasLatencies) {
      const latencies = latenciesInCells(cells.text(), cells.text())
      if (latencies === null) return null
      row.histogram = latencies.histogram
      row.loads = latencies.loads
    }
    if (hasMachine) {
      const machine = machineInText(cells.text())
      if (machine === null) return null
      row.machine = machine
    }
    for (let left = unread; left > 0; left--) cells.text()
    return cells.isWhole ? row : null
  }
}
