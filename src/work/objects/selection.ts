/**
 * Exact sets of object numbers, in rising order. A range, or every n-th number of it, needs no memory. Any other set has a table with one
 * bit for each number, in pages. Equal pages are stored once: `*7.dat` of 100 million objects takes 25 KB, and no set of them more than
 * 13 MB. Pure. Combining sets takes time in proportion to their pages, so large ones don't belong on the main thread.
 */

import type { Share } from './shares.ts'

/** Numbers in a page. A power of ten, so that a pattern for the last digits gives equal pages. These four are also in native/choose.c. */
export const PAGE_NUMBERS = 100_000
const PAGE_WORDS = PAGE_NUMBERS / 32
const BLOCK_WORDS = 25
const PAGE_BLOCKS = PAGE_WORDS / BLOCK_WORDS
const STORED_WORDS = PAGE_BLOCKS + PAGE_WORDS

/** One bit for each number, the lowest bit first. It doesn't change once it is filled in. */
export type Page = Uint32Array

/** Returns an empty bitmap for PAGE_NUMBERS object numbers. */
export const newPage = (): Page => new Uint32Array(PAGE_WORDS)
export const EMPTY_PAGE: Page = newPage()
export const FULL_PAGE: Page = newPage().fill(0xffffffff)

/** In shared memory, so that sending it to a thread copies nothing. */
export interface NumberTable {
  /** For each page: the members in the pages before it. One more value follows: all members. */
  readonly before: Float64Array
  /** For each page: which of the stored pages it is. */
  readonly stored: Uint32Array
  /** For each stored page: the members before each of its blocks, and then its bits. */
  readonly words: Uint32Array
}

/** A share of the members of a table, which are counted from 0. Without a table, every number is a member. */
export interface Selection extends Share {
  readonly table: NumberTable | null
}

/** Objects that a prepare creates. `index`: the position of their collection among those of the stage. */
export type SetShare = Share & Partial<Selection> & { readonly index: number }

/** Returns the selection of the numbers from 0 to `count - 1`. */
export function allBelow(count: number): Selection {
  return { first: 0, step: 1, count, table: null }
}

export const NO_NUMBERS: Selection = allBelow(0)

/** Returns the selected number at a position, in rising order. 0 <= position < count. As `number_at` in native/choose.c. */
export function numberAt({ first, step, table }: Selection, position: number): number {
  let left = first + position * step
  if (table === null) return left

  const { before, stored, words } = table
  const page = lastUpTo(before, left)
  left -= before[page] as number

  const start = (stored[page] as number) * STORED_WORDS
  const block = lastUpTo(words, left, start, start + PAGE_BLOCKS) - start
  left -= words[start + block] as number

  for (let at = block * BLOCK_WORDS; at < PAGE_WORDS; at++) {
    let word = words[start + PAGE_BLOCKS + at] as number
    const members = bitsIn(word)
    if (left < members) {
      for (; left > 0; left--) word &= word - 1
      return page * PAGE_NUMBERS + at * 32 + 31 - Math.clz32(word & -word)
    }
    left -= members
  }
  throw new RangeError(`Position ${position} is beyond the selected objects`)
}

export function has(all: Selection, number: number): boolean {
  return positionOf(all, number) >= 0
}

/** Returns the position of a number in a selection, or -1 if it isn't selected. The reverse of `numberAt`. */
export function positionOf({ first, step, count, table }: Selection, number: number): number {
  const member = table === null ? number : rankIn(table, number)
  const position = (member - first) / step
  return Number.isInteger(position) && position >= 0 && position < count ? position : -1
}

/** The members of a table before this number; -1 if it isn't one itself. */
function rankIn({ before, stored, words }: NumberTable, number: number): number {
  const page = Math.floor(number / PAGE_NUMBERS)
  if (page >= stored.length) return -1

  const start = (stored[page] as number) * STORED_WORDS
  const at = (number % PAGE_NUMBERS) >>> 5
  const upToNumber = (words[start + PAGE_BLOCKS + at] as number) << (31 - (number % 32))
  if (upToNumber >= 0) return -1

  const block = Math.floor(at / BLOCK_WORDS)
  let rank = (before[page] as number) + (words[start + block] as number) + bitsIn(upToNumber) - 1
  for (let word = block * BLOCK_WORDS; word < at; word++) rank += bitsIn(words[start + PAGE_BLOCKS + word] as number)
  return rank
}

/**
 * Returns the selected numbers for which `keeps` is true. It asks about each in rising order, which takes about a second for 100 million.
 */
export function filtered(all: Selection, keeps: (number: number, position: number) => boolean): Selection {
  if (all.count === 0) return NO_NUMBERS

  const pageAt = pagesOf(all)
  let position = 0
  return fromPages(endOf(all), (index) =>
    pageAt(index).map((members, at) => {
      let kept = 0
      for (let word = members | 0; word !== 0; word &= word - 1) {
        const bit = word & -word
        if (keeps(index * PAGE_NUMBERS + at * 32 + 31 - Math.clz32(bit), position++)) kept |= bit
      }
      return kept
    }),
  )
}

