/**
 * The contents of objects. They follow from the object's name and the offset, so that every agent of every run can write and verify
 * every object. A reader needn't know its size (repeats.ts), or how often it was rewritten (variants.ts).
 *
 * All pages are made from one random page, XORed with a key of 16 bytes that no other page of any object has. To storage and
 * compressors they look unrelated: nothing can be deduplicated or compressed, neither in blocks of fixed size nor in others.
 * `dedupFactor` repeats blocks, and `compressFactor` leaves a part of each page empty.
 *
 * A reader knows the object's name, but not always the rest of its Recipe. So it reads the missing parts from the data, generates the
 * contents that follow from them, and compares. A size of -1 is unknown.
 */

import { type Form, formOf } from '../../work/contents/form.ts'
import { halvingsFor, possibleHalvings, uniquePage } from '../../work/contents/repeats.ts'
import { flipsOf, LINE_BYTES, UNKNOWN_VARIANT, variantBit } from '../../work/contents/variants.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../../work/limits.ts'
import { mix32, Random } from '../../work/random.ts'
import type { DataSpec } from '../../work/types.ts'
import { ANY_PLACE, type ContentKey, contentKey, keyToWrite, PLACE_BYTES } from './content-key.ts'
import { PageCrc } from './page-crc.ts'
import { StampedContent } from './stamped-content.ts'

export { type ContentKey, contentKey }

const PAGE_WORDS = PAGE_BYTES / 4
const LINE_WORDS = LINE_BYTES / 4
const SEED = 0x70616365
const KEY_BYTES = 16

/** The content of one object. */
export interface Content {
  /** If all bytes of the object are the same: CHUNK_BYTES of them, which never change. They can be sent without a copy. */
  readonly prepared?: Buffer | undefined
  /**
   * `length` bytes of the object from `offset`, a multiple of 4 KiB. They are written to `into`, which has whole pages, or to common
   * memory, where they stay until the next call.
   */
  slice(offset: number, length: number, into?: Buffer): Buffer
  /** Continues `crc`, the CRC32 of earlier data, with `length` bytes of the object. `offset` and `length` are multiples of 4 KiB. */
  crcOfPages(offset: number, length: number, crc: number): number
}

/** The contents that a read will most likely find. */
export interface Expected {
  matches(offset: number, data: Buffer): boolean
  /** Fills `into` with the contents from `offset`. */
  write(offset: number, into: Buffer): void
}

/**
 * All that decides an object's bytes. `name` and `place`: hashes of its name and its folder. `halvings`: how often the repeated block of
 * 1 MiB is halved. `variant`: 0 after a prepare, and another number after each rewrite.
 */
export interface Recipe extends ContentKey {
  readonly halvings: number
  readonly variant: number
}

/** `right` bytes at the start of some data are of `recipe`. Null: not even the first. */
interface Match {
  readonly recipe: Recipe | null
  readonly right: number
}

/** Writes whole pages of an object, from its page `first`. native/contents.c does the same, faster. */
export type Fill = (into: Uint8Array, recipe: Recipe, form: Form, first: number) => void

/** Generates the fixed random page of 4 KiB from which all pages of all objects are made. */
export function basePage(): Uint32Array {
  const random = new Random(SEED)
  return Uint32Array.from({ length: PAGE_WORDS }, () => random.next())
}

const base = basePage()

const saltOf = (page: number): number => mix32(page + 0x6a09e667)

/** Writes the four words of a page's key. A reader can compute `place` from the second word (`#placeIn`). The others mix in the name. */
function writeKey(into: Int32Array, { name, place }: ContentKey, page: number): void {
  const salt = saltOf(page)
  const two = place ^ mix32(salt)
  const one = mix32((name ^ salt) + two)
  const three = mix32(one + salt)
  into[0] = one
  into[1] = two
  into[2] = three
  into[3] = mix32(three ^ two)
}

/** The key of the page that is being worked on, and what each of its lines is XORed with. */
const pageKey = new Int32Array(4)
const lineKey = new Uint32Array(LINE_WORDS)

