/** The figures of windows as text for a terminal, and as CSV. Pure. */

import { isLarge } from '../../criteria/mod.ts'
import { areTooFew } from '../../shared/few-operations.ts'
import { formatCount, formatMicroseconds, formatRate, formatThroughput, plural } from '../../shared/format.ts'
import { RANKS } from '../../work/results/rate-range.ts'
import type { Line } from '../../work/results/row-lines.ts'
import { machineCsvColumns } from '../machines/columns.ts'
import { briefColumns, cellOf, headOf } from '../machines/shown.ts'
import { machineTableLines } from '../machines/table-lines.ts'
import { type CsvValue, csvOf } from '../page/csv.ts'
import type { Table } from '../shown.ts'
import { joinBlocks, type TableOptions, tableLines, textLines } from '../terminal-text.ts'
import { RANGE_COLUMNS } from '../timeline/rate-ranges.ts'
import { lengthText } from './notes.ts'
import { spanText } from './run-times.ts'
import type { ComparedFigures, LoadInWindow, Window, WindowFigures, WindowPart, Windows } from './types.ts'

const INDENT = '   '
const UNKNOWN = '-'

/** Returns a block for each window, with a table for each iteration in it. */
export function windowsInTerminal({ windows }: Windows, look: TableOptions): string {
  return joinBlocks(windows.map((window) => linesOfWindow(window, look)))
}

function linesOfWindow(window: Window, look: TableOptions): string[] {
  const noteLines = (notes: readonly string[]): string[] => notes.flatMap((text) => textLines({ text }, look, INDENT))

  return [
    ...textLines({ text: `window ${window.text}` }, look),
    ...noteLines(window.notes),
    ...window.parts.flatMap((part) => [
      ...textLines({ text: titleOf(part) }, look),
      ...tableLines(tableOf(part, TITLES, cellsOf), look),
      ...rangeLinesOf(part, look),
      ...machineLinesOf(part, look),
      ...noteLines(part.notes),
    ]),
  ]
}

function titleOf(part: WindowPart): string {
  const { stage, isWarmup, agents, from, until } = part
  const name = isWarmup ? `${stage} (warm-up)` : stage
  return `${name} | ${spanText(part)} | ${lengthText(until - from)}, ${plural(agents.length, 'agent')}`
}

/** Returns each load followed by its reads and writes. */
function linesIn({ loads, kinds }: WindowPart): (LoadInWindow & Partial<Line>)[] {
  if (loads.length === 0) return [...kinds]
  return loads.flatMap((load) => [load, ...kinds.filter((kind) => kind.load === load.name)])
}

function tableOf(part: WindowPart, titles: readonly string[], textsOf: (figures: WindowFigures) => string[]): Table {
  const rowOf = (name: string, figures: WindowFigures | null): Table['rows'][number] => ({
    cells: [name, ...(figures === null ? titles.map(() => UNKNOWN) : textsOf(figures))].map((text) => ({ text })),
  })
  const rowsOf = (start: string, { window, whole }: ComparedFigures): Table['rows'] => [
    rowOf(`${start}window`, window),
    rowOf(`${start}whole stage`, whole),
  ]

  return {
    title: '',
    columns: [{ title: '', isText: true }, ...titles.map((title) => ({ title }))],
    rows: [...rowsOf('', part), ...linesIn(part).flatMap((line) => rowsOf(`${line.name}: `, line))],
  }
}

/** None if the window has fewer than two rows. */
function rangeLinesOf(part: WindowPart, look: TableOptions): string[] {
  if (part.window?.range == null) return []

  const { rowSeconds } = part.window.range
  const titles = RANKS.map((rank) => `${rank} ${rowSeconds > 1 ? lengthText(1000 * rowSeconds) : 'second'}`)
  const textsOf = ({ ops, bytes, range }: WindowFigures): string[] =>
    RANKS.map((rank) => {
      if (range === null) return UNKNOWN
      if (isLarge([{ ops: [{ op: 'get', count: ops, bytes }] }])) return formatThroughput(range.mibPerSecond[rank])
      return `${formatRate(range.opsPerSecond[rank])} ops/s`
    })
  return tableLines(tableOf(part, titles, textsOf), look)
}

/** None in a run without `--servers`. */
function machineLinesOf({ machines }: WindowPart, look: TableOptions): string[] {
  if (machines === undefined) return []

  const rows = Object.entries({ window: machines.window, 'whole stage': machines.whole })
  const columns = briefColumns([machines.window, machines.whole])
  const table = {
    title: '',
    columns: [{ title: '', isText: true }, ...columns.map(headOf)],
    rows: rows.map(([text, figures]) => ({ cells: [{ text }, ...columns.map((column) => cellOf(column, figures))] })),
  }
  return machineTableLines(table, (block, width) => tableLines(block, { ...look, width }), look.width)
}

