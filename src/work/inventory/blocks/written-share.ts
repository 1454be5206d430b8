/** Gives a read with `blocks: written` its blocks on one agent. Pure. It takes time for each file that the writes have reached. */

import { blockOf } from '../../objects/amounts.ts'
import { collectionOf } from '../../objects/collections.ts'
import { intersection, lastUpTo, numberAt, positionOf, type Selection } from '../../objects/selection.ts'
import { stretchOf } from '../../objects/shares.ts'
import { type AgentCause, causeOf } from '../../results/causes.ts'
import type { ExecuteWork, WorkloadOp } from '../../types.ts'
import type { Choice } from '../choices.ts'
import type { Crew, Trail } from '../inventory.ts'
import { RunTable, type WrittenBlocks } from './block-runs.ts'
import { coverOf, type Stripe } from './cover.ts'

/** The prepared files of one range, or the region of a raw device. */
export interface ReadFiles {
  readonly numbers: Selection
  /** The agents that divide the blocks. */
  readonly readers: readonly string[]
  readonly trails: readonly Trail[]
  readonly isDevice?: true
  /** Bytes of each, or of the one with a number. */
  readonly size: number | ((number: number) => number)
}

export interface WrittenShare {
  /** For each of the ReadFiles. */
  readonly blocks: readonly (readonly WrittenBlocks[])[]
  readonly causes: readonly AgentCause[]
  /** False if a block may be a hole through no fault of the storage. */
  readonly isSure: boolean
}

/** The owner of the blocks that all readers divide evenly. Any other is a position among the readers. */
const NOBODY = -1

/**
 * Describes the prepared files that an op has chosen: their numbers, their sizes, the agents that read them, and the records of the blocks
 * that were written in them (trails).
 */
export function filesOfChoice({ range, numbers, performers }: Choice): ReadFiles {
  const collection = collectionOf(range.set)
  return {
    numbers,
    readers: performers,
    trails: range.trails.filter(({ files }) => intersection(files, numbers).count > 0),
    size: collection.size.kind === 'fixed' ? collection.size.bytes : (number) => collection.sizeOf(number),
  }
}

/**
 * Divides the blocks that earlier stages wrote among the readers of an op with `blocks: written`, and returns this agent's share with
 * warnings about what is left out. With a skew, it gets all blocks; so it does outside an epoch if its share would be empty. `unusable` has
 * the records of writes in files that may be missing, or on a device that may be another one.
 */
export function writtenShare(
  all: readonly ReadFiles[],
  op: WorkloadOp,
  work: ExecuteWork,
  crew: Crew,
  unusable: readonly Trail[] = [],
): WrittenShare {
  const sharesAmong = (readers?: readonly string[]): ShareOfFiles[] =>
    all.map((files) => shareOfFiles({ ...files, ...(readers && { readers }) }, op, work, crew.agent))

  // The hot blocks of a skew are the same for all. An agent without a share must not idle through a timed stage.
  let shares = op.skew === undefined ? sharesAmong() : []
  if (work.isEpoch !== true && shares.every(({ blocks }) => blocks.length === 0)) shares = sharesAmong([crew.agent])

  const entry = op.name ?? op.op
  const trails = all.flatMap((files) => files.trails)
  const unknown = [...unusable, ...trails.filter(({ isPartial }) => isPartial)]
  const writers = [...new Set(unknown.map(({ agent }) => agent))].join(', ')
  const bytes = shares.reduce((sum, { leftOutBytes }) => sum + leftOutBytes, 0)

  const causes: AgentCause[] = []
  if (writers !== '') causes.push(causeOf('WRITTEN_BLOCKS_UNKNOWN', { entry, writers }))
  if (shares.some(({ isPartial }) => isPartial)) causes.push(causeOf('WRITTEN_BLOCKS_SCATTERED', { entry }))
  if (bytes > 0) causes.push(causeOf('WRITTEN_BYTES_LEFT_OUT', { entry, bytes }))
  if (shares.every(({ blocksOfAll }) => blocksOfAll === 0)) causes.push(causeOf('NO_WRITTEN_BLOCKS', { entry }))

  return { blocks: shares.map(({ blocks }) => blocks), causes, isSure: trails.every((trail) => isStored(trail, crew)) }
}

/** A writer that is gone may have taken its cache with it. */
function isStored({ op, agent, runs, isSure, incarnation }: Trail, { gone = [], incarnations }: Crew): boolean {
  const isAlive = !gone.includes(agent) && incarnation === (incarnations?.[agent] ?? 0)
  return runs.length === 0 || (isSure && (isAlive || Boolean(op.syncs)))
}

interface ShareOfFiles {
  readonly blocks: readonly WrittenBlocks[]
  readonly blocksOfAll: number
  readonly leftOutBytes: number
  readonly isPartial: boolean
}

