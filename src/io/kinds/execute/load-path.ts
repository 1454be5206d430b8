/** Says how the operations of a workload go to the storage, for `watchCacheEvidence`. */

import { localPath, supports } from '../../../shared/schemes.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { agentFolder, collectionOf } from '../../../work/objects/collections.ts'
import { placesOf } from '../../../work/objects/glob.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import { numberAt } from '../../../work/objects/selection.ts'
import { transferOf } from '../../../work/operations.ts'
import { CACHEABLE_OPS, type WriteMode } from '../../../work/results/evidence.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import { isRead } from '../../engine/arming/drop-cache.ts'
import { type LoadPath, SAMPLES_MAX } from '../../engine/meters/cache-evidence.ts'
import type { Listing, LoadObjects } from '../../lanes/jobs.ts'

const isBuffered = (op: WorkloadOp): boolean => placesOf(op).some((uri) => supports(uri, 'pageCache'))

/**
 * Describes how a workload's I/O goes to the storage: whether its reads use the page cache, how its writes are synced, and a sample of its
 * files to search for holes. A log or a script has no sources, so it gets no sample.
 */
export function loadPathOf(work: ExecuteWork, objects: LoadObjects): LoadPath {
  const writes = work.ops.filter(({ op }) => transferOf(op) === 'put')
  const isSynced = (op: WorkloadOp): boolean => op.syncs === true || work.syncsScripted === true || !isBuffered(op)
  const hasSyncs = writes.some((op) => isSynced(op) || op.syncs === 'end')
  const readers = work.ops.some(isRead)
    ? work.ops.filter(isRead)
    : work.ops.filter(({ op }) => CACHEABLE_OPS.some((one) => one === op))
  return {
    uris: work.ops.flatMap(placesOf),
    reads: !readers.some(isBuffered) ? 'direct' : work.dropsCache === true ? 'dropped' : 'cached',
    syncs: !hasSyncs ? 'none' : writes.every(isSynced) ? 'each' : 'some',
    writes: writes.map((op) => ({ isDirect: !isBuffered(op), sync: syncOf(op, work) })),
    samples: work.ops.some(isOnRawDevice) ? [] : samplesOf(work, objects).flatMap((uri) => localPath(uri) ?? []),
  }
}

function syncOf({ syncs }: WorkloadOp, { syncsScripted, ops }: ExecuteWork): WriteMode['sync'] {
  if (syncs === true || syncsScripted === true) return 'each'
  // A log may have syncs of its own.
  if (ops.some(({ op }) => op === 'sync')) return 'later'
  return syncs === 'end' ? 'later' : 'never'
}

/** Up to `most` numbers below `count`, evenly spread. */
function spread(count: number, most: number): number[] {
  const length = Math.min(count, most)
  return Array.from({ length }, (_, at) => Math.floor((at * count) / length))
}

/** URIs of a few objects of each entry that reads. */
function samplesOf(work: ExecuteWork, objects: LoadObjects): string[] {
  const { ops } = work
  const samples = objects.sources.flatMap((source, position) => {
    if (!isRead(ops[position]) || source.kind !== 'objects') return []
    // Its files have holes, but it reads none.
    if (ops[position]?.blocks === 'written') return []

    return samplesIn({ ...source, prepared: source.prepared.slice(0, SAMPLES_MAX) }, work, objects, SAMPLES_MAX)
  })
  return [...new Set(samples.map(({ uri }) => uri))].slice(0, 4 * SAMPLES_MAX)
}

export interface Sample {
  readonly uri: string
  /** The size that a prepare gives it. 0 for a listed object. */
  readonly bytes: number
  /** The number of objects that it stands for. */
  readonly standsFor: number
}

/** Returns up to `most` objects of each of a source's prepared sets and listings. */
export function samplesIn(
  source: Extract<Source, { kind: 'objects' }>,
  { sharing }: ExecuteWork,
  { listings, context }: LoadObjects,
  most: number,
): Sample[] {
  const prepared = source.prepared.flatMap(({ set, numbers }) => {
    const all = collectionOf(set, agentFolder(sharing, context.agent))
    return spread(numbers.count, most).map((at, _, { length }) => {
      const number = numberAt(numbers, at)
      const uri = all.bases[all.baseOf(number)] + all.pathOf(number)
      return { uri, bytes: all.sizeOf(number), standsFor: numbers.count / length }
    })
  })
  return [...prepared, ...source.listed.flatMap(({ listing }) => listedIn(listings[listing], most))]
}

function listedIn(listing: Listing | undefined, most: number): Sample[] {
  if (listing === undefined) return []
  const [offsets, baseOf] = [new Uint32Array(listing.offsets), new Uint16Array(listing.baseOf)]
  const nameAt = (at: number): string => Buffer.from(listing.text).toString('utf8', offsets[at], offsets[at + 1])
  return spread(listing.count, most).map((at, _, { length }) => ({
    uri: listing.bases[baseOf[at] ?? 0] + nameAt(at),
    bytes: 0,
    standsFor: listing.count / length,
  }))
}
