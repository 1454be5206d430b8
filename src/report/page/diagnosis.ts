/** The causes that a diagnosis found, and its hosts by endpoints as bars: a slow host is a row, a slow endpoint a column. */

import type { Overview, Table } from '../shown.ts'
import { pictureButton } from './charts/picture.ts'
import { type Child, h, list, muted, percent, section } from './dom.ts'

const LEGEND = 'Below an endpoint, all hosts worked through it at once. Alone and together, they used all endpoints.'
/** The host, alone, and together. */
const COLUMNS_WITHOUT_ENDPOINTS = 3

/**
 * Draws what a diagnosis found: its causes, and for each load the rates of hosts by endpoints as bars. Null if the run isn't a diagnosis.
 */
export function diagnosisSection({ diagnosis }: Overview): Child {
  if (diagnosis === undefined) return null
  const causes = diagnosis.causes.map(({ cause, loads, text, tone }) =>
    h('p', { class: tone ?? null }, h('b', {}, cause), ' ', h('small', {}, loads), h('br'), text),
  )
  return section(
    'diagnosis',
    'Whose fault is it?',
    list('causes', causes),
    diagnosis.tables.map(picture),
    diagnosis.tables.some(({ columns }) => columns.length > COLUMNS_WITHOUT_ENDPOINTS) && muted(LEGEND),
  )
}

function picture({ title, columns, rows }: Table): HTMLElement {
  const highest = Math.max(1e-9, ...rows.slice(0, -1).flatMap(({ cells }) => cells.map(({ value = 0 }) => value)))
  const body = rows.map(({ cells }) => {
    const drawn = cells.map(({ text, value, tone = null }, at) => {
      const style = { '--share': percent((value ?? 0) / highest) }
      return at === 0 ? h('th', { scope: 'row', class: tone }, text) : h('td', { class: tone, style }, text)
    })
    return h('tr', {}, drawn)
  })
  const head = h(
    'tr',
    {},
    columns.map((column) => h('th', { scope: 'col' }, column.title)),
  )
  const table = h('table', {}, h('thead', {}, head), h('tbody', {}, body))
  const matrix = h('div', { class: 'scroll matrix', tabindex: 0, role: 'region', 'aria-label': title }, table)
  return h('div', { class: 'pictured' }, matrix, pictureButton(title))
}
