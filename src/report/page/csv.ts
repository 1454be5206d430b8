/** Writes CSV as in RFC 4180, for files and for the pages. Pure. */

import type { Table } from '../shown.ts'

export type CsvValue = string | number | null

export function csvOf(rows: readonly (readonly CsvValue[])[]): string {
  return `${rows.map((row) => row.map(cellOf).join(',')).join('\r\n')}\r\n`
}

/**
 * Returns the head and the rows of a table for a CSV file: plain numbers, with their unit in the name of the column. A column whose rows
 * have different units becomes a column for each unit.
 */
export function csvRowsOf({ columns, rows }: Pick<Table, 'columns' | 'rows'>): CsvValue[][] {
  const split = columns.flatMap(({ title, unit }, at) => {
    const units = new Set(rows.flatMap(({ cells }) => cells[at]?.unit ?? []))
    return (units.size > 0 ? [...units] : [unit]).map((own) => ({ title, at, unit: own }))
  })

  const body = rows.map(({ cells }) =>
    split.map(({ at, unit }) => {
      const cell = cells[at]
      if (cell === undefined || (cell.unit ?? unit) !== unit) return null
      return cell.value ?? (cell.text === '-' ? null : cell.text)
    }),
  )
  return [
    split.map(({ title, unit }) => (unit === undefined || unit === title ? title : `${title} (${unit})`)),
    ...body,
  ]
}

function cellOf(value: CsvValue): string {
  if (value === null) return ''
  if (typeof value === 'number') return String(value)

  // Spreadsheets calculate text that begins like this; the apostrophe keeps it text.
  const text = /^\s*[=+\-@]|^[\t\r]/.test(value) ? `'${value}` : value
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}