/** Fills `into` with whole pages of an object's contents, from its page `first`. native/contents.c does the same, faster. */
export const fillPages: Fill = (into, recipe, { copies, filled }, first) => {
  const words = new Uint32Array(into.buffer, into.byteOffset, into.length / 4)
  if (filled < PAGE_BYTES) words.fill(0)
  for (let page = 0; filled > 0 && page * PAGE_WORDS < words.length; page++) {
    writeKey(pageKey, recipe, uniquePage(first + page, copies, recipe.halvings))
    for (let i = 0; i < LINE_WORDS; i++) lineKey[i] = (pageKey[i % 4] as number) ^ flipsOf(recipe.variant, i)
    const from = page * PAGE_WORDS
    for (let i = 0; i < filled / 4; i++) words[from + i] = (base[i] as number) ^ (lineKey[i % LINE_WORDS] as number)
  }
}

const roundUp = (bytes: number, unit: number): number => Math.ceil(bytes / unit) * unit

const startOf = (buffer: Buffer, length: number): Buffer =>
  length === buffer.length ? buffer : buffer.subarray(0, length)

const ZEROS = Buffer.alloc(CHUNK_BYTES)

class OpenContent implements Content {
  readonly prepared: Buffer | undefined
  readonly #pool: ContentPool
  readonly #recipe: Recipe

  constructor(pool: ContentPool, recipe: Recipe, prepared: Buffer | undefined) {
    this.prepared = prepared
    this.#pool = pool
    this.#recipe = recipe
  }

  slice(offset: number, length: number, into?: Buffer): Buffer {
    return this.#pool.slice(this.#recipe, offset, length, into)
  }

  crcOfPages(offset: number, length: number, crc: number): number {
    return this.#pool.crcOfPages(this.#recipe, offset, length, crc)
  }
}

/** Generates and verifies the contents of objects for one DataSpec, in one reused chunk of memory. */
export class ContentPool {
  readonly #spec: DataSpec
  readonly #form: Form
  readonly #fill: Fill
  /** Memory for one chunk. */
  readonly #chunk: Buffer
  #pageCrc: PageCrc | null = null
  #stamped: StampedContent | null = null

  constructor(spec: DataSpec, fill: Fill = fillPages, chunk = Buffer.alloc(CHUNK_BYTES)) {
    this.#spec = spec
    this.#form = formOf(spec)
    this.#fill = fill
    this.#chunk = chunk
  }

  /** Returns the content of one object. All contents share the pool's memory. Without a `size`, blocks of 1 MiB are repeated. */
  open(key: ContentKey, size = 0, variant = 0): Content {
    const { name, place } = size === 0 ? key : keyToWrite(key, size)
    const { copies, filled } = this.#form
    const recipe = { name, place, halvings: halvingsFor(size, copies), variant }
    return new OpenContent(this, recipe, filled === 0 ? ZEROS : undefined)
  }

  crcOfPages(recipe: Recipe, offset: number, length: number, before: number): number {
    const { copies, filled } = this.#form
    this.#pageCrc ??= new PageCrc(new Uint8Array(base.buffer), filled)
    const pageCrc = this.#pageCrc
    const common = pageCrc.commonPart(recipe.variant)
    let crc = before | 0
    for (let page = offset / PAGE_BYTES, end = page + length / PAGE_BYTES; page < end; page++) {
      writeKey(pageKey, recipe, uniquePage(page, copies, recipe.halvings))
      crc = pageCrc.add(crc, pageKey, common)
    }
    return crc >>> 0
  }

  slice(recipe: Recipe, offset: number, length: number, into = this.#chunk): Buffer {
    const pages = roundUp(length, PAGE_BYTES)
    if (length > 0) this.#fill(startOf(into, pages), recipe, this.#form, offset / PAGE_BYTES)
    return startOf(into, length)
  }

