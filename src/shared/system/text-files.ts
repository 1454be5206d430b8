/** Text files as editors, shells and spreadsheets of all systems write them. */

import { createReadStream, readFileSync } from 'node:fs'

/**
 * Returns the decoder for a text file that starts with these bytes. A byte-order mark decides. Without one, a zero in the first character
 * means UTF-16, and anything else is UTF-8. `fatal`: decoding throws an error if a byte isn't text.
 */
export function decoderFor(start: Uint8Array, fatal = false): TextDecoder {
  const [first, second] = start
  const isLittle = (first === 0xff && second === 0xfe) || second === 0
  const isBig = (first === 0xfe && second === 0xff) || first === 0
  return new TextDecoder(isLittle ? 'utf-16le' : isBig ? 'utf-16be' : 'utf-8', { fatal })
}

/** Reads a text file in UTF-8 or UTF-16. Throws the errors of the file system. */
export function readTextSync(file: string): string {
  const bytes = readFileSync(file)
  return decoderFor(bytes).decode(bytes)
}

/**
 * Reads a stream into one buffer. Returns null as soon as there are more than `max` bytes, because the size of a pipe isn't known before
 * its end.
 */
export async function readWithin(chunks: AsyncIterable<Buffer>, max: number): Promise<Buffer | null> {
  const held: Buffer[] = []
  let size = 0
  for await (const chunk of chunks) {
    held.push(chunk)
    size += chunk.length
    if (size > max) return null
  }
  return Buffer.concat(held)
}

/**
 * Reads a small text file or pipe in UTF-8 or UTF-16, such as one with settings, keys or names. Rejects if it has more than 1 MiB, and with
 * the errors of the file system.
 */
export async function readText(file: string): Promise<string> {
  const bytes = await readWithin(createReadStream(file), 2 ** 20)
  if (bytes === null) throw new Error(`${file} is larger than 1 MiB, so it is probably the wrong file`)
  return decoderFor(bytes).decode(bytes)
}
