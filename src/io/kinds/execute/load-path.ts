/** Says how the operations of a workload go to the storage, for `watchReach`. */

import { type LoadPath, SAMPLES_MAX } from '../../engine/meters/reach.ts'
import { isRead } from '../../engine/objects/drop-cache.ts'
import type { SourcePlan } from '../../engine/objects/sources.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { isOnRawDevice, placesOf } from '../../shared/objects/glob.ts'
import { numberAt } from '../../shared/objects/selection.ts'
import { transferOf } from '../../shared/operations.ts'
import { CACHEABLE_OPS, type WriteMode } from '../../shared/results/evidence.ts'
import { localPath, supports } from '../../shared/schemes.ts'
import type { ExecuteWork, WorkloadOp } from '../../shared/types.ts'

const isBuffered = (op: WorkloadOp): boolean => placesOf(op).some((uri) => supports(uri, 'pageCache'))

/** `plan`: null for a log or a script, whose files aren't searched for holes. */
export function loadPathOf(work: ExecuteWork, plan: SourcePlan | null, listings: readonly Listing[]): LoadPath {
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
    samples:
      plan === null || work.ops.some(isOnRawDevice)
        ? []
        : samplesOf(work, plan, listings).flatMap((uri) => localPath(uri) ?? []),
  }
}

function syncOf({ syncs }: WorkloadOp, { syncsScripted }: ExecuteWork): WriteMode['sync'] {
  if (syncs === true || syncsScripted === true) return 'each'
  return syncs === 'end' ? 'later' : 'never'
}

/** Up to SAMPLES_MAX numbers below `count`, evenly spread. */
function spread(count: number): number[] {
  const length = Math.min(count, SAMPLES_MAX)
  return Array.from({ length }, (_, at) => Math.floor((at * count) / length))
}

/** URIs of a few objects of each entry that reads. */
function samplesOf({ ops }: ExecuteWork, { sources, collections }: SourcePlan, listings: readonly Listing[]): string[] {
  const uris = sources.flatMap((source, position) => {
    if (!isRead(ops[position])) return []
    if (source.kind === 'listing') return listedIn(listings[source.listing])
    if (source.kind !== 'collections') return []
    return source.parts.slice(0, SAMPLES_MAX).flatMap(({ collection, numbers }) => {
      const all = collections[collection]
      if (all === undefined) return []
      return spread(numbers.count).map((at) => {
        const number = numberAt(numbers, at)
        return all.bases[all.baseOf(number)] + all.pathOf(number)
      })
    })
  })
  return [...new Set(uris)].slice(0, 4 * SAMPLES_MAX)
}

function listedIn(listing: Listing | undefined): string[] {
  if (listing === undefined) return []
  const [offsets, baseOf] = [new Uint32Array(listing.offsets), new Uint16Array(listing.baseOf)]
  const nameAt = (at: number): string => Buffer.from(listing.text).toString('utf8', offsets[at], offsets[at + 1])
  return spread(listing.count).map((at) => listing.bases[baseOf[at] ?? 0] + nameAt(at))
}
