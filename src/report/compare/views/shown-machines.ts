/** The figures of the machines in a comparison, as a second table. Pure. */

import { formatChange, listed } from '../../../shared/format.ts'
import { ALL_COLUMNS, type MachineColumn } from '../../machines/columns.ts'
import { SERVER_NOTES } from '../../machines/shown.ts'
import type { ShownCell, ShownComparison } from '../../shown.ts'
import type { ComparedMachines, ComparedTable } from '../types.ts'

/** `drawn`: the indexes of the columns to show, the baseline first. Null if no run has read servers. */
export function shownComparedMachines(
  loads: readonly ComparedMachines[],
  { columns }: ComparedTable,
  drawn: readonly number[],
): ShownComparison['machines'] {
  if (loads.length === 0) return null

  const names = drawn.map((at) => columns[at]?.name ?? '')
  const rows = loads.flatMap(({ title, figures }) =>
    ALL_COLUMNS.flatMap((column) => {
      const values = figures[column.key]
      return values === undefined ? [] : { title, column, values }
    }),
  )

  const lacks = drawn.flatMap((at, nth) => {
    const lacking = loads.filter(({ missing }) => (missing[at] ?? []).length > 0)
    const servers = [...new Set(lacking.flatMap(({ missing }) => missing[at] ?? []))]
    const where = listed(lacking.map(({ stage }) => stage))
    return lacking.length === 0 ? [] : `${names[nth]} lacks readings of ${listed(servers)} in ${where}.`
  })

  return {
    title: 'What the machines did. Nothing is judged by it',
    grid: {
      isUnjudged: true,
      columns: names,
      rows: rows.map(({ title, column, values }) => ({
        stage: title,
        op: column.side,
        figure: column.title,
        cells: drawn.map((at) => cellOf(column, values[at] ?? null, at === 0 ? null : (values[0] ?? null))),
      })),
    },
    numbers: [
      ['stage', 'figure', ...columns.map(({ name }) => name)],
      ...rows.map(({ title, column, values }) => [title, column.key, ...values]),
    ],
    lacks,
    notes: ["A column with several runs has their median. The counters include other programs' work.", ...SERVER_NOTES],
  }
}

/** A change from a figure that is shown as 0 would be a large number without meaning. */
function cellOf({ format }: MachineColumn, value: number | null, base: number | null): ShownCell {
  const hasChange = value !== null && base !== null && /[1-9]/.test(format(base))
  return {
    value: value === null ? '-' : format(value),
    change: hasChange ? formatChange(value / base - 1) : '',
    interval: '',
    answer: '',
  }
}
