/** Describes the files that an entry will use, without listing them. Pure. */

import type { Collection } from '../../../../work/objects/collections.ts'
import { numberAt, type Selection } from '../../../../work/objects/selection.ts'
import { hashHex } from '../../../../work/random.ts'
import type { Touch } from '../../../../work/touches.ts'
import type { Listing } from '../../../lanes/jobs.ts'
import { ListedNames } from '../../../lanes/load/parts.ts'

/** Where some files are. */
export interface FileList extends Pick<Touch, 'list' | 'pieces'> {
  /** Their URIs begin with one of these, equally often. */
  readonly starts: readonly string[]
}

/** A touch before its stage has run. */
export interface FileGroup extends FileList, Pick<Touch, 'files' | 'order'> {
  /** Of its entry. */
  readonly position: number
  /** Its share of the entry's operations. */
  readonly share: number
  /** Operations for one pass. */
  readonly items: number
  /** URIs of a few files, if `items` counts files only because their sizes are unknown. */
  readonly unsized?: readonly string[]
}

const SAMPLES = 64
/** The tag of the run and the agent in the name of a put. */
const MAKER = /obj_[0-9a-f]{16}_[0-9a-f]{8}_/

/**
 * Returns at most 64 sample positions below `count`: the first, the last, and some between them. They are unevenly spaced, because even
 * steps might all fall into one shard.
 */
export function samplesBelow(count: number): number[] {
  if (count <= SAMPLES) return Array.from({ length: count }, (_, at) => at)

  const between = Array.from({ length: SAMPLES - 1 }, (_, at) => Math.floor(count * ((at * Math.SQRT2) % 1)))
  return [...between, count - 1]
}

/** Returns the longest prefix that all these paths share. */
export function commonStart(paths: readonly string[]): string {
  let start = paths[0] ?? ''
  for (const path of paths) {
    while (!path.startsWith(start)) start = start.slice(0, -1)
  }
  return start.isWellFormed() ? start : start.slice(0, -1)
}

/** Describes the selected files of a prepared set by the common prefix of their URIs and a hash of sample names. */
export function preparedFiles(collection: Collection, numbers: Selection): FileList {
  const paths = samplesBelow(numbers.count).map((at) => collection.pathOf(numberAt(numbers, at)))
  return listOf(collection.bases, commonStart(paths), numbers.count, paths)
}

/**
 * Describes the files of a listing by the common prefix of their URIs and a hash of sample names. For the prefix it looks at each name,
 * because a few may be in a folder of their own.
 */
export function listedFiles(listing: Listing): FileList {
  const text = Buffer.from(listing.text)
  const offsets = new Uint32Array(listing.offsets)

  let length = offsets[1] ?? 0
  for (let at = 1; at < listing.count && length > 0; at++) {
    const from = offsets[at] ?? 0
    const most = Math.min(length, (offsets[at + 1] ?? 0) - from)
    length = 0
    while (length < most && text[from + length] === text[length]) length++
  }

  const names = new ListedNames(listing)
  const paths = samplesBelow(listing.count).map((at) => names.pathOf(at))
  return listOf(listing.bases, commonStart([text.toString('utf8', 0, length), ...paths]), listing.count, paths)
}

function listOf(bases: readonly string[], start: string, count: number, samples: readonly string[]): FileList {
  const [maker = '', ...others] = new Set(samples.map((path) => MAKER.exec(path)?.[0] ?? ''))
  return {
    starts: bases.map((base) => base + start),
    list: hashHex(`${count} ${samples}`),
    pieces: others.length === 0 ? { maker } : {},
  }
}

/**
 * Returns the label for the part of a prepared set that has every `step`-th file, beginning at `first`, such as `{ "number % 4": "1" }`.
 * Empty if `step` is 1.
 */
export function everyNth(first: number, step: number): Touch['pieces'] {
  return step === 1 ? {} : { [`number % ${step}`]: String(first % step) }
}

/**
 * Returns the harmonic mean of the number of blocks in files of these sizes; 1 without sizes. That mean allows for an entry that chooses a
 * file first and then a block, and so repeats the blocks of small files sooner.
 */
export function blocksOfEach(sizes: readonly number[], block: number): number {
  const chances = sizes.reduce((sum, size) => sum + 1 / Math.max(1, Math.floor(size / block)), 0)
  return sizes.length === 0 ? 1 : sizes.length / chances
}
