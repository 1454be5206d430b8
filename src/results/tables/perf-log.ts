/**
 * perf_log.tsv has one row per second and agent: the columns of sai3-bench first, then those for all operations. perf_log_all.tsv has the
 * same columns, with one row for all agents together. Pure.
 */

import { figuresOf, type MachineFigure } from '../../work/machines/figures.ts'
import { machineInText, machineText } from '../../work/machines/sample-text.ts'
import { histogramText } from '../../work/results/fine-histogram.ts'
import { latenciesInCells, loadsText, namedLoads } from '../../work/results/load-samples.ts'
import { type TotalRow, totalRows } from '../../work/results/row-cuts.ts'
import { type GroupSample, NO_OPERATIONS, type PerfSample, type Row } from '../../work/results/rows.ts'
import { type AgentStage, figuredAgents, type StageRecord } from '../reports/plan-record.ts'
import { Cells } from './cells.ts'
import { cellText, textOfCell, tsvLine } from './tsv.ts'

/** The `agent_id` of the rows of all agents together. */
export const ALL_AGENTS = 'all'

/** A row with its place in a log. */
export interface PerfRow extends Row {
  readonly agent: string
  readonly stage: string
  readonly sequence: number
  /** End of the interval, on the clock of the leader that started the stage, ms. */
  readonly at: number
}

type Iteration = Pick<StageRecord, 'name' | 'sequence'>

/** Gives the samples of an agent. Those of a folder may be finer than those of its report, and too many for memory. */
export type SamplesOf = (agent: AgentStage) => Iterable<PerfSample>

const reportedSamples: SamplesOf = ({ result }) => result.perf

/** Rows are sorted in batches of this many ms. */
const BATCH_MS = 1000

/** Returns the rows of perf_log.tsv for these iterations: one for each sample of each agent, sorted by time. */
export function perfRowsOf(stages: readonly StageRecord[]): PerfRow[] {
  const rows = stages.flatMap((stage) => stage.agents.flatMap((agent) => [...rowsOf(stage, agent, reportedSamples)]))
  return rows.sort((a, b) => a.at - b.at)
}