/** Counts the selected numbers by their remainder modulo `divisor`. Equal pages are counted once. */
export function countsByRemainder(all: Selection, divisor: number): number[] {
  const counts = new Array<number>(divisor).fill(0)
  const pageAt = pagesOf(all)
  const known = new Map<Page, Uint32Array>()
  const end = all.count === 0 ? 0 : endOf(all)

  for (let first = 0; first < end; first += PAGE_NUMBERS) {
    const page = pageAt(first / PAGE_NUMBERS)
    for (const [inPage, count] of remembered(known, page, () => remaindersIn(page, divisor)).entries()) {
      const remainder = (first + inPage) % divisor
      counts[remainder] = (counts[remainder] as number) + count
    }
  }
  return counts
}

function remaindersIn(page: Page, divisor: number): Uint32Array {
  const counts = new Uint32Array(divisor)
  for (let at = 0; at < PAGE_WORDS; at++) {
    for (let word = (page[at] as number) | 0; word !== 0; word &= word - 1) {
      const remainder = (at * 32 + 31 - Math.clz32(word & -word)) % divisor
      counts[remainder] = (counts[remainder] as number) + 1
    }
  }
  return counts
}

/**
 * Finds, by binary search from `from` to before `to`, the position of the last of the sorted `values` that isn't above `value`. Returns
 * `from` if there is none.
 */
export function lastUpTo(values: ArrayLike<number>, value: number, from = 0, to = values.length): number {
  let low = from
  let end = to
  while (end - low > 1) {
    const middle = (low + end) >>> 1
    if ((values[middle] as number) <= value) low = middle
    else end = middle
  }
  return low
}

function bitsIn(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555)
  const fours = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333)
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24
}

/** Returns the selected numbers at `count` positions: `first`, `first + step` and so on. These positions must exist. */
export function atPositions(all: Selection, { first, step, count }: Share): Selection {
  return { first: all.first + first * all.step, step: all.step * step, count, table: all.table }
}

/** The numbers at the positions from `first` to before `end`. */
export function slice(all: Selection, first: number, end = all.count): Selection {
  return atPositions(all, { first, step: 1, count: Math.max(0, Math.min(end, all.count) - first) })
}

export function intersection(a: Selection, b: Selection): Selection {
  if (areApart(a, b)) return NO_NUMBERS
  if (isRangeAround(b, a)) return a
  if (isRangeAround(a, b)) return b
  return combine(a, b, Math.min(endOf(a), endOf(b)), (one, other) => one & other)
}

/** Returns the numbers of `a` that aren't in `b`. */
export function without(a: Selection, b: Selection): Selection {
  if (areApart(a, b)) return a
  if (isRangeAround(b, a)) return NO_NUMBERS
  if (continuesAt(a, 0, b)) return slice(a, b.count)
  if (continuesAt(a, a.count - b.count, b)) return slice(a, 0, a.count - b.count)
  return combine(a, b, endOf(a), (one, other) => one & ~other)
}

export function union(a: Selection, b: Selection): Selection {
  if (a.count === 0) return b
  if (b.count === 0 || isRangeAround(a, b)) return a
  if (continuesAt(a, a.count, b)) return { ...a, count: a.count + b.count }
  if (continuesAt(b, b.count, a)) return { ...b, count: a.count + b.count }
  return combine(a, b, Math.max(endOf(a), endOf(b)), (one, other) => one | other)
}

/** One more than the highest number. The selection must not be empty. */
const endOf = (all: Selection): number => numberAt(all, all.count - 1) + 1

function areApart(a: Selection, b: Selection): boolean {
  if (a.count === 0 || b.count === 0) return true
  return endOf(a) <= numberAt(b, 0) || endOf(b) <= numberAt(a, 0)
}

function isRangeAround(outer: Selection, inner: Selection): boolean {
  if (outer.table !== null || outer.step !== 1) return false
  return outer.first <= numberAt(inner, 0) && endOf(inner) <= endOf(outer)
}

/** Whether `b` begins at this position of `a`, and goes on in the same way. */
function continuesAt(a: Selection, position: number, b: Selection): boolean {
  return a.table === b.table && a.step === b.step && b.first === a.first + position * a.step
}

function combine(a: Selection, b: Selection, end: number, join: (one: number, other: number) => number): Selection {
  const pageOfA = pagesOf(a)
  const pageOfB = pagesOf(b)
  const joined = new Map<Page, Map<Page, Page>>()

  return fromPages(end, (index) => {
    const one = pageOfA(index)
    const other = pageOfB(index)
    const known = remembered(joined, one, () => new Map<Page, Page>())
    return remembered(known, other, () => one.map((word, at) => join(word, other[at] as number)))
  })
}

