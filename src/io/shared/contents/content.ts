/**
 * The contents of objects. They only depend on the object's name and the offset, so that every agent of every run can write and
 * verify every object, whatever its size.
 *
 * All pages are made from one random page, XORed with a key of 16 bytes that no other page of any object has. To storage and
 * compressors they look unrelated: nothing can be deduplicated or compressed, neither in blocks of fixed size nor in others.
 * With `dedupFactor` N, each block of 1 MiB is written N times in a row. `compressFactor` leaves a part of each page empty.
 */

import { IoError } from '../errors.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../limits.ts'
import { mix32, Random } from '../random.ts'
import type { DataSpec } from '../types.ts'
import { type ContentKey, contentKey } from './content-key.ts'
import { PageCrc } from './page-crc.ts'
import { StampedContent } from './stamped-content.ts'

export { type ContentKey, contentKey }

const PAGE_WORDS = PAGE_BYTES / 4
/** Blocks that `dedupFactor` repeats: 1 MiB, like those of sai3-bench. */
const BLOCK_PAGES = 256
const SEED = 0x70616365
/** The part of a page that isn't empty is a multiple of this. */
const FILLED_BYTES = 64
const KEY_BYTES = 16

/** More copies of a MiB than this make no difference. */
const COPIES_MAX = 65_535

/** The content of one object. */
export interface Content {
  /**
   * `length` bytes of the object from `offset`, a multiple of 4 KiB. They are written to `into`, which has whole pages, or to common
   * memory, where they stay until the next call.
   */
  slice(offset: number, length: number, into?: Buffer): Buffer
  /**
   * The CRC32 of some data and `length` bytes of the object after it. `crc`: that of the data. `offset` and `length` are multiples of
   * 4 KiB.
   */
  crcOfPages(offset: number, length: number, crc: number): number
}

/** What a DataSpec means for the pages of an object. */
export interface Form {
  /** How often each block occurs. */
  readonly copies: number
  /** Bytes of each page that aren't empty; 0 if the whole object is. */
  readonly filled: number
}

let lastSpec: DataSpec | null = null
let lastForm: Form = { copies: 1, filled: PAGE_BYTES }

/** Keeps the last result, because most stages have only one DataSpec. */
export function formOf(spec: DataSpec): Form {
  if (spec === lastSpec) return lastForm
  const filled = Math.max(1, Math.round(PAGE_BYTES / Math.max(1, spec.compressFactor) / FILLED_BYTES)) * FILLED_BYTES
  lastSpec = spec
  lastForm = {
    copies: Math.min(COPIES_MAX, Math.max(1, Math.round(spec.dedupFactor))),
    filled: spec.fill === 'zero' ? 0 : filled,
  }
  return lastForm
}

/** Writes whole pages of an object, from its page `first`. native/contents.c does the same, faster. */
export type Fill = (into: Uint8Array, key: ContentKey, form: Form, first: number) => void

/** The page from which all others are made. */
export function basePage(): Uint32Array {
  const random = new Random(SEED)
  return Uint32Array.from({ length: PAGE_WORDS }, () => random.next())
}

const base = basePage()

/** Number of a page among those that differ. */
function uniquePage(page: number, copies: number): number {
  return Math.floor(page / (BLOCK_PAGES * copies)) * BLOCK_PAGES + (page % BLOCK_PAGES)
}

const saltOf = (page: number): number => mix32(page + 0x6a09e667)

/** The key of a page has four words. The second one gives `place` back, and the others depend on it and on everything else. */
function writeKey(into: Uint32Array, { name, place }: ContentKey, page: number): void {
  const salt = saltOf(page)
  const two = place ^ mix32(salt)
  const one = mix32((name ^ salt) + two)
  const three = mix32(one + salt)
  into[0] = one
  into[1] = two
  into[2] = three
  into[3] = mix32(three ^ two)
}

export const fillPages: Fill = (into, object, { copies, filled }, first) => {
  const words = new Uint32Array(into.buffer, into.byteOffset, into.length / 4)
  const key = new Uint32Array(4)
  words.fill(0)
  for (let page = 0; filled > 0 && page * PAGE_WORDS < words.length; page++) {
    writeKey(key, object, uniquePage(first + page, copies))
    const from = page * PAGE_WORDS
    for (let i = 0; i < filled / 4; i++) words[from + i] = (base[i] as number) ^ (key[i % 4] as number)
  }
}

const up = (bytes: number, unit: number): number => Math.ceil(bytes / unit) * unit

const startOf = (buffer: Buffer, length: number): Buffer =>
  length === buffer.length ? buffer : buffer.subarray(0, length)

/** The contents of one lane for one DataSpec. */
export class ContentPool {
  readonly #spec: DataSpec
  readonly #form: Form
  readonly #fill: Fill
  /** Memory for one chunk. */
  readonly #chunk: Buffer
  readonly #pageKey = new Uint32Array(4)
  #pageCrc: PageCrc | null = null
  #stamped: StampedContent | null = null

