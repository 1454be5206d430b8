/**
 * An older format of contents, which existing data sets may have: it is verified, but not written any more. An object is a circle of
 * random pages, read from the page that its name selects. Each page starts with a stamp of 16 bytes.
 */

import { PAGE_BYTES } from '../../work/limits.ts'
import { mix32, Random } from '../../work/random.ts'
import type { DataSpec } from '../../work/types.ts'
import type { ContentKey } from './content-key.ts'

const CIRCLE_PAGES = 512
const STAMP_WORDS = 4
const PAGE_WORDS = PAGE_BYTES / 4
const SEED = 0x70616365

/** Verifies data in the older format of contents, which existing data sets may have. Each of its pages starts with a stamp. */
export class StampedContent {
  /** Pages in the circle: a multiple of `#group`. */
  readonly #circle: number
  /** This many pages in a row are equal. */
  readonly #group: number
  readonly #words: Uint32Array
  readonly #page = new Uint32Array(PAGE_WORDS)

  constructor({ dedupFactor, compressFactor }: DataSpec) {
    this.#group = Math.max(1, Math.round(dedupFactor))
    this.#circle = Math.max(this.#group, Math.floor(CIRCLE_PAGES / this.#group) * this.#group)
    this.#words = new Uint32Array((this.#circle / this.#group) * PAGE_WORDS)
    const filled = Math.max(STAMP_WORDS, Math.round(PAGE_WORDS / Math.max(1, compressFactor)))
    for (let page = 0; page < this.#circle; page += this.#group) {
      const random = new Random(mix32(SEED + page))
      const first = (page / this.#group) * PAGE_WORDS
      for (let i = 0; i < filled; i++) this.#words[first + i] = random.next()
    }
  }

  /** Whether `data`, read at `offset`, is what an object with this name contains. */
  matches(key: ContentKey, offset: number, data: Buffer): boolean {
    const place = this.#placeIn(key, offset, data)
    const bytes = Buffer.from(this.#page.buffer)
    for (let at = 0; at < data.length;) {
      const skip = (offset + at) % PAGE_BYTES
      const length = Math.min(PAGE_BYTES - skip, data.length - at)
      this.#makePage(key.name, place, Math.floor((offset + at) / PAGE_BYTES))
      if (bytes.compare(data, at, at + length, skip, skip + length) !== 0) return false
      at += length
    }
    return true
  }

  #makePage(name: number, place: number, number: number): void {
    const groups = this.#circle / this.#group
    const group = Math.floor(number / this.#group)
    const from = ((mix32(name ^ place) + group) % groups) * PAGE_WORDS
    const page = this.#page
    page.set(this.#words.subarray(from, from + PAGE_WORDS))
    const salt = mix32(group + 0x6a09e667)
    page[0] = name ^ salt
    page[1] = place ^ mix32(salt)
    page[2] = mix32(name + salt)
    page[3] = mix32(place ^ (salt >>> 3))
  }

  /** The second word of a stamp contains the folder's hash: the data may have been written through another path. */
  #placeIn(key: ContentKey, offset: number, data: Buffer): number {
    const skip = (PAGE_BYTES - (offset % PAGE_BYTES)) % PAGE_BYTES
    if (data.length < skip + 8) return key.place
    const group = Math.floor((offset + skip) / PAGE_BYTES / this.#group)
    return (data.readUInt32LE(skip + 4) ^ mix32(mix32(group + 0x6a09e667))) >>> 0
  }
}