/** Yields the lines of perf_log.tsv for a stage, sorted by time. */
export function* perfLines(stage: StageRecord, samplesOf = reportedSamples): Generator<string> {
  const sources = stage.agents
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

function* rowsOf({ name, sequence }: Iteration, own: AgentStage, samplesOf: SamplesOf): Generator<PerfRow, undefined> {
  let from = 0
  for (const sample of samplesOf(own)) {
    const at = Math.round(startOf(own) + sample.second * 1000)
    yield { ...sample, from, agent: own.agent, stage: name, sequence, at }
    from = sample.second
  }
}

/** On the leader's clock, ms. */
function startOf({ result, offsetMs }: AgentStage): number {
  return result.startedAt + offsetMs
}

/** Yields the rows of all agents whose work is in a stage's figures, added up. Their seconds count from the start of the first agent. */
export function* totalOf(stage: StageRecord, samplesOf = reportedSamples): Generator<PerfRow & TotalRow> {
  const sampled = figuredAgents(stage).filter(({ result }) => result.perf.length > 0)
  // A clock that wasn't compared may be hours off. Such an agent counts as having started with the first one.
  const compared = sampled.filter(({ isOffsetUnknown }) => isOffsetUnknown !== true)
  const start = Math.min(...(compared.length > 0 ? compared : sampled).map(startOf))
  const tracks = sampled.map((agent) => ({
    start: agent.isOffsetUnknown === true ? 0 : (startOf(agent) - start) / 1000,
    samples: samplesOf(agent),
  }))
  for (const row of totalRows(tracks)) {
    const at = Math.round(start + row.second * 1000)
    yield Object.assign(row, { agent: ALL_AGENTS, stage: stage.name, sequence: stage.sequence, at })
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
const ADDED_COLUMNS = ['max_us', 'histogram', 'loads', 'machine', ...HOST_COLUMNS.map(([name]) => name), 'kinds']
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
  const { meta, cpu, maxNs, loads = [] } = row
  const seconds = Math.max(row.second - row.from, 1e-9)
  const start = `${cellText(row.agent)}\t${row.at}\t${row.second.toFixed(3)}\t${cellText(row.stage)}`
  const metaCells = `${meta.ops}\t${(meta.ops / seconds).toFixed(1)}\t${latencyCells(meta)}`
  const groups = `${groupCells(row.get, seconds)}\t${groupCells(row.put, seconds)}\t${metaCells}`
  const cpuCells = `${percentCell(cpu?.user ?? 0)}\t${percentCell(cpu?.system ?? 0)}\t${percentCell(cpu?.iowait ?? 0)}`
  const ofAll = `${volumeCells(row, seconds)}\t${latencyCell(row.p50Ns)}\t${latencyCell(row.p99Ns)}`
  const highest = maxNs === undefined && row.ops > 0 ? '' : latencyCell(maxNs ?? 0)

  const named = namedLoads(loads)
  const histograms = named.length === 0 ? `${histogramText(row.histogram)}\t` : `\t${loadsText(named)}`
  const kinds = loads.some(({ kind }) => kind !== undefined) ? loadsText(loads) : ''
  return `${start}\t${groups}\t${cpuCells}\t${row.errors}\t${row.warm ? 1 : 0}\t${ofAll}\t${highest}\t${histograms}\t${hostCells(row)}\t${kinds}\n`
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

function groupCells(group: GroupSample, seconds: number): string {
  return `${volumeCells(group, seconds)}\t${latencyCells(group)}`
}

function volumeCells({ ops, bytes }: Pick<Row, 'ops' | 'bytes'>, seconds: number): string {
  return `${ops}\t${bytes}\t${(ops / seconds).toFixed(1)}\t${(bytes / 2 ** 20 / seconds).toFixed(2)}`
}

function latencyCells({ meanNs, p50Ns, p90Ns, p99Ns }: GroupSample): string {
  return `${latencyCell(meanNs)}\t${latencyCell(p50Ns)}\t${latencyCell(p90Ns)}\t${latencyCell(p99Ns)}`
}

function latencyCell(ns: number): string {
  return microsecondsCell(ns / 1000)
}

/**
 * Formats microseconds for a log, with one decimal below 100. With fewer decimals, operations at memory speed would seem to take no time.
 */
export function microsecondsCell(us: number): string {
  if (us === 0) return '0.0'
  return us.toFixed(us < 100 ? 1 : 0)
}

/** A line doesn't say `sequence` and `from`. They follow from the summary and from the line before it. */
type ParsedRow = { -readonly [Key in keyof PerfRow]: PerfRow[Key] }

/**
 * Returns a fast parser for the lines of perf_log.tsv, which may have millions. It gives null for a line that isn't a row.
 * `head`: the log's first line, which `isPerfLogHead` has accepted. `readName` turns the cell of an agent or a stage into its name.
 */
export function perfRowReader(
  head: string = PERF_LOG_HEAD,
  readName: (cell: string) => string = textOfCell,
): (line: string) => ParsedRow | null {
  const added = head.split('\t').length - FORMAT_9_COLUMNS.length
  const has = (name: string): boolean => added > ADDED_COLUMNS.indexOf(name)
  const [hasLatencies, hasMachine, hasKinds] = [has('loads'), has('machine'), has('kinds')]
  const later = added - ADDED_COLUMNS.length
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
  const nanoseconds = (): number => Math.round(1000 * cells.amount())
  const group = (hasBytes: boolean): GroupSample => {
    const [ops, bytes] = [cells.amount(), hasBytes ? cells.amount() : 0]
    cells.skip(hasBytes ? 2 : 1)
    if (ops > 0 || bytes > 0)
      return { ops, bytes, meanNs: nanoseconds(), p50Ns: nanoseconds(), p90Ns: nanoseconds(), p99Ns: nanoseconds() }
    cells.skip(4)
    return NO_OPERATIONS
  }

  return (line) => {
    cells.begin(line)
    // In the order of the columns. Spread syntax would take several times as long.
    const row: ParsedRow = {
      agent: nameOf(cells.text()),
      at: cells.amount(),
      second: cells.amount(),
      stage: nameOf(cells.text()),
      get: group(true),
      put: group(true),
      meta: group(false),
      cpu: { user: cells.amount() / 100, system: cells.amount() / 100, iowait: cells.amount() / 100 },
      errors: cells.amount(),
      warm: cells.amount() === 1,
      ops: cells.amount(),
      bytes: cells.amount(),
      p50Ns: 0,
      p99Ns: 0,
      maxNs: undefined,
      histogram: undefined,
      loads: undefined,
      machine: undefined,
      sequence: 0,
      from: 0,
    }
    // Rates follow from the counts.
    cells.skip(2)
    row.p50Ns = nanoseconds()
    row.p99Ns = nanoseconds()
    if (added > 0) row.maxNs = Math.round(1000 * (cells.amountIfAny() ?? 0)) || undefined

    const [histogram, loads] = hasLatencies ? [cells.text(), cells.text()] : ['', '']
    const machine = hasMachine ? machineInText(cells.text()) : undefined
    // The figures of the host follow from `machine`.
    if (hasMachine) cells.skip(HOST_COLUMNS.length)
    const latencies = latenciesInCells(histogram, (hasKinds && cells.text()) || loads)
    cells.skip(later)
    if (latencies === null || machine === null || !cells.isWhole) return null

    row.histogram = latencies.histogram
    row.loads = latencies.loads
    row.machine = machine
    return row
  }
}
