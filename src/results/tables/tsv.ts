/** Tables with the columns of sai3-bench, for its users' tools. Pure. */

import { OPERATIONS, WORKLOAD_OPS } from '../../work/operations.ts'
import type { OpStats } from '../../work/results/result-schema.ts'
import { mergeIgnoringBucket, summaryOfOp, withoutJobs } from '../figures/by-op.ts'

const resultColumns = [
  'operation',
  'size_bucket',
  'bucket_idx',
  'mean_us',
  'p50_us',
  'p90_us',
  'p95_us',
  'p99_us',
  'max_us',
  'avg_bytes',
  'ops_per_sec',
  'throughput_mibps',
  'count',
]

/** sai3-bench gives its aggregate rows these numbers, which sort them after the buckets. */
const aggregates: readonly { operation: string; index: number; ops: readonly string[] }[] = [
  { operation: 'META', index: 97, ops: WORKLOAD_OPS.filter((op) => OPERATIONS[op].group === 'meta') },
  { operation: 'GET', index: 98, ops: ['get'] },
  { operation: 'PUT', index: 99, ops: ['put'] },
]

/**
 * Returns the text of a *_results.tsv file: a row for each operation and size bucket, then the aggregates. `seconds`: the measured time.
 */
export function resultsTsv(stats: readonly OpStats[], seconds: number): string {
  const rows = withoutJobs(stats).map((one) => row(one.op.toUpperCase(), one.bucket, one.bucketIndex, one, seconds))
  for (const { operation, index, ops } of aggregates) {
    const all = stats.filter((one) => ops.includes(one.op))
    const merged = mergeIgnoringBucket(all)
    if (merged !== undefined) rows.push(row(operation, 'ALL', index, merged, seconds))
  }
  return tsvTable(resultColumns, rows)
}

function row(operation: string, bucket: string, index: number, stats: OpStats, seconds: number): Cell[] {
  const figures = summaryOfOp(stats, seconds)
  const micros = [figures.meanUs, figures.p50Us, figures.p90Us, figures.p95Us, figures.p99Us, figures.maxUs]
  const averageBytes = stats.count === 0 ? 0 : stats.bytes / stats.count
  return [
    operation,
    bucket,
    index,
    ...micros.map((value) => value.toFixed(2)),
    averageBytes.toFixed(0),
    figures.opsPerSecond.toFixed(2),
    figures.mibPerSecond.toFixed(2),
    stats.count,
  ]
}

type Cell = string | number

export function tsvTable(columns: readonly string[], rows: readonly (readonly Cell[])[]): string {
  return [columns, ...rows].map(tsvLine).join('')
}

export function tsvLine(cells: readonly Cell[]): string {
  return `${cells.map(cellText).join('\t')}\n`
}

/** Characters at which one reader or another ends a cell or a line. */
const breaks = /[\p{Cc}\u2028\u2029]+/gu
/** Spreadsheets calculate text that begins like this; one apostrophe more keeps it text. */
const formula = /^'*[=+\-@＝＋－＠]/
const plainNumber = /^-?\d+(\.\d+)?$/

/** Most cells are plain and need no further checks. */
const harmless = /^[\w.][\w .]*$/

/** Formats a cell for CSV readers and spreadsheets. Line breaks, tabs and control characters become a space. */
export function cellText(value: Cell): string {
  if (typeof value === 'number' || harmless.test(value)) return String(value)
  const text = value.replace(breaks, ' ')
  const guarded = formula.test(text) && !plainNumber.test(text) ? `'${text}` : text
  return guarded.includes('"') ? `"${guarded.replaceAll('"', '""')}"` : guarded
}

const quoted = /^"((?:[^"]|"")*)"$/

/** The original text of a cell written by `tsvTable`. */
export function textOfCell(cell: string): string {
  const guarded = quoted.exec(cell)?.[1]?.replaceAll('""', '"') ?? cell
  return guarded.startsWith("'") && formula.test(guarded) ? guarded.slice(1) : guarded
}
