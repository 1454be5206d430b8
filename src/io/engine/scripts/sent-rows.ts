/** The form in which a command sends a log to its hosts: only the rows, whatever format the log had. Both ends are the same release. Pure. */

import type { Leftover, ReplayRows } from './replay-rows.ts'

const MARK = '{"paceline":"rows"'
const LINES_AT_ONCE = 1000

/** The operation, the object, the bytes, the time, and the size of the object. */
type SentRow = [number, string, number | null, number, number | null]

/** Yields the text of these rows, in pieces. */
export function* textOfRows(rows: ReplayRows): Generator<string> {
  yield `${JSON.stringify({ paceline: 'rows', leftover: rows.leftover })}\n`

  const uris = [...rows.uris.keys()]
  for (let first = 0; first < rows.count; first += LINES_AT_ONCE) {
    let text = ''
    for (let at = first; at < Math.min(rows.count, first + LINES_AT_ONCE); at++) {
      const name = rows.names[at] ?? 0
      text += `${JSON.stringify([rows.ops[at], uris[name], rows.bytes[at], rows.starts[at], rows.sizes.get(name)])}\n`
    }
    yield text
  }
}

/** Tells whether a file with this first line comes from `textOfRows`. */
export const isSent = (first: string): boolean => first.startsWith(MARK)

/** Adds one line of that text to the rows. */
export function readSentLine(rows: ReplayRows, line: string): void {
  if (isSent(line)) {
    rows.leftover = (JSON.parse(line) as { leftover: Leftover }).leftover
    return
  }
  const [op, uri, bytes, start, size] = JSON.parse(line) as SentRow
  rows.add(op, uri, bytes ?? Number.NaN, start, size ?? undefined)
}
