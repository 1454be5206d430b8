/** What can be wrong with the `--block-size` of a line, and how to correct it. Pure. */

import { formatCount } from '../../../shared/format.ts'
import { shortSizeText } from '../../../shared/quantities.ts'
import { type BlockSize, bytesIn, simplest, sizesFor } from '../../arguments/block-sizes.ts'
import type { LoadOp } from '../../arguments/load-values.ts'
import { directionOf, type Fault, isOnBlocks, isRandom, type LoadLine, movesData, opsIn, type Site } from './line.ts'

export const PAGE_BYTES = 4096

/** Refuses a mix of sizes that a phase can't keep, or that has sizes which no phase uses. */
export function* ofBlockMix({ phases, blockSize, once }: LoadLine, { kind }: Site): Iterable<Fault> {
  const [mix] = blockSize ?? []
  if (mix === undefined || typeof mix === 'number') return

  // On files, the size is also that of the calls of a put or a get.
  const users = opsIn(...phases).filter((op) => isOnBlocks(op) || (kind === 'files' && movesData(op)))
  const directions = users.map(directionOf)
  const idle = mix.find(({ direction }) => direction !== undefined && !directions.includes(direction))?.direction
  if (idle !== undefined) {
    const used = mix.filter(({ direction }) => direction !== idle).map(({ direction, ...share }) => share)
    yield {
      why: `--block-size has a size for ${idle}s, but no phase ${idle}s blocks`,
      cure: { blockSize: used.length === 0 ? null : [simplest(used)] },
    }
  }

  const weighted = users.filter((op) => sizesFor(mix, directionOf(op)).length > 1)
  const inOrder = weighted.find((op) => !isRandom(op))
  if (inOrder !== undefined) {
    yield {
      why: `Weights in --block-size are for randread and randwrite, but ${inOrder} goes through its data in order`,
      cure: cureOfWeights(mix, inOrder, weighted),
    }
  }
  if (once && weighted.length > 0) {
    yield { why: "--once uses each block once, so it can't keep the weights of --block-size", cure: { once: false } }
  }
}

/** If the random phases only have the other direction, they keep the weights. Otherwise the line gets the most frequent size. */
function cureOfWeights(mix: BlockSize, inOrder: LoadOp, weighted: readonly LoadOp[]): Partial<LoadLine> {
  const own = directionOf(inOrder)
  const other = own === 'read' ? 'write' : 'read'
  const random = weighted.filter(isRandom).map(directionOf)
  if (random.includes(other) && !random.includes(own)) {
    return { blockSize: [sizesFor(mix, other).map((share) => ({ ...share, direction: other }))] }
  }

  const [usual] = sizesFor(mix, own).toSorted((a, b) => b.weight - a.weight)
  return { blockSize: usual === undefined ? null : [usual.bytes] }
}

/** Refuses blocks that direct I/O can't use, or that are larger than their file. */
export function* ofBlocks(
  { phases, size, blockSize, target }: LoadLine,
  { kind }: Site,
  { sectorBytes = 512 }: { readonly sectorBytes?: number },
): Iterable<Fault> {
  const odd = bytesIn(blockSize).find((bytes) => bytes % sectorBytes !== 0)
  if (blockSize !== null && odd !== undefined && (kind === 'device' || target.startsWith('direct:'))) {
    const rounded = (bytes: number): number => (bytes === odd ? PAGE_BYTES * Math.ceil(bytes / PAGE_BYTES) : bytes)
    const sizes = blockSize.map((one) =>
      typeof one === 'number'
        ? rounded(one)
        : simplest(one.map((share) => ({ ...share, bytes: rounded(share.bytes) }))),
    )
    const why = `Direct I/O needs a --block-size that is a multiple of ${sectorBytes} bytes, not ${formatCount(odd)}`
    yield { why, cure: { blockSize: [...new Set(sizes)] } }
  }
  if (size === null || !opsIn(...phases).some(isOnBlocks)) return

  const largest = Math.max(1, ...bytesIn(blockSize))
  if (size.includes(0)) yield { why: 'With --size 0, there is no block to read or write', cure: { size: null } }
  if (Math.min(...size) < largest) {
    const why = `--block-size ${shortSizeText(largest)} is larger than --size ${shortSizeText(Math.min(...size))}`
    yield { why, cure: { size: [...new Set(size.map((bytes) => Math.max(bytes, largest)))] } }
  }
}
