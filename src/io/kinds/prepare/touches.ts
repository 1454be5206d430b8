/** What a prepare leaves in the caches of its host: the files that it writes, and the names of those that it finds. */

import { meanBytes } from '../../../work/objects/amounts.ts'
import type { Collection } from '../../../work/objects/collections.ts'
import type { SetShare } from '../../../work/objects/selection.ts'
import type { Share } from '../../../work/objects/shares.ts'
import type { Touch } from '../../../work/touches.ts'
import type { PrepareWork, StageResult } from '../../../work/types.ts'
import { everyNth, preparedFiles } from '../../engine/meters/touches/groups.ts'
import { CachePlaces, withTouches } from '../../engine/meters/touches/places.ts'

/**
 * Returns a function that adds a prepare's touches to its result: the files that it wrote or found, which may now be in this host's caches.
 * `shares`: this agent's.
 */
export function watchPrepared(
  work: PrepareWork,
  collections: readonly Collection[],
  shares: readonly SetShare[],
): (result: StageResult) => StageResult {
  const caches = new CachePlaces()
  const whole = shares.flatMap((share) => touchesOfShare(collections[share.index] as Collection, share, caches))

  return (result) => {
    const { created, existed } = result.objects
    const written = whole.map((touch) => limitedTo(created, touch))
    // The looks are in no figure, so no cache can improve them.
    const found = whole.map((touch) => ({ ...limitedTo(existed, touch), op: 'stat', bytes: 0, skipsCache: true }))
    return withTouches(result, work.skipVerification ? written : [...written, ...found])
  }
}

function touchesOfShare(collection: Collection, share: Share, caches: CachePlaces): Touch[] {
  const { starts, list, pieces } = preparedFiles(collection, { ...share, table: null })
  const places = starts.flatMap((start) => caches.of('put', start) ?? [])

  // Agents and endpoints both take turns, so one endpoint may get the whole share.
  return places.map((place) => ({
    ...place,
    list,
    pieces: { ...pieces, ...everyNth(share.first, share.step) },
    order: 'sequential',
    files: share.count,
    count: share.count,
    bytes: collection.isSparse ? 0 : share.count * meanBytes(collection),
    passes: 1,
    warmPasses: 0,
    skipsCache: place.skipsCache || collection.isSparse,
    isDropped: false,
  }))
}

/** Results don't say in which set the files were, so each set may have had all of them. */
function limitedTo(files: number, touch: Touch): Touch {
  const passes = Math.min(1, files / touch.files)
  return { ...touch, passes, count: passes * touch.count, bytes: passes * touch.bytes }
}
