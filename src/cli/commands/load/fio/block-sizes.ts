/** The block sizes of a fio job, from its `bs` and `bssplit`. Pure. */

import { sum } from '../../../../shared/numbers.ts'
import {
  type BlockShare,
  type BlockSize,
  type Direction,
  MIX_SIZES_MAX,
  simplest,
  sizesFor,
} from '../../../arguments/block-sizes.ts'
import { type FioJob, noLineFor } from './job.ts'

const USUAL_BLOCK_BYTES = 4096

/** Returns the sizes of the job's requests in these directions, as a value of `--block-size`. Throws PacelineError USAGE. */
export function blockSizeOf(job: FioJob, directions: readonly Direction[]): BlockSize {
  const each = directions.map((direction) => simplest(splitOf(job, direction) ?? [plainSizeOf(job, direction)]))
  const [first = USUAL_BLOCK_BYTES] = each
  const areEqual = each.every((size) => JSON.stringify(size) === JSON.stringify(first))
  const size = areEqual
    ? first
    : directions.flatMap((direction, at) =>
        sizesFor(each[at] ?? first, direction).map((share) => ({ ...share, direction })),
      )

  if (typeof size !== 'number' && size.length > MIX_SIZES_MAX) {
    throw noLineFor(`more than ${MIX_SIZES_MAX} block sizes: ${job.typed('bssplit')}`)
  }
  return size
}

/** Returns the mean bytes of a request in this direction. */
export function meanBytesOf(size: BlockSize, direction: Direction): number {
  const shares = sizesFor(size, direction)
  return sum(shares, ({ bytes, weight }) => bytes * weight) / sum(shares, ({ weight }) => weight)
}

function plainSizeOf(job: FioJob, direction: Direction): BlockShare {
  const bytes = job.numberFor('bs', direction) ?? USUAL_BLOCK_BYTES
  if (bytes === 0) throw job.wrong('bs', 'must be at least 1')
  return { bytes, weight: 1 }
}

/**
 * Reads `bssplit` as fio does. Sizes without a percentage divide the rest in whole percents, and the most frequent size gets what is then
 * missing to 100. Each size is rounded down to a multiple of the smallest. Null if the direction has no split.
 */
function splitOf(job: FioJob, direction: Direction): BlockShare[] | null {
  const text = job.textFor('bssplit', direction)
  if (text === undefined) return null

  const parts = text.split(':').map((part) => {
    const [, size = '', percent = ''] = /^([^/]+)(?:\/(\d*))?$/.exec(part) ?? []
    const bytes = size === '' ? 0 : job.numberIn(size, 'bssplit')
    if (bytes === 0) throw job.wrong('bssplit', 'must be sizes with whole percentages, such as 4k/70:64k/30')
    return { bytes, percent: Number(percent) }
  })
  const rest = 100 - sum(parts, ({ percent }) => percent)
  if (rest < 0) throw job.wrong('bssplit', 'has percentages that add up to more than 100')

  const ofBlank = Math.floor(rest / parts.filter(({ percent }) => percent === 0).length)
  const smallest = Math.min(...parts.map(({ bytes }) => bytes))
  const shares = parts.map(({ bytes, percent }) => ({ bytes: bytes - (bytes % smallest), weight: percent || ofBlank }))

  const missing = 100 - sum(shares, ({ weight }) => weight)
  const usual = shares.toSorted((a, b) => a.weight - b.weight).at(-1)
  return shares
    .map((share) => (share === usual ? { ...share, weight: share.weight + missing } : share))
    .filter(({ weight }) => weight > 0)
}
