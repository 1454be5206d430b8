/** How much data a plan creates and reads. Pure. */

import { transferOf } from '../operations.ts'
import { type AgentCause, causeOf, describeAgentCause } from '../results/causes.ts'
import { supports } from '../schemes.ts'
import type { ExecuteWork, ObjectSet, StageWork, TreeSpec, WorkloadOp } from '../types.ts'
import { collectionsOf } from './collections.ts'
import { pathsOf, patternsOf } from './glob.ts'
import { matchesAny } from './matching.ts'
import { readable } from './sizes.ts'

/** Number of files in a folder tree. */
export function treeFiles({ width, depth, distribution, filesPerDir }: TreeShape): number {
  let folders = 0
  for (let level = 1; level <= depth; level++) folders = (distribution === 'all' ? folders : 0) + width ** level
  return folders * filesPerDir
}

type TreeShape = Pick<TreeSpec, 'width' | 'depth' | 'distribution' | 'filesPerDir'>

export function meanBytes({ size }: Pick<ObjectSet, 'size'>): number {
  if (size.kind === 'fixed') return size.bytes
  return size.kind === 'uniform' ? (size.min + size.max) / 2 : Math.min(size.max, Math.max(size.min, size.mean))
}

/** Whether the path of an op may match objects of a set. It is quick for any number of objects. */
export function mayMatch(op: WorkloadOp, set: ObjectSet | TreeSpec): boolean {
  const [collection] = collectionsOf('count' in set ? [set] : [], 'count' in set ? [] : [set], 'concurrent', {
    agent: '',
  })
  return collection !== undefined && matchesAny(collection, pathsOf(op)) !== false
}

/** Assumed for objects that the plan hasn't prepared. */
const SMALL_BYTES = 4096

/** A low estimate of what one operation of a mix moves. With 3 stats for each put of 1 MiB, that is 256 KiB. */
export function leastMeanBytes(mix: readonly WorkloadOp[], { prepared, trees }: ExecuteWork): number {
  const bytesOf = (op: WorkloadOp): number => {
    if (transferOf(op.op) === undefined) return 0
    if (op.size !== null) return meanBytes({ size: op.size })

    const sizes = [...prepared, ...trees].filter((set) => set.isRepeat !== true && mayMatch(op, set)).map(meanBytes)
    const block = op.blockBytes ?? op.rangeBytes
    if (block !== null) sizes.push(block)
    return sizes.length === 0 ? SMALL_BYTES : Math.min(...sizes)
  }

  const weights = mix.reduce((sum, { weight }) => sum + weight, 0)
  return mix.reduce((sum, op) => sum + (op.weight / weights) * bytesOf(op), 0)
}

/** Null unless a workload reads so little data that it may come from the memory of the host. */
export function fitsInMemory(work: StageWork, hostBytes: number | null): AgentCause | null {
  const bytes = cachedBytes(work)
  if (bytes === 0 || hostBytes === null || bytes > hostBytes) return null
  return causeOf('FITS_IN_MEMORY', { size: readable(bytes), memory: readable(hostBytes) })
}

/** The same as a sentence. */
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

/** The same for `file:` and `direct:`. */
function placeOf(uri: string): string {
  return uri.slice(uri.indexOf(':'))
}
