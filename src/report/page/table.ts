/** Draws tables. All can be saved as CSV, and those with details can be sorted by clicking on a column. */

import { plural } from '../../shared/format.ts'
import type { Cell, Column, Table, TonedText } from '../shown.ts'
import { csvRowsOf } from './csv.ts'
import { type Child, h } from './dom.ts'
import { csvButton } from './share.ts'
import { choice, firstOf } from './view.ts'

/** Texts with more characters than this are wrapped. */
const LONG = 30
/** Further rows are shown on request. A table of details with more rows scrolls by itself. */
const ROWS_SHOWN = 40
const DETAILS_SHOWN = 500

/** "agent-2" before "agent-10". */
export const compare = new Intl.Collator('en', { numeric: true }).compare

/** A column of details. Its cells are texts, or numbers from `cell`. */
export type Detail<R> = readonly [title: string, cell: (row: R) => Cell | string, more?: Pick<Column, 'unit' | 'hint'>]

/** Returns a table cell with a formatted number, which keeps the plain value for sorting and CSV. A missing value becomes "-". */
export function cell(value: number | null | undefined, format: (value: number) => string): Cell {
  return value === null || value === undefined ? { text: '-' } : { text: format(value), value }
}

/** Draws a sortable table with a row for each item of `all`, and a column for each of `details`. Nothing without rows. */
export function detailsTable<R>(title: string, all: readonly R[], details: readonly Detail<R>[]): Child {
  const made = all.map((row) => details.map(([, cellOf]) => cellOf(row)))
  const columns = details.map(([title, , more], at) => ({ title, ...more, isText: typeof made[0]?.[at] === 'string' }))
  const rows = made.map((cells) => ({ cells: cells.map((one) => (typeof one === 'string' ? { text: one } : one)) }))
  const [{ at, sign }, choose] = choice(`order of ${title}`, { at: -1, sign: 1 })
  const order = (a: Cell | undefined, b: Cell | undefined): number =>
    columns[at]?.isText ? compare(a?.text ?? '', b?.text ?? '') : (a?.value ?? -1) - (b?.value ?? -1)
  rows.sort((a, b) => sign * order(a.cells[at], b.cells[at]))
  const heads = columns.map(({ title, hint = null, isText }, own) => {
    // Numbers start with the highest.
    const onclick = () => choose({ at: own, sign: own === at ? -sign : isText ? 1 : -1 })
    const sorted = own === at && (sign < 0 ? 'descending' : 'ascending')
    const button = h('button', { type: 'button', title: hint, onclick }, title)
    return h('th', { scope: 'col', class: !isText && 'number', 'aria-sort': sorted }, button)
  })
  return drawn({ title, columns, rows }, heads, DETAILS_SHOWN, rows.length > ROWS_SHOWN ? 'sorted tall' : 'sorted')
}

/** Draws a finished table with its CSV button. It shows `most` rows, and the rest on request. Nothing without rows. */
export function resultsTable(table: Table, most = ROWS_SHOWN): Child {
  return drawn(table, plainHeads(table), most, 'results')
}

/** Draws all rows of a finished table. A click on one calls `onRow` with its index. Its first cell is a button with the tooltip `hint`. */
export function actionTable(table: Table, hint: string, onRow: (row: number) => void): Child {
  return drawn(table, plainHeads(table), table.rows.length, 'tall actions', { hint, onRow })
}

function plainHeads({ columns }: Table): Child[] {
  return columns.map(({ title, isText }) =>
    title === '' ? h('td') : h('th', { scope: 'col', class: !isText && 'number' }, title),
  )
}

function drawn(
  { title, columns, rows }: Table,
  heads: readonly Child[],
  most: number,
  kind: string,
  action?: { readonly hint: string; onRow(row: number): void },
): Child {
  if (rows.length === 0) return null
  const [shown, more] = firstOf(title, rows, most, plural(rows.length, 'row'))
  const body = shown.map(({ cells, isPart = false }, row) => {
    const all = cells.map((one, at) => {
      const align = columns[at]?.isText ? one.text.length > LONG && 'long' : 'number'
      // The click of the button reaches its row. The keyboard needs it.
      const content = action && at === 0 ? h('button', { type: 'button', title: action.hint }, toned(one)) : toned(one)
      return h('td', { class: align }, content)
    })
    return h('tr', { class: isPart && 'part', onclick: action ? () => action.onRow(row) : null }, all)
  })
  const csv = csvButton(title, () => csvRowsOf({ columns, rows }))
  const table = h('table', {}, h('caption', {}, title, csv), h('thead', {}, h('tr', {}, heads)), h('tbody', {}, body))
  // Focusable, so that the keyboard can scroll wide tables.
  return h('div', { class: `scroll ${kind}`, tabindex: 0, role: 'region', 'aria-label': title }, table, more)
}

/** Returns a line's text, emphasized in the colour of its tone (good, warning or bad) if it has one. */
export function toned({ text, tone }: TonedText): Child {
  return tone === undefined ? text : h('strong', { class: tone }, text)
}
