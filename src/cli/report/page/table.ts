/** Tables that can be sorted by clicking on a column, and saved as CSV. */

import { formatCount } from '../../shared/format.ts'
import { type Child, fill, h, onUnfold } from './dom.ts'
import { csvButton } from './share.ts'

/**
 * `value` is used for sorting, and shown unless there is a `show`. CSV files have the value, with `unit` in the head of its
 * column, or `text`.
 */
export interface Column<R> {
  readonly title: string
  readonly value: (row: R) => string | number | null
  readonly show?: (row: R) => Child | Child[]
  readonly text?: (row: R) => string
  readonly unit?: string
  readonly hint?: string
  readonly left?: boolean
}

/** Texts with more characters than this are wrapped. */
const LONG = 30
/** Further rows are only in the CSV file, so that the page stays quick. */
const ROWS_MAX = 500
/** A table with more rows scrolls by itself. */
const ROWS_TALL = 40

/**
 * A sortable table that keeps its order when rows change. Columns of numbers are aligned to the right unless `left` is set.
 */
export function sortableTable<R>(
  caption: string,
  columns: readonly Column<R>[],
): { readonly element: HTMLElement; update(rows: readonly R[]): void } {
  let order: { at: number; down: boolean } | null = null
  let rows: readonly R[] = []
  const body = h('tbody')
  const more = h('p', { class: 'muted', hidden: true })
  const heads = columns.map((column, at) =>
    h(
      'th',
      { scope: 'col' },
      h('button', { type: 'button', title: column.hint ?? null, onclick: () => sortBy(at) }, column.title),
    ),
  )
  const render = () => {
    // A folded table is drawn when it is opened.
    if (element.closest('details:not([open])') !== null) return
    const numeric = columns.map((column) => column.left !== true && isNumeric(column, rows))
    for (const [at, head] of heads.entries()) {
      head.classList.toggle('number', numeric[at] === true)
      if (order?.at === at) head.setAttribute('aria-sort', order.down ? 'descending' : 'ascending')
      else head.removeAttribute('aria-sort')
    }
    const shown = sorted(rows, order, columns).slice(0, ROWS_MAX)
    fill(
      body,
      shown.map((row) => rowOf(row, columns, numeric)),
    )
    element.classList.toggle('tall', shown.length > ROWS_TALL)
    more.hidden = shown.length === rows.length
    more.textContent = `${formatCount(rows.length - shown.length)} more rows are in the CSV file.`
  }
  const sortBy = (at: number) => {
    // Numbers start with the highest.
    const first = isNumeric(columns[at], rows)
    order = order?.at === at ? { at, down: !order.down } : { at, down: first }
    render()
  }
  const csv = csvButton(caption, () => {
    const heads = columns.map(({ title, unit }) => (unit === undefined ? title : `${title} (${unit})`))
    const cells = sorted(rows, order, columns).map((row) => columns.map(({ text, value }) => text?.(row) ?? value(row)))
    return [heads, ...cells]
  })
  const table = h('table', {}, h('caption', {}, caption, csv), h('thead', {}, h('tr', {}, heads)), body)
  // Focusable, so that the keyboard can scroll wide tables.
  const element = h('div', { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': caption }, table, more)
  onUnfold(element, render)
  return {
    element,
    update(fresh) {
      rows = fresh
      render()
    },
  }
}

function isNumeric<R>(column: Column<R> | undefined, rows: readonly R[]): boolean {
  return rows.length > 0 && rows.every((row) => typeof (column?.value(row) ?? 0) === 'number')
}

function sorted<R>(
  rows: readonly R[],
  order: { at: number; down: boolean } | null,
  columns: readonly Column<R>[],
): readonly R[] {
  const column = columns[order?.at ?? -1]
  if (order === null || column === undefined) return rows
  return [...rows].sort((a, b) => compare(column.value(a), column.value(b)) * (order.down ? -1 : 1))
}

/** "agent-2" before "agent-10". */
export function compare(a: string | number | null, b: string | number | null): number {
  if (a === null || b === null) return Number(a !== null) - Number(b !== null)
  if (typeof a === 'number' && typeof b === 'number') return a - b
  return COLLATOR.compare(String(a), String(b))
}

const COLLATOR = new Intl.Collator('en', { numeric: true })

function rowOf<R>(row: R, columns: readonly Column<R>[], numeric: readonly boolean[]): HTMLElement {
  return h(
    'tr',
    {},
    columns.map((column, at) => {
      const value = column.value(row)
      const shown = column.show?.(row) ?? value ?? '–'
      const long = typeof shown === 'string' && shown.length > LONG
      return h('td', { class: numeric[at] === true ? 'number' : long ? 'long' : null }, ...[shown].flat())
    }),
  )
}
