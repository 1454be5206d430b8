/** Text files as editors, shells and spreadsheets of all systems write them. */

import { createReadStream } from 'node:fs'

/**
 * Decodes a file that starts with these bytes. A byte-order mark decides. Without one, a zero in the first character means
 * UTF-16, and anything else is UTF-8. `fatal`: decoding throws an error if a byte isn't text.
 */
export function decoderFor(start: Uint8Array, fatal = false): TextDecoder {
  const [first, second] = start
  const isLittle = (first === 0xff && second === 0xfe) || second === 0
  const isBig = (first === 0xfe && second === 0xff) || first === 0
  return new TextDecoder(isLittle ? 'utf-16le' : isBig ? 'utf-16be' : 'utf-8', { fatal })
}

/** Files with settings, keys or names are far smaller. */
const TEXT_BYTES_MAX = 2 ** 20

/** Reads a small text file or a pipe. Rejects as soon as it is too large, and with the errors of the file system. */
export async function readText(file: string): Promise<string> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of createReadStream(file)) {
    chunks.push(chunk)
    size += chunk.length
    if (size > TEXT_BYTES_MAX) throw new Error(`${file} is larger than 1 MiB, so it is probably the wrong file`)
  }
  const bytes = Buffer.concat(chunks)
  return decoderFor(bytes).decode(bytes)
}
