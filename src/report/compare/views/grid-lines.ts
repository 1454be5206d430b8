/** Lays out the table of a comparison for a terminal. Columns that don't fit continue below, so none is left out. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { columnsOf, printable } from '../../../shared/width.ts'
import type { Cell, Row, ShownCell, ShownGrid, Table } from '../../shown.ts'
import { type TableOptions, tableLines, textLines } from '../../terminal-text.ts'

type GridRow = ShownGrid['rows'][number]

/** For output that goes to a file. */
const WIDTH_DEFAULT = 120
/** As in `tableLines`. */
const INDENT = '   '
const GAP = 2
/** A longer name of a group takes several lines. */
const HEAD_COLUMNS_MAX = 16

/** Returns the terminal lines of a comparison's table. Columns that don't fit the width continue below. */
export function gridLines(grid: ShownGrid, look: TableOptions): string[] {
  if (grid.rows.length === 0) return []

  const width = look.width && Number.isFinite(look.width) ? look.width : WIDTH_DEFAULT
  const fits = (table: Table): boolean => tableLines(table, {}).every((line) => columnsOf(line) <= width)

  if (grid.columns.length === 2) {
    const whole = pairTable(grid)
    if (fits(whole)) return tableLines(whole, { ...look, width: 0 })

    const titles = [...grid.columns, 'change', ...(grid.isUnjudged ? [] : ['interval', 'answer'])]
    const narrow = byStage(grid, titles, (row) => [pairCells(row)])
    if (fits(narrow.table)) return withHeadings(narrow, { ...look, width })
  }

  return bandsOf(grid, width).flatMap((band, nth) => {
    const stacked = byStage(
      grid,
      band.map((at) => grid.columns[at] ?? ''),
      ({ cells }) => stackedCells(band.flatMap((at) => cells[at] ?? [])),
    )
    return [...(nth > 0 ? [''] : []), ...withHeadings(stacked, { ...look, width })]
  })
}

function pairCells({ cells: [base, other] }: GridRow): Cell[] {
  const { value = '', change = '', interval = '', answer = '', tone } = other ?? {}
  return [
    { text: base?.value ?? '' },
    { text: value },
    { text: change, tone },
    { text: interval },
    { text: answer, tone },
  ]
}

/** One line for each figure. */
function pairTable({ columns, rows, isUnjudged }: ShownGrid): Table {
  return {
    title: '',
    columns: [
      ...['stage', isUnjudged ? 'machines' : 'op', 'figure'].map((title) => ({ title, isText: true })),
      ...[...columns, 'change'].map((title) => ({ title })),
      ...(isUnjudged ? [] : [{ title: '95 % interval' }, { title: 'answer', isText: true }]),
    ],
    rows: rows.map((row) => ({
      cells: [{ text: row.stage }, { text: row.op }, { text: row.figure }, ...pairCells(row)],
    })),
  }
}

/** The value, the change with its answer, and the interval. */
function linesOfCell({ value, change, interval, answer, tone }: ShownCell): Cell[] {
  return [{ text: value }, { text: `${change} ${answer}`.trim(), tone }, { text: interval }]
}

function stackedCells(cells: readonly ShownCell[]): Cell[][] {
  const lines = [0, 1, 2].map((line) => cells.flatMap((cell) => linesOfCell(cell)[line] ?? []))
  return lines.filter((line) => line.some(({ text }) => text !== ''))
}

function figureName({ figure }: GridRow): string {
  return ` ${figure === 'time to first byte' ? 'first byte' : figure}`
}

/** The indexes of the columns that stand side by side. */
function bandsOf({ columns, rows }: ShownGrid, width: number): number[][] {
  const widest = (texts: readonly string[]): number => texts.reduce((most, text) => Math.max(most, columnsOf(text)), 0)
  const room = width - INDENT.length - widest(rows.map(figureName))
  const widths = columns.map((name, at) => {
    const cells = rows.flatMap((row) => row.cells[at] ?? []).flatMap(linesOfCell)
    return GAP + widest([...headLines(name), ...cells.map(({ text }) => text)])
  })

  const bands: number[][] = []
  for (const at of columns.keys()) {
    const last = bands.at(-1)
    if (last !== undefined && sum([...last, at], (one) => widths[one] ?? 0) <= room) last.push(at)
    else bands.push([at])
  }
  return bands
}

/** Breaks a name after a space or a sign if it can. Names often differ only at their ends, so none is cut. */
function headLines(name: string): string[] {
  const pieces = printable(name)
    .split(/(?<=[ /,=:-])/)
    .flatMap((word) => (columnsOf(word) > HEAD_COLUMNS_MAX ? [...word] : word))
  const lines = ['']

  for (const piece of pieces) {
    if (columnsOf(lines.at(-1) + piece.trimEnd()) > HEAD_COLUMNS_MAX) lines.push(piece)
    else lines[lines.length - 1] += piece
  }
  return lines.map((line) => line.trim())
}

interface Headed {
  readonly table: Table
  /** By the index of the row that follows. */
  readonly headings: ReadonlyMap<number, string>
}

/** Stages and operations are headings, which leaves the width to the figures. */
function byStage(grid: ShownGrid, names: readonly string[], linesOf: (row: GridRow) => Cell[][]): Headed {
  const heads = names.map(headLines)
  const height = Math.max(...heads.map(({ length }) => length))
  const rows: Row[] = Array.from({ length: height }, (_, line) => ({
    cells: [{ text: '' }, ...heads.map((own) => ({ text: own.at(line - height) ?? '' }))],
  }))

  const headings = new Map<number, string>()
  for (const [heading, own] of Map.groupBy(grid.rows, ({ stage, op }) => (stage === op ? stage : `${stage}, ${op}`))) {
    headings.set(rows.length, heading)
    for (const row of own)
      rows.push(
        ...linesOf(row).map((cells, line) => ({ cells: [{ text: line === 0 ? figureName(row) : '' }, ...cells] })),
      )
  }

  const columns = [{ title: '', isText: true }, ...names.map(() => ({ title: '' }))]
  return { table: { title: '', columns, rows }, headings }
}

function withHeadings({ table, headings }: Headed, look: TableOptions): string[] {
  const [, ...lines] = tableLines(table, { ...look, width: 0 })

  return lines.flatMap((line, at) => {
    const text = headings.get(at)
    return text === undefined ? line : [...textLines({ text }, look, INDENT), line]
  })
}
