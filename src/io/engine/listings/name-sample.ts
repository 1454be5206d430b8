/**
 * Collects the names of a listing as bytes, and keeps an even sample if there are too many. Each name gets a hash of its own text, and
 * the lowest hashes stay. So all agents keep the same names, in whatever order and in whichever stage they list them. Pure.
 */

import { IoError } from '../../../shared/io-errors.ts'
import { mix32 } from '../../../work/random.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { encodeName } from '../../system/names.ts'

/** The sample grows to this many times its size before the highest hashes are thrown out. */
const SLACK = 1.25
const TEXT_BYTES_MAX = 2 ** 31
const BYTES_PER_CHAR_MAX = 3
const ASCII_MAX = 0x7f
/** Each kept name has a row of numbers in `#rows`. START and END are its bytes in `#text`. BASE is the index of the folder that showed it. */
const ROW = { START: 0, END: 1, BASE: 2, SIZE: 3, HASH: 4, LENGTH: 5 } as const

export class NameSample {
  readonly #most: number
  readonly #seed: number
  readonly #isDistinct: boolean
  /** By base: the names that it has shown, and the sum of their hashes in 32 bits. */
  readonly #added: { count: number; checksum: number }[] = []
  #text = Buffer.alloc(1024)
  #textBytes = 0
  #rows = new Float64Array(64 * ROW.LENGTH)
  #count = 0
  /** Names with this hash or a higher one aren't in the sample. Infinite as long as all names fit. */
  #hashLimit = Number.POSITIVE_INFINITY

  /**
   * `isDistinct`: a name that several bases show counts once, and the result is sorted by names alone. So a name has the same position on
   * agents with different endpoints.
   */
  constructor(most: number, seed: number, isDistinct = false) {
    this.#most = most
    this.#seed = seed
    this.#isDistinct = isDistinct
  }

  /** The number of names. If only a sample is left, bases count once if they have shown exactly the same names. */
  get found(): number {
    const hasAllNames = !Number.isFinite(this.#hashLimit)
    if (hasAllNames) return this.#count

    const counts = new Map<string | number, number>()
    this.#added.forEach(({ count, checksum }, base) => {
      counts.set(this.#isDistinct ? `${count} ${checksum}` : base, count)
    })
    return [...counts.values()].reduce((sum, count) => sum + count, 0)
  }

  /** The memory in use. */
  get bytes(): number {
    return this.#textBytes + 8 * ROW.LENGTH * this.#count
  }

