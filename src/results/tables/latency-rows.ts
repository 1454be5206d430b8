/** latency_over_time.tsv has a coarse histogram for each row of perf_log_all.tsv. It is what the heat map shows. Pure. */

import { addHistograms, trimmed } from '../../work/results/fine-histogram.ts'
import { BIN_BOUNDS_NS, type Bins } from '../../work/results/latency-bins.ts'
import { Cells } from './cells.ts'
import { microsecondsCell, type TimedSample } from './perf-log.ts'
import { cellText, tsvLine } from './tsv.ts'

export const LATENCY_ROWS = 'latency_over_time.tsv'

/** The latencies of all agents in one interval. */
export interface LatencyRow {
  readonly sequence: number
  /** Its start and its end, in seconds after the first agent has started the stage. */
  readonly from: number
  readonly second: number
  /** 0 without latencies. */
  readonly maxUs: number
  readonly bins: Bins | undefined
}

const BIN_NAMES = [
  ...BIN_BOUNDS_NS.map((ns) => `below_${ns / 1000}_us`),
  `from_${(BIN_BOUNDS_NS.at(-1) ?? 0) / 1000}_us`,
]

export const LATENCY_ROWS_HEAD = tsvLine([
  ...['sequence', 'stage', 'timestamp_epoch_ms', 'from_s', 'elapsed_s', 'is_warmup', 'max_us'],
  ...BIN_NAMES,
])

/** Returns the row of the latency heat map for one sample of all agents in the iteration `sequence`. */
export function latencyRowOf(sequence: number, { from, sample: { second, maxNs = 0, bins } }: TimedSample): LatencyRow {
  return { sequence, from, second, maxUs: maxNs / 1000, bins }
}

/** Formats one sample of all agents as a line of latency_over_time.tsv. */
export function latencyRowLine(sequence: number, stage: string, { at, from, sample }: TimedSample): string {
  const { second, warm, maxNs = 0, bins } = sample
  const { first, counts } = bins ?? { first: 0, counts: [0] }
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

/** Parses a line of latency_over_time.tsv. Null for a line that isn't a row. */
export function parseLatencyRow(line: string): LatencyRow | null {
  cells.begin(line)
  const sequence = cells.amount()
  const [_stage, _at, from, second] = [cells.text(), cells.amount(), cells.amount(), cells.amount()]
  const [_warm, maxUs] = [cells.amount(), cells.amount()]
  const bins = trimmed(BIN_NAMES.map(() => cells.amount()))
  return cells.isWhole ? { sequence, from, second, maxUs, bins } : null
}

/**
 * Appends a row to the `rows` of a heat map, or merges it into the last one if that is of the same iteration and shorter than `seconds`.
 */
export function addLatencyRow(rows: LatencyRow[], row: LatencyRow, seconds: number): void {
  const last = rows.at(-1)
  if (last?.sequence !== row.sequence || last.second - last.from >= seconds) {
    rows.push(row)
    return
  }

  const second = Math.max(last.second, row.second)
  rows[rows.length - 1] = {
    ...last,
    second,
    maxUs: Math.max(last.maxUs, row.maxUs),
    bins: addHistograms(last.bins, row.bins),
  }
}

/** A page has room for about this many columns. */
const COLUMNS_MAX = 900

/**
 * Returns how many seconds a column of the latency heat map must cover, so that all these stages fit on one page. It is the `seconds` for
 * `addLatencyRow`.
 */
export function columnSeconds(stages: readonly { readonly seconds: number }[]): number {
  return stages.reduce((sum, { seconds }) => sum + seconds, 0) / COLUMNS_MAX
}