  constructor(spec: DataSpec, fill: Fill = fillPages, chunk = Buffer.alloc(CHUNK_BYTES)) {
    this.#spec = spec
    this.#form = formOf(spec)
    this.#fill = fill
    this.#chunk = chunk
  }

  /** The content of one object. All of them share the pool's memory. */
  open(key: ContentKey): Content {
    return {
      slice: (offset, length, into) => this.#slice(key, offset, length, into),
      crcOfPages: (offset, length, crc) => this.#crcOfPages(key, offset, length, crc),
    }
  }

  #crcOfPages(key: ContentKey, offset: number, length: number, before: number): number {
    const { copies, filled } = this.#form
    this.#pageCrc ??= new PageCrc(new Uint8Array(base.buffer), filled)
    let crc = before
    for (let at = offset; at < offset + length; at += PAGE_BYTES) {
      writeKey(this.#pageKey, key, uniquePage(at / PAGE_BYTES, copies))
      crc = this.#pageCrc.add(crc, this.#pageKey)
    }
    return crc
  }

  #slice(key: ContentKey, offset: number, length: number, into = this.#chunk): Buffer {
    const pages = up(length, PAGE_BYTES)
    if (length > 0) this.#fill(startOf(into, pages), key, this.#form, offset / PAGE_BYTES)
    return startOf(into, length)
  }

  /** Throws IoError CORRUPT with the first wrong byte: see `findWrong`. */
  verify(key: ContentKey, offset: number, data: Buffer): void {
    const wrong = this.findWrong(key, offset, data)
    if (wrong >= 0) throw new IoError('CORRUPT', `byte ${wrong} is not what was written`)
  }

  /**
   * Compares the data read at `offset` of an object with what must be there. The name must match. The folder may be a different one,
   * because other hosts may see the same storage through another path. It must be the same for all pages, except in a file, whose
   * blocks may have different writers. Returns the position of the first wrong byte, or -1. `acceptsOld`: the format of older releases
   * is right too.
   */
  findWrong(key: ContentKey, offset: number, data: Buffer, { acceptsOld = true, isFile = false } = {}): number {
    const { filled } = this.#form
    const rightUpTo = (from: number, place: number): number =>
      from + this.#rightBytes({ name: key.name, place }, offset + from, data.subarray(from))
    const placeAt = (at: number): number => this.#placeIn(offset + at, data.readUInt32LE(at + 4))
    const skip = up(offset, PAGE_BYTES) - offset
    let at = rightUpTo(0, data.length < skip + 8 ? key.place : placeAt(skip))
    // Another writer's block may begin at the wrong byte. Then the next whole key must be right for that writer's folder.
    while (isFile && at < data.length) {
      const aligned = up(offset + at, KEY_BYTES)
      const keyAt = (aligned % PAGE_BYTES < filled ? aligned : up(aligned, PAGE_BYTES)) - offset
      const end = rightUpTo(at, keyAt + KEY_BYTES <= data.length ? placeAt(keyAt) : key.place)
      if (end < Math.min(data.length, keyAt + KEY_BYTES)) break
      at = end
    }
    return at === data.length || (filled > 0 && acceptsOld && this.#hasStamps(key, offset, data)) ? -1 : offset + at
  }

  /** The number of bytes at the start of `data` that are right. */
  #rightBytes(key: ContentKey, offset: number, data: Buffer): number {
    for (let at = 0; at < data.length; ) {
      const skip = at === 0 ? offset % PAGE_BYTES : 0
      const length = Math.min(CHUNK_BYTES - skip, data.length - at)
      const expected = this.#slice(key, offset + at - skip, length + skip).subarray(skip)
      if (expected.compare(data, at, at + length) !== 0)
        return at + expected.findIndex((byte, i) => byte !== data[at + i])
      at += length
    }
    return data.length
  }

  #hasStamps(key: ContentKey, offset: number, data: Buffer): boolean {
    this.#stamped ??= new StampedContent(this.#spec)
    return this.#stamped.matches(key, offset, data)
  }

  /** The folder's hash, from the second word of the key that begins at `offset`. */
  #placeIn(offset: number, second: number): number {
    const page = uniquePage(Math.floor(offset / PAGE_BYTES), this.#form.copies)
    return (second ^ (base[(offset % PAGE_BYTES) / 4 + 1] as number) ^ mix32(saltOf(page))) >>> 0
  }
}

/** The pools of a thread, by DataSpec. Most stages need only one. They share their memory. */
export class ContentPools {
  readonly #pools = new Map<number, ContentPool>()
  readonly #fill: Fill
  readonly #chunk = Buffer.alloc(CHUNK_BYTES)

  constructor(fill: Fill = fillPages) {
    this.#fill = fill
  }

  for(spec: DataSpec): ContentPool {
    const { copies, filled } = formOf(spec)
    const key = copies * (PAGE_BYTES + 1) + filled
    let pool = this.#pools.get(key)
    if (pool === undefined) {
      pool = new ContentPool(spec, this.#fill, this.#chunk)
      this.#pools.set(key, pool)
    }
    return pool
  }
}
