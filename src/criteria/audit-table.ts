/** The table of an audit's examples. Pure. */

import type { Finding } from './audit-phrases.ts'
import type { Column, Row, Table } from './findings.ts'

type Example = Finding & { readonly kind: string }

/** Returns a table of the objects that an audit found wrong or left unchecked, with all that a vendor needs to look for them in logs. */
export function examplesTable(examples: readonly Example[]): Table {
  const rows = examples.map(({ kind, object, offset, expected, detail, writer, acknowledgedAt, isTimeExact }): Row => {
    const texts = [object, `${offset}`, `${expected}`, detail, writer, `${isTimeExact ? '' : 'by '}${acknowledgedAt}`]
    const tone = kind === 'stale' || kind === 'unchecked' ? 'warning' : 'bad'
    return { cells: [{ text: kind, tone }, ...texts.map((text) => ({ text }))] }
  })
  const textColumn = (title: string): Column => ({ title, isText: true })
  const columns = [
    ...['finding', 'object'].map(textColumn),
    { title: 'offset' },
    { title: 'expected version' },
    ...['found', 'writer', 'acknowledged'].map(textColumn),
  ]
  return { title: 'Examples from the audit', columns, rows, isExact: true }
}
