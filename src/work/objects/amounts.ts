/** How much data a plan creates and reads, which sets an op may use, and whether that data fits into a host's memory. Pure. */

import { oncePer } from '../../shared/once-per.ts'
import { supports } from '../../shared/schemes.ts'
import { placeOf } from '../../shared/uri.ts'
import { movesData, OPERATIONS, transferOf } from '../operations.ts'
import { type AgentCause, causeOf, describeAgentCause } from '../results/causes.ts'
import type { ExecuteWork, ObjectSet, StageWork, TreeSpec, WorkloadOp } from '../types.ts'
import { collectionOf, hasObjects } from './collections.ts'
import { keyOfPaths, pathsOf, patternsOf } from './glob.ts'
import { matchesAny } from './matching.ts'
import { remembered } from './selection.ts'
import { binaryBytesText } from './sizes.ts'

/** Number of files in a folder tree. */
export function treeFiles({ width, depth, distribution, filesPerDir }: TreeShape): number {
  let folders = 0
  for (let level = 1; level <= depth; level++) folders = (distribution === 'all' ? folders : 0) + width ** level
  return folders * filesPerDir
}

type TreeShape = Pick<TreeSpec, 'width' | 'depth' | 'distribution' | 'filesPerDir'>

export function meanBytes({ size }: Pick<ObjectSet, 'size'>): number {
  switch (size.kind) {
    case 'fixed':
      return size.bytes
    case 'uniform':
      return (size.min + size.max) / 2
    case 'log_uniform':
      return size.min === size.max ? size.min : (size.max - size.min) / Math.log(size.max / size.min)
    case 'lognormal':
      return Math.min(size.max, Math.max(size.min, size.mean))
    case 'weighted':
      return size.choices.reduce((sum, choice) => sum + choice.share * meanBytes(choice), 0)
  }
}

/** Whether the path of an op may match objects of a set. It is quick for any number of objects. */
export function mayMatch(op: WorkloadOp, set: ObjectSet | TreeSpec): boolean {
  return remembered(matchesOfSet(set), keyOfPaths(op), () => matchesNow(op, set))
}

/** By the paths of an op. Each stage of a plan asks again. */
const matchesOfSet = oncePer((_: ObjectSet | TreeSpec) => new Map<string, boolean>())

function matchesNow(op: WorkloadOp, set: ObjectSet | TreeSpec): boolean {
  return hasObjects(set) && matchesAny(collectionOf(set), pathsOf(op)) !== false
}

/** The prepared sets from which an op may choose its objects. */
export function setsOfOp(op: WorkloadOp, { prepared, trees }: ExecuteWork): (ObjectSet | TreeSpec)[] {
  return [...prepared, ...trees].filter((set) => set.isRepeat !== true && mayMatch(op, set))
}

const DEFAULT_BLOCK_BYTES = 4096

/** The bytes of an op's block or range; 0 if it works on whole objects. */
export function blockOf({ op, rangeBytes, blockBytes = DEFAULT_BLOCK_BYTES }: WorkloadOp): number {
  return OPERATIONS[op].isOnBlocks ? blockBytes : op === 'get' ? (rangeBytes ?? 0) : 0
}

/**
 * Returns the bytes that one operation reads, writes or copies on average: `least` in the set with its smallest objects, and `most` in that
 * with its largest. Both are 0 for metadata operations. Null for whole objects that the plan hasn't prepared.
 */
export function bytesOfOp(op: WorkloadOp, work: ExecuteWork): { least: number; most: number } | null {
  const exactly = (bytes: number) => ({ least: bytes, most: bytes })
  if (!movesData(op.op) && op.op !== 'copy') return exactly(0)
  if (op.size !== null) return exactly(meanBytes({ size: op.size }))

  const block = blockOf(op)
  const sizes = setsOfOp(op, work).map(meanBytes)
  if (sizes.length === 0) return block > 0 ? exactly(block) : null

  const moved = block > 0 ? sizes.map((size) => Math.min(size, block)) : sizes
  return { least: Math.min(...moved), most: Math.max(...moved) }
}

/** Assumed for objects that the plan hasn't prepared. */
const UNKNOWN_BYTES = { least: 4096, most: 1024 * 1024 }

/** A low or high estimate of what one operation of a mix transfers. With 3 stats for each put of 1 MiB, that is 256 KiB. */
export function bytesOfMix(mix: readonly WorkloadOp[], work: ExecuteWork, bound: 'least' | 'most'): number {
  const weights = mix.reduce((sum, { weight }) => sum + weight, 0)
  const moving = mix.filter(({ op }) => movesData(op))
  return moving.reduce((sum, op) => sum + (op.weight / weights) * (bytesOfOp(op, work) ?? UNKNOWN_BYTES)[bound], 0)
}

/**
 * Returns the cause FITS_IN_MEMORY if a workload reads so little data that it may come from the host's page cache, and otherwise null.
 * `hostBytes` is the host's memory, or null if unknown.
 */
export function fitsInMemory(work: StageWork, hostBytes: number | null): AgentCause | null {
  const bytes = cachedBytes(work)
  if (bytes === 0 || hostBytes === null || bytes > hostBytes) return null
  return causeOf('FITS_IN_MEMORY', { size: binaryBytesText(bytes), memory: binaryBytesText(hostBytes) })
}

/**
 * Returns a sentence that says that a workload's data fits into the host's memory, so reads may come from the page cache. Null if it
 * doesn't: see `fitsInMemory`.
 */
export function cacheNote(work: StageWork, hostBytes: number | null): string | null {
  const found = fitsInMemory(work, hostBytes)
  return found === null ? null : describeAgentCause(found)
}

/** Bytes of the prepared objects that a workload reads through the page cache, which nothing empties before. */
function cachedBytes(work: StageWork): number {
  if (!('ops' in work) || work.dropsCache === true) return 0
  const folders = work.ops
    .filter(({ op }) => transferOf(op) === 'get')
    .flatMap((op) => patternsOf(op).map(({ folder }) => folder))
  const cached = folders.filter((uri) => supports(uri, 'pageCache')).map(placeOf)
  const isCached = ({ baseUris, isRepeat }: Pick<ObjectSet, 'baseUris' | 'isRepeat'>): boolean =>
    isRepeat !== true &&
    baseUris.map(placeOf).some((base) => cached.some((folder) => base.startsWith(folder) || folder.startsWith(base)))
  const inSets = work.prepared.filter(isCached).reduce((sum, set) => sum + set.count * meanBytes(set), 0)
  return work.trees.filter(isCached).reduce((sum, tree) => sum + treeFiles(tree) * meanBytes(tree), inSets)
}
