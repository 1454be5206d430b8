/** What commands print with --json: docs/reference/json.md. */

import { jsonParts } from '../../shared/json-parts.ts'
import { withHiddenEscaped } from '../../shared/width.ts'

const WRITE_CHARS_MIN = 1024 * 1024

/** Yields a document as JSON text in parts, with invisible characters escaped, and then a line end. */
export function* printableJson(document: object): Generator<string> {
  for (const part of jsonParts(document)) yield withHiddenEscaped(part)
  yield '\n'
}

/** Writes a document as JSON to standard output. */
export function printJson(document: object): void {
  let text = ''
  for (const part of printableJson(document)) {
    text += part
    if (text.length < WRITE_CHARS_MIN) continue

    // Texts that wait for a slow pipe would fill the heap, and Node would join them for one write.
    process.stdout.write(Buffer.from(text))
    text = ''
  }
  process.stdout.write(text)
}
