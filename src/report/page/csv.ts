/** Writes CSV as in RFC 4180, for files and for the pages. Pure. */

export type CsvValue = string | number | null

export function csvOf(rows: readonly (readonly CsvValue[])[]): string {
  return `${rows.map((row) => row.map(cellOf).join(',')).join('\r\n')}\r\n`
}

function cellOf(value: CsvValue): string {
  if (value === null) return ''
  if (typeof value === 'number') return String(value)

  // Spreadsheets calculate text that begins like this; the apostrophe keeps it text.
  const text = /^\s*[=+\-@]|^[\t\r]/.test(value) ? `'${value}` : value
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}
