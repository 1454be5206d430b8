/**
 * A sample as a row of short texts, for reports, editions and files. New cells come last, and need no new format: a reader ignores those
 * that it doesn't know, and takes missing ones for empty. Pure.
 */

import { deflateSync } from 'node:zlib'
import { PERF_CHARS_ALL_MAX, PERF_CHARS_MAX, PERF_SAMPLES_MAX } from '../limits.ts'
import { machineInText, machineText } from '../machines/sample-text.ts'
import { latenciesInCells, latencyCellsOf } from './load-samples.ts'
import { isPerfSample, joinSamplePairs } from './measuring.ts'
import type { GroupSample, PerfSample, Row } from './rows.ts'

const GROUP_CELLS = ['ops', 'bytes', 'mean_ns', 'p50_ns', 'p90_ns', 'p99_ns']

const FORMAT_10_CELLS = [
  ...['second', 'is_warmup', 'errors', 'cpu_user', 'cpu_system', 'cpu_iowait', 'max_ns', 'first_bin', 'bin_counts'],
  ...['ops', 'bytes', 'p50_ns', 'p99_ns'],
  ...['get', 'put', 'meta'].flatMap((group) => GROUP_CELLS.map((cell) => `${group}_${cell}`)),
]

/** With a histogram, `first_bin` and `bin_counts` are empty, because it gives them. */
const SAMPLE_CELLS = [...FORMAT_10_CELLS, 'histogram', 'loads', 'machine']
const HISTOGRAM_CELL = SAMPLE_CELLS.indexOf('histogram')
const MACHINE_CELL = SAMPLE_CELLS.indexOf('machine')

function cellsOf(sample: PerfSample): (number | string)[] {
  const { second, warm, errors, cpu, maxNs = '', bins } = sample
  const groupCells = (one: GroupSample): number[] => [one.ops, one.bytes, one.meanNs, one.p50Ns, one.p90Ns, one.p99Ns]
  return [
    ...[second, warm ? 1 : 0, errors],
    ...(cpu === null ? ['', '', ''] : [cpu.user, cpu.system, cpu.iowait]),
    ...[maxNs, bins?.first ?? '', bins?.counts.join(' ') ?? ''],
    ...[sample.ops, sample.bytes, sample.p50Ns, sample.p99Ns],
    ...[sample.get, sample.put, sample.meta].flatMap(groupCells),
    ...latencyCellsOf(sample),
    machineText(sample.machine),
  ]
}

/** The sample whose cells `cellAt` gives. Null if they aren't one. */
function sampleInCells(cellAt: (position: number) => string | undefined): PerfSample | null {
  const number = (position: number): number => {
    const cell = cellAt(position)
    // Most stages have one kind of operation, so most cells are 0.
    return cell === '0' ? 0 : Number(cell || Number.NaN)
  }
  const group = (first: number): GroupSample => ({
    ops: number(first),
    bytes: number(first + 1),
    meanNs: number(first + 2),
    p50Ns: number(first + 3),
    p90Ns: number(first + 4),
    p99Ns: number(first + 5),
  })
  const counts = cellAt(8)
  const sample = {
    second: number(0),
    warm: cellAt(1) === '1',
    errors: number(2),
    cpu: cellAt(3) === '' ? null : { user: number(3), system: number(4), iowait: number(5) },
    ops: number(9),
    bytes: number(10),
    p50Ns: number(11),
    p99Ns: number(12),
    get: group(13),
    put: group(19),
    meta: group(25),
    ...(counts && { maxNs: number(6), bins: { first: number(7), counts: counts.split(' ').map(Number) } }),
  }
  const latencies = latenciesInCells(cellAt(HISTOGRAM_CELL) ?? '', cellAt(HISTOGRAM_CELL + 1) ?? '')
  const machine = machineInText(cellAt(MACHINE_CELL) ?? '')
  if (latencies === null || machine === null || !isPerfSample(sample)) return null
  if (machine !== undefined) Object.assign(sample, { machine })

  const { histogram, loads } = latencies
  if (histogram !== undefined) {
    const maxNs = number(6)
    if (!(maxNs >= 0 && Number.isFinite(maxNs))) return null
    Object.assign(sample, { maxNs, histogram })
  }
  return loads === undefined ? sample : Object.assign(sample, { loads })
}

/** The names of the cells of `sampleLine`. */
export const SAMPLE_LINE_CELLS: readonly string[] = ['from', ...SAMPLE_CELLS]

/** Formats a sample as one line with the cells of SAMPLE_LINE_CELLS. It is about a third as long as the sample's JSON. */
export function sampleLine(row: Row, separator: ',' | '\t'): string {
  return [row.from, ...cellsOf(row)].join(separator)
}

/** Parses a line of `sampleLine`. Null if it is incomplete or damaged. */
export function sampleInLine(line: string, separator: ',' | '\t'): Row | null {
  const cells = line.split(separator)
  const from = Number(cells[0])
  const sample = cells.length > FORMAT_10_CELLS.length ? sampleInCells((position) => cells[position + 1]) : null
  return sample !== null && Number.isFinite(from) && from >= 0 ? Object.assign(sample, { from }) : null
}

/**
 * Encodes samples column by column, with one comma-separated text for each field. Similar numbers are then neighbours, and compress to two
 * thirds of the size of whole samples.
 */
export function columnsOf(samples: readonly PerfSample[]): string[] {
  const rows = samples.map(cellsOf)
  return SAMPLE_CELLS.map((_, position) => rows.map((row) => row[position]).join(','))
}

/** Decodes the samples from the texts of `columnsOf`, and throws if they are damaged. */
export function samplesInColumns(texts: readonly string[]): PerfSample[] {
  const columns = texts.map((text) => text.split(',', PERF_SAMPLES_MAX + 1))
  const [seconds = []] = columns
  if (seconds.length > PERF_SAMPLES_MAX) throw new Error(`perf: it has more than ${PERF_SAMPLES_MAX} samples`)

  return seconds.map((_, row) => {
    const sample = sampleInCells((position) => columns[position]?.[row])
    if (sample === null) throw new Error(`perf: row ${row + 1} is not a sample`)
    return sample
  })
}

/**
 * Returns an agent's samples for its report, joined in pairs until they fit into its share of a decision. So wider histograms and more loads
 * mean longer rows. The warm-up and the measured time keep at least one sample each.
 */
export function samplesThatFit(samples: readonly PerfSample[], agents: number): readonly PerfSample[] {
  const charsMax = Math.min(PERF_CHARS_MAX, PERF_CHARS_ALL_MAX / agents)
  let fitting = samples
  while (!fitsInto(charsMax, fitting)) {
    const fewer = joinSamplePairs(fitting)
    if (fewer.length === fitting.length) break
    fitting = fewer
  }
  return fitting
}

/** A report is compressed, and then grows by a third as base64. */
function fitsInto(charsMax: number, samples: readonly PerfSample[]): boolean {
  const text = JSON.stringify(columnsOf(samples))
  const bytesMax = 0.75 * charsMax
  return text.length <= bytesMax || deflateSync(text).length <= bytesMax
}
