/** An epoch: the agents read each sample once. All of them shuffle the samples alike, and each takes its share. */

import { collectionsIn } from '../shared/collections.ts'
import { Permutation } from '../shared/permutation.ts'
import { hashNumbers } from '../shared/random.ts'
import { deletionShares, isIn, objectsIn, type Share } from '../shared/shares.ts'
import type { ObjectRef, Store } from '../stores/types.ts'
import { type Chooser, ListedNames } from './choosers.ts'
import type { Job } from './jobs.ts'
import { type LaneContext, storesOf } from './lane.ts'

type EpochJob = Pick<Job, 'work' | 'context' | 'sources' | 'listings'>

/** This agent's share of each set of samples. `all`: the size of the set. */
export function epochShares({ work, context, sources, listings }: EpochJob): (Share & { readonly all: number })[] {
  const [source] = sources
  const collections = collectionsIn(work, context)
  const sets =
    source?.kind === 'collections'
      ? source.parts.map(({ collection, numbers }) => {
          const { count = 0, sharers } = collections[collection] ?? {}
          return { count: numbers?.length ?? count, sharers }
        })
      : listings.map(({ count }) => ({ count, sharers: undefined }))
  return deletionShares(work.sharing, sets, context).map((share, at) => ({ ...share, all: sets[at]?.count ?? 0 }))
}

/** Points to the sample at a position of its set. Null if a lost agent hasn't created it. */
type Pointer = (position: number, ref: ObjectRef) => Store | null

export class EpochChooser implements Chooser {
  readonly #cursors: Int32Array
  readonly #sets: readonly (Share & { readonly order: Permutation })[]
  readonly #pointers: readonly Pointer[]
  readonly #count: number
  /** Mixes the sets with each other. */
  readonly #order: Permutation

  constructor(lane: LaneContext) {
    const { seed, sequence } = lane.job.context
    this.#cursors = lane.cursors
    this.#sets = epochShares(lane.job).map((share, at) => ({
      ...share,
      order: new Permutation(share.all, hashNumbers(seed, sequence, at)),
    }))
    this.#pointers = pointersOf(lane)
    this.#count = objectsIn(this.#sets)
    this.#order = new Permutation(this.#count, hashNumbers(seed, sequence))
  }

  next(ref: ObjectRef): Store | null {
    for (;;) {
      const turn = Atomics.add(this.#cursors, 0, 1) >>> 0
      if (turn >= this.#count) return null
      const store = this.#point(this.#order.at(turn), ref)
      if (store !== null) return store
    }
  }

  #point(own: number, ref: ObjectRef): Store | null {
    let left = own
    for (const [at, { first, step, count, order }] of this.#sets.entries()) {
      if (left < count) return this.#pointers[at]?.(order.at(first + left * step), ref) ?? null
      left -= count
    }
    return null
  }
}

function pointersOf(lane: LaneContext): Pointer[] {
  const [source] = lane.job.sources
  if (source?.kind !== 'collections') {
    return lane.job.listings.map((listing, index) => {
      const names = new ListedNames(listing)
      const stores = listing.bases.map((base) => lane.openStore(base))
      return (position, ref) => {
        ref.pointToListed(names, index, position)
        ref.size = -1
        return stores[names.baseOf(position)] ?? null
      }
    })
  }
  const all = storesOf(lane)
  return source.parts.map(({ collection: index, numbers, unmade = [] }) => (position, ref) => {
    const { collection, stores } = all[index] ?? {}
    const number = numbers?.[position] ?? position
    if (collection === undefined || unmade.some((share) => isIn(share, number))) return null
    ref.point(collection, index, number)
    ref.size = source.sized ? collection.sizeOf(number) : -1
    return stores?.[collection.baseOf(number)] ?? null
  })
}