function shareOfFiles(files: ReadFiles, op: WorkloadOp, work: ExecuteWork, agent: string): ShareOfFiles {
  const { numbers, readers, trails } = files
  const rank = (readers.indexOf(agent) + (work.shift ?? 0)) % readers.length
  const hasOwners = readers.length > 1 && (work.shift !== undefined || mirrorsLastWrite(files, op))
  const walks = trails.flatMap((trail) => walksOf(trail, files, op, hasOwners ? readers.indexOf(trail.agent) : NOBODY))

  const own = new RunTable()
  const common = new RunTable()
  const totals = { blocksOfAll: 0, leftOutBytes: 0, isPartial: false }
  for (const [number, stripes] of byFile(walks)) {
    const position = positionOf(numbers, number)
    const size = sizeOf(files, number)
    if (position < 0 || size === 0) continue

    const block = Math.min(size, blockOf(op))
    const { patches, bytes, isPartial } = coverOf(stripes, block, size)
    for (const patch of patches) {
      if (patch.owner === rank) own.add(position, patch)
      if (patch.owner === NOBODY) common.add(position, patch)
    }

    const count = patches.reduce((sum, { width, rows }) => sum + width * rows, 0)
    totals.blocksOfAll += count
    totals.leftOutBytes += bytes - count * block
    totals.isPartial ||= isPartial
  }

  const ofAll = common.finish()
  const blocks = [
    { ...own.finish(), writer: readers[rank] },
    { ...ofAll, share: stretchOf(ofAll.share, rank, readers.length, op.order === 'interleaved') },
  ]
  return { ...totals, blocks: blocks.filter(({ share }) => share.count > 0) }
}

/** Whether each reader has written a share in the last stage, in the layout of the read. It then reads that, as a rank of IOR does. */
function mirrorsLastWrite({ readers, trails }: ReadFiles, read: WorkloadOp): boolean {
  const isAlike = ({ op }: Trail): boolean => (op.order === 'interleaved') === (read.order === 'interleaved')
  const last = trails.filter(({ sequence, runs }) => sequence === trails.at(-1)?.sequence && runs.length > 0)
  const writers = new Set(last.map(({ agent }) => agent))
  return last.every(isAlike) && readers.every((agent) => writers.has(agent))
}

const sizeOf = ({ size }: ReadFiles, number: number): number => (typeof size === 'number' ? size : size(number))

/** The stripes of one run, in rising order of their files' numbers. */
type Walk = Iterator<{ readonly number: number; readonly stripe: Stripe }>

function walksOf(trail: Trail, files: ReadFiles, read: WorkloadOp, owner: number): Walk[] {
  if (trail.runs.length === 0) return []

  const block = blockOf(trail.op)
  const origin = (trail.op.device?.offset ?? 0) - (read.device?.offset ?? 0)
  // The region of a write on a device may be larger than that of the read.
  const written = files.isDevice ? { ...files, size: Number.MAX_SAFE_INTEGER } : files
  const fileOf = filesByItem(trail.files, written, block)

  return trail.runs.map(function* ([first, step, count]): Walk {
    for (let done = 0; done < count;) {
      const item = first + done * step
      const { number, firstItem } = fileOf(item)
      const size = sizeOf(written, number)
      const taken = Math.min(count - done, Math.ceil((firstItem + blocksIn(size, block) - item) / step))
      done += taken

      const bytes = Math.min(size, block)
      const pieces = step === 1 ? { bytes: bytes * taken, count: 1 } : { bytes, count: taken }
      yield { number, stripe: { start: origin + (item - firstItem) * block, period: step * block, owner, ...pieces } }
    }
  })
}

/** A file that is smaller than a block has one short block. */
const blocksIn = (size: number, block: number): number => Math.max(1, Math.floor(size / block))

function filesByItem(
  numbers: Selection,
  { size }: ReadFiles,
  block: number,
): (item: number) => { number: number; firstItem: number } {
  if (typeof size === 'number') {
    const blocks = blocksIn(size, block)
    return (item) => ({ number: numberAt(numbers, Math.floor(item / blocks)), firstItem: item - (item % blocks) })
  }

  const starts = new Float64Array(numbers.count)
  for (let at = 1; at < starts.length; at++) {
    starts[at] = (starts[at - 1] as number) + blocksIn(size(numberAt(numbers, at - 1)), block)
  }
  return (item) => {
    const position = lastUpTo(starts, item)
    return { number: numberAt(numbers, position), firstItem: starts[position] as number }
  }
}

/** The stripes of each file, in the order of their walks. It holds only one stripe of each walk at a time. */
function* byFile(walks: readonly Walk[]): Iterable<[number, Stripe[]]> {
  const waiting = new Map<number, { walk: number; stripe: Stripe }[]>()
  const advance = (walk: number): void => {
    const next = (walks[walk] as Walk).next()
    if (next.done) return

    const all = waiting.get(next.value.number) ?? []
    all.push({ walk, stripe: next.value.stripe })
    waiting.set(next.value.number, all)
  }
  for (const walk of walks.keys()) advance(walk)

  for (let number = 0; waiting.size > 0; number++) {
    const found = waiting.get(number)
    if (found === undefined) continue

    waiting.delete(number)
    yield [number, found.sort((a, b) => a.walk - b.walk).map(({ stripe }) => stripe)]
    for (const { walk } of found) advance(walk)
  }
}
