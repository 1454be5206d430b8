/**
 * The CRC32 of contents, many times faster than from the data. All pages are one page XORed with a key of 16 bytes. A CRC without
 * its inversions is linear: that of a page is the one of the common page, XORed with what each byte of the key and of the variant
 * adds to it.
 */

import { crc32 } from 'node:zlib'
import { flipsOf, LINE_BYTES } from '../../work/contents/variants.ts'
import { PAGE_BYTES } from '../../work/limits.ts'

const KEY_BYTES = 16
const ZEROS = new Uint8Array(PAGE_BYTES)

/** Computes the CRC32 of generated pages from their keys with tables, many times faster than from their data. */
export class PageCrc {
  readonly #page: number
  /** What each byte of a key adds, by its position and value. */
  readonly #keys: Int32Array
  readonly #variants: Int32Array
  /** What each byte of the CRC so far becomes after a page, by its position and value. */
  readonly #shifts = tableOf(4, (position, bit) => ~crc32(ZEROS, ~(bit << (8 * position)) >>> 0))

  /** `page`: the common page. Keys only change its first `filled` bytes, and the rest is empty. */
  constructor(page: Uint8Array, filled: number) {
    const data = new Uint8Array(PAGE_BYTES)
    data.set(page.subarray(0, filled))
    this.#page = crc32(data) ^ crc32(ZEROS)
    this.#keys = tableOf(KEY_BYTES, (position, bit) => {
      data.fill(0)
      for (let i = position; i < filled; i += KEY_BYTES) data[i] = bit
      return crc32(data) ^ crc32(ZEROS)
    })
    this.#variants = tableOf(4, (position, bit) => {
      const words = new Uint32Array(data.buffer).fill(0)
      for (let i = 0; i < filled / 4; i++) words[i] = flipsOf(bit << (8 * position), i % (LINE_BYTES / 4))
      return crc32(data) ^ crc32(ZEROS)
    })
  }

  /** What every page of this variant adds, whatever its key is. */
  commonPart(variant: number): number {
    return this.#page ^ sumOf(this.#variants, 0, variant)
  }

  /**
   * The CRC32 of some data and the page with this key (four words) after it. `crc`: that of the data. Both are signed, because V8 may
   * allocate memory for larger numbers.
   */
  add(crc: number, key: Int32Array, commonPart: number): number {
    let next = commonPart ^ sumOf(this.#shifts, 0, ~crc)
    for (let word = 0; word < 4; word++) next ^= sumOf(this.#keys, 1024 * word, key[word] as number)
    return ~next
  }
}

/** Values for all bytes at `positions` positions. `valueFor` gives those for bytes with one bit. */
function tableOf(positions: number, valueFor: (position: number, bit: number) => number): Int32Array {
  const table = new Int32Array(256 * positions)
  for (let at = 0; at < table.length; at += 256) {
    for (let byte = 1; byte < 256; byte++) {
      const rest = byte & (byte - 1)
      table[at + byte] =
        rest === 0 ? valueFor(at / 256, byte) : (table[at + rest] as number) ^ (table[at + byte - rest] as number)
    }
  }
  return table
}

/** The values for the four bytes of a word, XORed. `at`: where those for its first byte are. */
function sumOf(table: Int32Array, at: number, word: number): number {
  return (
    (table[at + (word & 255)] as number) ^
    (table[at + 256 + ((word >>> 8) & 255)] as number) ^
    (table[at + 512 + ((word >>> 16) & 255)] as number) ^
    (table[at + 768 + (word >>> 24)] as number)
  )
}