/** Pages mostly repeat with a short period or not at all, so keeping more would only cost memory. */
const REMEMBERED_MAX = 1024

/** Returns the cached value of a key, or computes it and stores it in `known`. A map that has `most` keys is emptied first. */
export function remembered<Key, Value>(
  known: Map<Key, Value>,
  key: Key,
  compute: () => Value,
  most = REMEMBERED_MAX,
): Value {
  let value = known.get(key)
  if (value === undefined) {
    value = compute()
    if (known.size === most) known.clear()
    known.set(key, value)
  }
  return value
}

/** Returns a function that gives the page with an index. */
function pagesOf({ first, step, count, table }: Selection): (index: number) => Page {
  const known = new Map<string, Page>()
  const membersBefore = (index: number): number =>
    table === null ? index * PAGE_NUMBERS : (table.before[index] ?? Number.POSITIVE_INFINITY)
  const positionsBefore = (index: number): number =>
    Math.min(count, Math.max(0, Math.ceil((membersBefore(index) - first) / step)))

  return (index) => {
    const position = positionsBefore(index)
    const taken = positionsBefore(index + 1) - position
    if (taken === 0) return EMPTY_PAGE
    if (taken === PAGE_NUMBERS) return FULL_PAGE

    const share = { first: first + position * step - membersBefore(index), step, count: taken }
    const start = (table?.stored[index] ?? 0) * STORED_WORDS
    return remembered(known, `${start} ${share.first} ${taken}`, () => {
      const page = table?.words.subarray(start + PAGE_BLOCKS, start + STORED_WORDS) ?? FULL_PAGE
      return taken === membersBefore(index + 1) - membersBefore(index) ? page : thinned(page, share)
    })
  }
}

/** A share of the members of a page. */
function thinned(page: Page, { first, step, count }: Share): Page {
  const result = newPage()
  let toSkip = first
  let left = count
  for (let at = 0; at < PAGE_WORDS && left > 0; at++) {
    let kept = 0
    for (let word = (page[at] as number) | 0; word !== 0 && left > 0; word &= word - 1) {
      if (toSkip-- > 0) continue
      kept |= word & -word
      toSkip = step - 1
      left--
    }
    result[at] = kept
  }
  return result
}

/** Sets in `into` the bits that `source` has from `first` to before `end`. */
export function copyBits(source: Page, into: Page, first: number, end: number): void {
  for (let bit = first; bit < end; bit = (bit | 31) + 1) {
    const at = bit >>> 5
    const mask = (-1 << (bit & 31)) & (-1 >>> Math.max(0, 32 * (at + 1) - end))
    into[at] = (into[at] as number) | ((source[at] as number) & mask)
  }
}

/** Builds a selection from bitmaps. `pageAt` gives each page that is needed for the numbers below `end`. */
export function fromPages(end: number, pageAt: (index: number) => Page): Selection {
  const pages = Math.ceil(end / PAGE_NUMBERS)
  const before = new Float64Array(new SharedArrayBuffer(8 * (pages + 1)))
  const stored = new Uint32Array(new SharedArrayBuffer(4 * pages))
  const distinct = new DistinctPages()

  let count = 0
  for (let index = 0; index < pages; index++) {
    const { position, members } = distinct.add(pageAt(index))
    count += members
    stored[index] = position
    before[index + 1] = count
  }
  if (count === 0) return NO_NUMBERS

  const all = { first: 0, step: 1, count, table: { before, stored, words: distinct.words() } }
  const first = numberAt(all, 0)
  return endOf(all) - first === count ? { first, step: 1, count, table: null } : all
}

interface StoredPage {
  readonly position: number
  readonly members: number
  readonly words: Uint32Array
}

class DistinctPages {
  readonly #all: StoredPage[] = []
  readonly #byIdentity = new Map<Page, StoredPage>()
  readonly #byHash = new Map<number, StoredPage>()

  add(page: Page): StoredPage {
    return remembered(this.#byIdentity, page, () => this.#store(page))
  }

  #store(page: Page): StoredPage {
    const words = new Uint32Array(STORED_WORDS)
    words.set(page, PAGE_BLOCKS)

    let members = 0
    let hash = 0
    for (let at = 0; at < PAGE_WORDS; at++) {
      if (at % BLOCK_WORDS === 0) words[at / BLOCK_WORDS] = members
      members += bitsIn(page[at] as number)
      hash = Math.imul(hash ^ (hash >>> 15) ^ (page[at] as number), 0x9e3779b1)
    }

    const alike = this.#byHash.get(hash)
    if (alike?.words.every((word, at) => word === words[at])) return alike

    const stored = { position: this.#all.length, members, words }
    this.#all.push(stored)
    this.#byHash.set(hash, stored)
    return stored
  }

  words(): Uint32Array {
    const all = new Uint32Array(new SharedArrayBuffer(4 * STORED_WORDS * this.#all.length))
    for (const { position, words } of this.#all) all.set(words, position * STORED_WORDS)
    return all
  }
}