  /** Adds a name that was listed under the base with this index. `size`: -1 if unknown. Throws IoError BAD_WORK above 2 GiB of names. */
  add(path: string, base: number, size: number): void {
    const hash = hashOf(path, this.#isDistinct ? this.#seed : this.#seed + base)
    this.#added[base] ??= { count: 0, checksum: 0 }
    const added = this.#added[base]
    added.count++
    added.checksum = (added.checksum + hash) | 0
    if (hash >= this.#hashLimit) return

    this.#makeRoom(BYTES_PER_CHAR_MAX * path.length)
    const start = this.#textBytes
    this.#textBytes += writeName(path, this.#text, start)

    const row = ROW.LENGTH * this.#count++
    this.#rows[row + ROW.START] = start
    this.#rows[row + ROW.END] = this.#textBytes
    this.#rows[row + ROW.BASE] = base
    this.#rows[row + ROW.SIZE] = size
    this.#rows[row + ROW.HASH] = hash
    if (this.#count > SLACK * this.#most) this.#thin()
  }

  #makeRoom(bytes: number): void {
    const needed = this.#textBytes + bytes
    if (needed >= TEXT_BYTES_MAX) {
      throw new IoError(
        'BAD_WORK',
        'The names of the listed objects take more than 2 GiB. Use a path that matches fewer',
      )
    }

    if (needed > this.#text.length) {
      const text = Buffer.alloc(Math.min(TEXT_BYTES_MAX - 1, 4 * needed))
      this.#text.copy(text, 0, 0, this.#textBytes)
      this.#text = text
    }
    if (ROW.LENGTH * this.#count === this.#rows.length) {
      const rows = new Float64Array(2 * this.#rows.length)
      rows.set(this.#rows)
      this.#rows = rows
    }
  }

  #field(index: number, field: number): number {
    return this.#rows[ROW.LENGTH * index + field] as number
  }

  /** Keeps the `most` names with the lowest hashes, and moves them to the front of the text and the rows. They keep their order. */
  #thin(): void {
    const count = this.#count
    if (this.#isDistinct) this.#markRepeats()
    else if (count <= this.#most) return

    const hashes = new Float64Array(count).map((_, index) => this.#field(index, ROW.HASH))
    this.#hashLimit = Math.min(this.#hashLimit, hashes.sort()[this.#most] ?? Number.POSITIVE_INFINITY)
    this.#count = 0
    this.#textBytes = 0

    for (let index = 0; index < count; index++) {
      if (this.#field(index, ROW.HASH) >= this.#hashLimit) continue
      const start = this.#textBytes
      this.#textBytes = this.#copyName(index, this.#text, start)

      const row = ROW.LENGTH * this.#count++
      for (let field = 0; field < ROW.LENGTH; field++) this.#rows[row + field] = this.#field(index, field)
      this.#rows[row + ROW.START] = start
      this.#rows[row + ROW.END] = this.#textBytes
    }
  }

  /** Of equal names, all but one get an infinite hash, which `#thin` drops. A second hash chooses the winner, so bases keep equal shares. */
  #markRepeats(): void {
    const winners = new Map<number, number>()
    for (let index = 0; index < this.#count; index++) {
      const hash = this.#field(index, ROW.HASH)
      const rival = winners.get(hash)
      if (rival === undefined || this.#compare(rival, index) !== 0) {
        winners.set(hash, index)
        continue
      }

      const wins = mix32(hash + this.#field(index, ROW.BASE)) < mix32(hash + this.#field(rival, ROW.BASE))
      if (wins) winners.set(hash, index)
      const loser = wins ? rival : index
      this.#rows[ROW.LENGTH * loser + ROW.HASH] = Number.POSITIVE_INFINITY
    }
  }

  /** Returns where the copy ends. For texts this short, a loop is quicker than a call. */
  #copyName(index: number, into: Uint8Array, start: number): number {
    const text = this.#text
    const end = this.#field(index, ROW.END)
    let to = start
    for (let from = this.#field(index, ROW.START); from < end; from++) into[to++] = text[from] as number
    return to
  }

  #compare(a: number, b: number): number {
    const byBase = this.#field(a, ROW.BASE) - this.#field(b, ROW.BASE)
    if (byBase !== 0 && !this.#isDistinct) return byBase

    const text = this.#text
    const endOfA = this.#field(a, ROW.END)
    const endOfB = this.#field(b, ROW.END)
    let inA = this.#field(a, ROW.START)
    let inB = this.#field(b, ROW.START)
    for (; inA < endOfA && inB < endOfB; inA++, inB++) {
      if (text[inA] !== text[inB]) return (text[inA] as number) - (text[inB] as number)
    }
    return endOfA - inA - (endOfB - inB)
  }

  /** Returns the kept names as a Listing. `sorts`: by base and bytes, instead of as they were added. It calls `beat` while it works. */
  finish(bases: readonly string[], sorts: boolean, beat: () => void): Listing & { readonly sizes: SharedArrayBuffer } {
    this.#thin()
    const count = this.#count
    const order = Array.from({ length: count }, (_, index) => index)
    if (sorts || this.#isDistinct) {
      order.sort((a, b) => {
        beat()
        return this.#compare(a, b)
      })
    }

    const text = Buffer.from(new SharedArrayBuffer(this.#textBytes))
    const offsets = new Uint32Array(new SharedArrayBuffer(4 * (count + 1)))
    const baseOf = new Uint16Array(new SharedArrayBuffer(2 * count))
    const sizes = new Float64Array(new SharedArrayBuffer(8 * count))
    order.forEach((index, at) => {
      offsets[at + 1] = this.#copyName(index, text, offsets[at] as number)
      baseOf[at] = this.#field(index, ROW.BASE)
      sizes[at] = this.#field(index, ROW.SIZE)
      beat()
    })
    return { bases, count, text: text.buffer, offsets: offsets.buffer, baseOf: baseOf.buffer, sizes: sizes.buffer }
  }
}

/** Returns the bytes that it has written. Most names are short and ASCII, for which a loop is quicker than a call. */
function writeName(path: string, into: Buffer, start: number): number {
  for (let at = 0; at < path.length; at++) {
    const code = path.charCodeAt(at)
    if (code > ASCII_MAX) return encodeName(path).copy(into, start)
    into[start + at] = code
  }
  return path.length
}

/** Joins two hashes like FNV into 32 + 20 bits, so that two of 100 million names hardly ever have the same hash at the edge of the sample. */
function hashOf(path: string, seed: number): number {
  let high = mix32(seed) | 0
  let low = ~high
  for (let at = 0; at < path.length; at++) {
    const code = path.charCodeAt(at)
    high = Math.imul(high ^ code, 0x01000193)
    low = Math.imul(low ^ code, 0x5bd1e995)
  }
  return mix32(high) * 2 ** 20 + (mix32(low) >>> 12)
}