  /**
   * Compares the data read at `offset` of an object with what must be there. The name must match. The folder may be a different one,
   * because other hosts may see the same storage through another path. All bytes must be of one recipe, except in a file, whose
   * blocks may have different writers. Returns the position of the first wrong byte, or -1. `acceptsOld`: the format of older releases
   * is right too. `size`: of the whole object, if it is known. `variant`: the only right one, if it is known.
   */
  findWrong(
    key: ContentKey,
    offset: number,
    data: Buffer,
    { acceptsOld = true, isFile = false, size = -1, variant = UNKNOWN_VARIANT } = {},
  ): number {
    const possible = possibleHalvings(size, this.#form.copies)
    const rightWith = (one: ContentKey): number =>
      isFile
        ? this.#rightInFile(one, offset, data, possible, variant)
        : this.#bestRecipe(one, offset, data, possible, variant).right
    // Older releases gave tiny objects the hash of their folder too.
    const mayBeTiny = size < PLACE_BYTES && offset + data.length < PLACE_BYTES
    const at = Math.max(rightWith(key), mayBeTiny ? rightWith({ name: key.name, place: ANY_PLACE }) : 0)
    const mayBeOld = acceptsOld && variant === UNKNOWN_VARIANT && this.#form.filled > 0
    const isRight = at === data.length || (mayBeOld && this.#matchesOldFormat(key, offset, data))
    return isRight ? -1 : offset + at
  }

  /** Returns the key with which an object was written: it takes the folder's hash from the object's first bytes. */
  writersKey(key: ContentKey, start: Buffer): ContentKey {
    return this.#firstRecipe(key, 0, start, 0, 0)
  }

  /**
   * Returns contents that begin with `start`, and that `findWrong` accepts in an object; null if there are none. `start` needs two pages,
   * to show the folder and the variant. Other contents may have the same start.
   */
  expect(
    key: ContentKey,
    offset: number,
    start: Buffer,
    { size = -1, variant = UNKNOWN_VARIANT } = {},
  ): Expected | null {
    const { recipe, right } = this.#bestRecipe(key, offset, start, possibleHalvings(size, this.#form.copies), variant)
    if (recipe === null || right < start.length) return null

    return {
      matches: (at, data) => this.#rightBytes(recipe, at, data, false) === data.length,
      write: (at, into) => {
        for (let done = 0; done < into.length;) {
          const skip = (at + done) % PAGE_BYTES
          done += this.slice(recipe, at + done - skip, CHUNK_BYTES).copy(into, done, skip)
        }
      },
    }
  }

  /** The recipe of an object that matches the most bytes at the start of `data`, and their number. */
  #bestRecipe(key: ContentKey, offset: number, data: Buffer, possible: readonly number[], known: number): Match {
    let best: Match = { recipe: null, right: 0 }
    const isComplete = (recipe: Recipe): boolean => {
      const right = this.#rightBytes(recipe, offset, data, false)
      if (right > best.right) best = { recipe, right }
      return right === data.length
    }
    for (const halvings of possible) {
      const plain = this.#firstRecipe(key, offset, data, halvings, Math.max(0, known))
      if (isComplete(plain)) break
      const variant = known === UNKNOWN_VARIANT ? this.#variantIn(plain, offset, data) : 0
      if (variant !== 0 && isComplete({ ...plain, variant })) break
    }
    return best
  }

  /** The number of bytes at the start of `data` that are of any recipes, one after another. As `find_wrong` in native/contents.c. */
  #rightInFile(key: ContentKey, offset: number, data: Buffer, possible: readonly number[], known: number): number {
    const mayMix = known === UNKNOWN_VARIANT
    const variant = Math.max(0, known)
    let recipe = this.#firstRecipe(key, offset, data, possible[0] ?? 0, variant)
    let at = this.#rightBytes(recipe, offset, data, mayMix)
    // Another writer's block may begin at the wrong byte. Then the next whole key must be right for that writer's recipe.
    while (at < data.length) {
      // With a known variant, each page has one writer.
      const from = mayMix ? at : Math.max(0, at - ((offset + at) % PAGE_BYTES))
      const aligned = roundUp(offset + from, KEY_BYTES)
      // The position in `data` of the next whole key. The empty end of a page has none.
      const keyAt = (aligned % PAGE_BYTES < this.#form.filled ? aligned : roundUp(aligned, PAGE_BYTES)) - offset
      const hasKey = keyAt + KEY_BYTES <= data.length
      const others = possible.flatMap((halvings) => {
        const places = hasKey ? [this.#placeIn(offset, data, keyAt, halvings)] : [key.place, recipe.place]
        return places.map((place) => ({ name: key.name, place, halvings, variant }))
      })
      const start = data.subarray(from, keyAt + KEY_BYTES)
      const found = others.find((other) => this.#rightBytes(other, offset + from, start, mayMix) === start.length)
      if (found === undefined) break
      recipe = found
      const next = from + this.#rightBytes(recipe, offset + from, data.subarray(from), mayMix)
      if (next <= at) break
      at = next
    }
    return at
  }

  /** Returns a recipe with the `place` that the first page in `data` shows, or with that of `key` if `data` is too short. */
  #firstRecipe(key: ContentKey, offset: number, data: Buffer, halvings: number, variant: number): Recipe {
    const skip = roundUp(offset, PAGE_BYTES) - offset
    const place = data.length < skip + PLACE_BYTES ? key.place : this.#placeIn(offset, data, skip, halvings)
    return { name: key.name, place, halvings, variant }
  }

  /** The variant that the first 64 filled bytes of `data` show. */
  #variantIn(plain: Recipe, offset: number, data: Buffer): number {
    const { filled } = this.#form
    const skip = offset % PAGE_BYTES
    const length = Math.min(data.length, PAGE_BYTES - filled + LINE_BYTES)
    const expected = this.slice(plain, offset - skip, skip + length)
    let variant = 0
    for (let at = 0; at < length; at++) {
      variant |= this.#bitOf(skip + at, (expected[skip + at] as number) ^ (data[at] as number))
    }
    return variant >>> 0
  }

  /** The bit of a variant that explains why the byte at `offset` differs by this XOR; 0 if none does. */
  #bitOf(offset: number, difference: number): number {
    const inPage = offset & (PAGE_BYTES - 1)
    return inPage < this.#form.filled ? variantBit(inPage, difference) : 0
  }

