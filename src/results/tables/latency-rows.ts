/** latency_over_time.tsv has a coarse histogram for each row of perf_log_all.tsv. Pure. */

import { trimmed } from '../../work/results/fine-histogram.ts'
import { BIN_BOUNDS_NS } from '../../work/results/latency-bins.ts'
import { binsOf, EMPTY_SAMPLE, type Row } from '../../work/results/rows.ts'
import { Cells } from './cells.ts'
import { microsecondsCell, type PerfRow } from './perf-log.ts'
import { cellText, tsvLine } from './tsv.ts'

export const LATENCY_ROWS = 'latency_over_time.tsv'

const BIN_NAMES = [
  ...BIN_BOUNDS_NS.map((ns) => `below_${ns / 1000}_us`),
  `from_${(BIN_BOUNDS_NS.at(-1) ?? 0) / 1000}_us`,
]

export const LATENCY_ROWS_HEAD = tsvLine([
  ...['sequence', 'stage', 'timestamp_epoch_ms', 'from_s', 'elapsed_s', 'is_warmup', 'max_us'],
  ...BIN_NAMES,
])

/** Formats one row of all agents as a line of latency_over_time.tsv. */
export function latencyRowLine(row: PerfRow): string {
  const { sequence, stage, at, from, second, warm, maxNs = 0 } = row
  const { first, counts } = binsOf(row) ?? { first: 0, counts: [0] }
  const all = `${'0\t'.repeat(first)}${counts.join('\t')}${'\t0'.repeat(BIN_NAMES.length - first - counts.length)}`
  const start = [
    sequence,
    cellText(stage),
    at,
    from.toFixed(3),
    second.toFixed(3),
    warm ? 1 : 0,
    microsecondsCell(maxNs / 1000),
  ]
  return `${start.join('\t')}\t${all}\n`
}

const cells = new Cells()

/** Parses a line of latency_over_time.tsv into a row that has only latencies. Null for a line that isn't a row. */
export function parseLatencyRow(line: string): (Row & { readonly sequence: number }) | null {
  cells.begin(line)
  const sequence = cells.amount()
  const [_stage, _at, from, second] = [cells.text(), cells.amount(), cells.amount(), cells.amount()]
  const [warm, maxNs] = [cells.amount() === 1, 1000 * cells.amount() || undefined]
  const bins = trimmed(BIN_NAMES.map(() => cells.amount()))
  return cells.isWhole ? { ...EMPTY_SAMPLE, sequence, from, second, warm, maxNs, bins } : null
}
