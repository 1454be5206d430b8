/**
 * Which pages of an object are equal. With `dedupFactor` N, each block is written N times in a row. A block has 1 MiB, like those of
 * sai3-bench, and is halved until the object has the ratio that was asked for. native/contents.c does the same. Pure.
 */

import { PAGE_BYTES } from '../limits.ts'

const BLOCK_PAGES = 256
/** Then a block is one page. */
const HALVINGS_MAX = 8
const ALL_HALVINGS = Array.from({ length: HALVINGS_MAX + 1 }, (_, at) => at)

/**
 * Returns the number of a page among the distinct pages of its object, so pages with equal contents get the same number. Each block occurs
 * `copies` times, and has 1 MiB halved `halvings` times.
 */
export function uniquePage(page: number, copies: number, halvings: number): number {
  if (copies === 1) return page
  const block = BLOCK_PAGES >> halvings
  return Math.floor(page / (block * copies)) * block + (page % block)
}

/** How many of the first `pages` pages differ. */
function uniqueIn(pages: number, copies: number, halvings: number): number {
  const block = BLOCK_PAGES >> halvings
  return Math.floor(pages / (block * copies)) * block + Math.min(block, pages % (block * copies))
}

/**
 * Returns how often the deduplication block of 1 MiB is halved for an object of `size` bytes. It chooses the largest block with which at
 * most 5 % more pages differ than with the smallest.
 */
export function halvingsFor(size: number, copies: number): number {
  if (copies === 1) return 0
  const pages = Math.ceil(size / PAGE_BYTES)
  const fewest = uniqueIn(pages, copies, HALVINGS_MAX)
  let halvings = 0
  while (20 * uniqueIn(pages, copies, halvings) > 21 * fewest) halvings++
  return halvings
}

/**
 * Returns the values of `halvingsFor` with which an object may have been written, the likeliest first. Older releases never halved blocks.
 * `size` is -1 if it isn't known.
 */
export function possibleHalvings(size: number, copies: number): readonly number[] {
  if (size < 0 && copies > 1) return ALL_HALVINGS
  const halvings = halvingsFor(size, copies)
  return halvings === 0 ? [0] : [halvings, 0]
}

/** Returns the deduplication ratio of an object of `size` bytes: all pages by distinct pages. Below `copies` if it has too few pages. */
export function dedupRatio(size: number, copies: number): number {
  const pages = Math.max(1, Math.ceil(size / PAGE_BYTES))
  return pages / uniqueIn(pages, copies, halvingsFor(size, copies))
}
