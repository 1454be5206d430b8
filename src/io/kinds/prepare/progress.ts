/** How far a prepare is. It counts bytes, because a few large objects may all end in its last second. */

import { sum } from '../../../shared/numbers.ts'
import type { Collection } from '../../../work/objects/collections.ts'
import { numberAt, type SetShare } from '../../../work/objects/selection.ts'
import { objectsIn } from '../../../work/objects/shares.ts'
import { objectsDone, totalsOf, unfinishedBytesOf } from '../../engine/meters/gauge.ts'
import { samplesBelow } from '../../engine/meters/touches/groups.ts'
import type { Board } from '../../lanes/counters/board.ts'

/** An empty object takes time too, so each one counts as this many bytes more than it has. */
const OBJECT_BYTES = 4096
/** Until the last object is complete. Sizes may be estimates, and an upload waits for its answer after its last byte. */
const UNFINISHED_SHARE_MAX = 0.99

/**
 * Returns a function that gives the fraction of this agent's prepare that is done, 0..1, by bytes and objects. `keptCounts`: the objects of
 * each collection that were there already.
 */
export function progressOfPrepare(
  boards: readonly Board[],
  collections: readonly Collection[],
  shares: readonly SetShare[],
  keptCounts: BigInt64Array,
): () => number {
  const count = objectsIn(shares)
  // The bytes of a sparse file take no time.
  if (shares.some(({ index }) => collections[index]?.isSparse)) return () => objectsDone(boards, count)

  const sets = [...Map.groupBy(shares, ({ index }) => index)].map(([index, own]) => {
    const bytes = sum(own, (share) => bytesIn(share, collections[index]))
    return { index, bytes, meanBytes: bytes / Math.max(1, objectsIn(own)) }
  })
  const allBytes = sum(sets, ({ bytes }) => bytes) + count * OBJECT_BYTES

  return () => {
    const ofObjects = objectsDone(boards, count)
    if (ofObjects === 1) return 1

    const kept = sum(sets, ({ index, meanBytes }) => meanBytes * Number(keptCounts[index] ?? 0))
    const bytes = kept + totalsOf(boards).bytes + unfinishedBytesOf(boards) + ofObjects * count * OBJECT_BYTES
    return Math.min(Math.max(UNFINISHED_SHARE_MAX, ofObjects), bytes / allBytes)
  }
}

/** From a sample, if there are many objects. */
function bytesIn({ table = null, ...share }: SetShare, collection: Collection | undefined): number {
  const sizes = samplesBelow(share.count).map((at) => collection?.sizeOf(numberAt({ ...share, table }, at)) ?? 0)
  return (share.count * sum(sizes, (size) => size)) / Math.max(1, sizes.length)
}
