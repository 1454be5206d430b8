/**
 * perf_log.tsv has one row per second and agent: the columns of sai3-bench first, then those for all operations. perf_log_all.tsv has the
 * same columns, with one row for all agents together. Pure.
 */

import type { GroupSample, PerfSample } from '../../work/results/measuring.ts'
import type { ToldSample } from '../../work/results/so-far.ts'
import type { AgentStage, StageRecord } from '../reports/plan-record.ts'
import { Cells } from './cells.ts'
import { totalSamples } from './perf-total.ts'
import { cellText, textOfCell, tsvLine } from './tsv.ts'

type Volume = Readonly<Record<'ops' | 'bytes' | 'opsPerSecond' | 'mibPerSecond', number>>

export type PerfGroup = Volume & Readonly<Record<'meanUs' | 'p50Us' | 'p90Us' | 'p99Us', number>>

/** Its own counts, rates and percentiles are those of all operations together. */
export interface PerfRow extends Volume {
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
export function* totalOf(agents: readonly AgentStage[], samplesOf = reportedSamples): Generator<TimedSample> {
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
    ...volumeOf(sample, seconds),
    p50Us: sample.p50Ns / 1000,
    p99Us: sample.p99Ns / 1000,
    maxUs: maxUsOf(sample),
  }
}

function maxUsOf({ maxNs, ops }: PerfSample): number | undefined {
  if (maxNs !== undefined) return maxNs / 1000
  return ops === 0 ? 0 : undefined
}

function volumeOf({ ops, bytes }: Pick<Volume, 'ops' | 'bytes'>, seconds: number): Volume {
  return { ops, bytes, opsPerSecond: ops / seconds, mibPerSecond: bytes / 2 ** 20 / seconds }
}

function groupOf(group: GroupSample, seconds: number): PerfGroup {
  const { meanNs, p50Ns, p90Ns, p99Ns } = group
  const times = { meanUs: meanNs / 1000, p50Us: p50Ns / 1000, p90Us: p90Ns / 1000, p99Us: p99Ns / 1000 }
  return { ...volumeOf(group, seconds), ...times }
}

const groupColumns = ['ops', 'bytes', 'iops', 'mbps', 'mean_us', 'p50_us', 'p90_us', 'p99_us']
const dataGroups = (['get', 'put'] as const).flatMap((name) => groupColumns.map((column) => `${name}_${column}`))
const metaColumns = ['meta_ops', 'meta_iops', 'meta_mean_us', 'meta_p50_us', 'meta_p90_us', 'meta_p99_us']

const columns = [
  ...['agent_id', 'timestamp_epoch_ms', 'elapsed_s', 'stage'],
  ...dataGroups,
  ...metaColumns,
  ...['cpu_user_pct', 'cpu_system_pct', 'cpu_iowait_pct', 'errors', 'is_warmup'],
  ...['ops', 'bytes', 'iops', 'mibps', 'p50_us', 'p99_us'],
]

export const PERF_LOG_HEAD = tsvLine([...columns, 'max_us'])
/** Up to format 9. */
export const PERF_LOG_HEAD_WITHOUT_MAX = tsvLine(columns)

/** Formats a row as a line of perf_log.tsv. A log may have millions of lines, so only their names go through the checks of `tsvLine`. */
export function perfLine(row: PerfRow): string {
  const { meta, cpu, maxUs } = row
  const start = `${cellText(row.agent)}\t${row.at}\t${row.second.toFixed(3)}\t${cellText(row.stage)}`
  const metaCells = `${meta.ops}\t${meta.opsPerSecond.toFixed(1)}\t${latencyCells(meta)}`
  const groups = `${groupCells(row.get)}\t${groupCells(row.put)}\t${metaCells}`
  const cpuCells = `${cpu.user.toFixed(1)}\t${cpu.system.toFixed(1)}\t${cpu.iowait.toFixed(1)}`
  const ofAll = `${volumeCells(row)}\t${microsecondsCell(row.p50Us)}\t${microsecondsCell(row.p99Us)}`
  const highest = maxUs === undefined ? '' : microsecondsCell(maxUs)
  return `${start}\t${groups}\t${cpuCells}\t${row.errors}\t${row.warm ? 1 : 0}\t${ofAll}\t${highest}\n`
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
 * `format`: that of the log's folder. `hasMax`: the log has the column `max_us`.
 */
export function perfRowReader(format: number, hasMax = true): (line: string) => PerfRow | null {
  // A name that is part of its line would keep the line in memory.
  const names = new Map<string, string>()
  const nameOf = (cell: string): string => {
    const known = names.get(cell)
    if (known !== undefined) return known
    const name = format === 1 ? cell : textOfCell(cell)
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
    const row: PerfRow = {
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
      maxUs: hasMax ? cells.amountIfAny() : undefined,
    }
    return cells.isWhole ? row : null
  }
}