const TITLES = ['ops/s', 'throughput', 'errors', 'mean', 'p50', 'p99', 'max']

function cellsOf(figures: WindowFigures): string[] {
  const latency = (us: number | null, atMostUs?: number): string => {
    if (us !== null) return formatMicroseconds(us)
    return atMostUs === undefined ? UNKNOWN : `≤ ${formatMicroseconds(atMostUs)}`
  }
  // An operation that failed may have a latency too.
  const percentile = (name: 'p50' | 'p99'): string =>
    figures.maxUs !== null && areTooFew(name, [{ count: figures.ops + figures.errors }])
      ? '-'
      : latency(figures[`${name}Us`], figures[`${name}AtMostUs`])

  return [
    formatRate(figures.opsPerSecond),
    formatThroughput(figures.mibPerSecond),
    formatCount(figures.errors),
    latency(figures.meanUs),
    percentile('p50'),
    percentile('p99'),
    latency(figures.maxUs),
  ]
}

const FIGURE_COLUMNS: Readonly<Record<string, (figures: WindowFigures) => number | null | undefined>> = {
  seconds: ({ seconds }) => seconds,
  ops: ({ ops }) => ops,
  bytes: ({ bytes }) => bytes,
  errors: ({ errors }) => errors,
  ops_per_second: ({ opsPerSecond }) => opsPerSecond,
  bytes_per_second: ({ mibPerSecond }) => mibPerSecond * 2 ** 20,
  mean_us: ({ meanUs }) => meanUs,
  p50_us: ({ p50Us }) => p50Us,
  p99_us: ({ p99Us }) => p99Us,
  max_us: ({ maxUs }) => maxUs,
}
const LIMIT_COLUMNS: typeof FIGURE_COLUMNS = {
  p50_at_most_us: ({ p50AtMostUs }) => p50AtMostUs,
  p99_at_most_us: ({ p99AtMostUs }) => p99AtMostUs,
}

/** Returns CSV text with a row for each window, iteration, load, and kind of operation in a mix. The row of all loads together has no `load`. Unknown cells are empty. */
export function windowsInCsv({ run, windows }: Windows): string {
  const all = windows.flatMap(({ parts }) => parts.flatMap(({ machines }) => [machines?.window, machines?.whole]))
  const ofMachines = machineCsvColumns(all)
  const titles = [
    ...['run', 'window', 'sequence', 'stage', 'is_warmup', 'load', 'from', 'until', 'agents'],
    ...Object.keys({ ...FIGURE_COLUMNS, ...LIMIT_COLUMNS }),
    ...Object.keys(FIGURE_COLUMNS).map((title) => `stage_${title}`),
    'notes',
    ...['', 'stage_'].flatMap((start) => ofMachines.map(([title]) => start + title)),
    'kind',
    ...['', 'stage_'].flatMap((start) => RANGE_COLUMNS.map(([title]) => start + title)),
  ]
  const numbersOf = (columns: typeof FIGURE_COLUMNS, figures: WindowFigures | null): CsvValue[] =>
    Object.values(columns).map((valueIn) => {
      const value = figures === null ? null : valueIn(figures)
      return value == null ? null : Number(value.toFixed(6))
    })

  const rows = windows.flatMap(({ text, parts, notes }) =>
    parts.flatMap((part) =>
      [{ ...part, name: null, kind: null }, ...linesIn(part)].map(({ name, kind, window, whole }) => [
        ...[run, text, part.sequence, part.stage, Number(part.isWarmup), name],
        ...[new Date(part.from).toISOString(), new Date(part.until).toISOString(), part.agents.length],
        ...numbersOf({ ...FIGURE_COLUMNS, ...LIMIT_COLUMNS }, window),
        ...numbersOf(FIGURE_COLUMNS, whole),
        [...notes, ...part.notes].join(' '),
        ...[part.machines?.window, part.machines?.whole].flatMap((figures) =>
          ofMachines.map(([, valueIn]) => valueIn(name === null ? figures : null)),
        ),
        kind ?? null,
        ...[window, whole].flatMap((figures) => RANGE_COLUMNS.map(([, valueIn]) => valueIn(figures?.range ?? null))),
      ]),
    ),
  )
  return csvOf([titles, ...rows])
}
