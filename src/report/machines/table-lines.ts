/** Lays out a table of the machines for a terminal. Columns that don't fit continue below, so none is left out or cut. Pure. */

import { columnsOf } from '../../shared/width.ts'
import type { Table } from '../shown.ts'
import { COLUMNS } from './columns.ts'
import { SIDE_WORDS } from './shown.ts'

/** Returns the lines of a table for this width. 0: any width. */
type LayOut = (table: Table, width: number) => string[]

/** For output that goes to a file. */
const WIDTH_DEFAULT = 100
/** A new block may begin at these columns. */
const BREAKS: readonly (readonly string[])[] = [
  [COLUMNS.slowestDisk.title],
  [COLUMNS.readsPerByte.title, COLUMNS.writesPerByte.title, COLUMNS.cpuPerOp.title],
]

/** Each block repeats the columns that name the row. `width`: 0 or infinite if there is no terminal. */
export function machineTableLines(table: Table, layOut: LayOut, width = 0): string[] {
  if (table.rows.length === 0) return []

  const all = [...table.columns.keys()]
  const labels = all.filter((at) => at === 0 || table.columns[at]?.title === 'depth')
  const room = width > 0 && Number.isFinite(width) ? width : WIDTH_DEFAULT
  const fits = (block: readonly number[]): boolean =>
    layOut(partOf(table, block), 0).every((line) => columnsOf(line) <= room)
  const groups = Map.groupBy(all, (at) => BREAKS.findIndex((titles) => titles.includes(table.columns[at]?.title ?? '')))

  const blocks: number[][] = []
  for (const group of groups.values()) {
    const last = blocks.at(-1)
    if (last !== undefined && fits([...last, ...group])) last.push(...group)
    else blocks.push(last === undefined ? group : [...labels, ...group])
  }

  return blocks.flatMap((block, nth) => {
    const lines = layOut(partOf(table, block), room)
    return [nth === 0 ? sidesLine(table, lines[0] ?? '') : '', ...lines]
  })
}

function partOf({ title, columns, rows }: Table, block: readonly number[]): Table {
  return {
    title,
    columns: block
      .flatMap((at) => columns[at] ?? [])
      .map((column) => ({ ...column, title: withoutSide(column.title) })),
    rows: rows.map(({ cells }) => ({ cells: block.flatMap((at) => cells[at] ?? []) })),
  }
}

function withoutSide(title: string): string {
  return title.replace(/^(client|server) /, '')
}

/** Returns the line above the titles, which has each side's name above its first column. */
function sidesLine({ columns }: Table, head: string): string {
  let line = ''
  let from = 0
  for (const [side, word] of Object.entries(SIDE_WORDS)) {
    const first = columns.find(({ title }) => title.startsWith(`${word} `))
    const at = first === undefined ? -1 : head.indexOf(withoutSide(first.title), from)
    if (at < 0) continue

    line = line.padEnd(at) + side
    from = at + 1
  }
  return line
}