  /** The number of bytes at the start of `data` that are right. `mayMix`: each of them may be of another variant. */
  #rightBytes(recipe: Recipe, offset: number, data: Buffer, mayMix: boolean): number {
    for (let at = 0; at < data.length;) {
      const skip = at === 0 ? offset % PAGE_BYTES : 0
      const length = Math.min(CHUNK_BYTES - skip, data.length - at)
      const expected = this.slice(recipe, offset + at - skip, length + skip)
      const isEqual = expected.compare(data, at, at + length, skip) === 0
      for (let i = 0; !isEqual && i < length; i++) {
        const difference = (expected[skip + i] as number) ^ (data[at + i] as number)
        if (difference !== 0 && !(mayMix && this.#bitOf(skip + i, difference) !== 0)) return at + i
      }
      at += length
    }
    return data.length
  }

  #matchesOldFormat(key: ContentKey, offset: number, data: Buffer): boolean {
    this.#stamped ??= new StampedContent(this.#spec)
    return this.#stamped.matches(key, offset, data)
  }

  /** The folder's hash, from the second word of the key that begins at `at` in `data`. */
  #placeIn(offset: number, data: Buffer, at: number, halvings: number): number {
    const page = uniquePage(Math.floor((offset + at) / PAGE_BYTES), this.#form.copies, halvings)
    const common = base[((offset + at) % PAGE_BYTES) / 4 + 1] as number
    return (data.readUInt32LE(at + 4) ^ common ^ mix32(saltOf(page))) >>> 0
  }
}

/** Keeps a thread's `ContentPool` for each DataSpec. Most stages need only one. The pools share their memory. */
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

/** Returns a random variant for a rewrite, never 0. It isn't seeded: a second run of a plan must write other bytes than the first. */
export function anyVariant(): number {
  return 1 + Math.floor(Math.random() * (2 ** 32 - 1))
}
