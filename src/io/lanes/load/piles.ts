/**
 * Spreads lanes over the folders that `folder: per_lane` has made. A folder's lock lets only one lane at a time remove or rename in it.
 *
 * The sorted names are cut into one pile for each lane. A lane empties its own pile, and then helps with the next ones. The piles are
 * equal, whatever the folders are: with four folders of 30 names and three lanes, the second lane has left the second folder after 20
 * names, and the first lane enters it after 30. A large folder gets several lanes.
 *
 * A lane still takes each item from the entry's cursor, which counts them for the inventory. The piles only say which name it gets.
 */

import { Permutation } from '../../../work/objects/permutation.ts'
import { allBelow } from '../../../work/objects/selection.ts'
import { type Share, stretchOf } from '../../../work/objects/shares.ts'
import type { LaneAssignment } from '../jobs.ts'

/** Each entry has a cursor, and a count of the lanes that perform it. The counts of the piles follow those of all entries. */
const COUNTS_PER_ENTRY = 2

/**
 * Allocates the zeroed shared counters from which lanes take their next file or block: for each of a workload's `entries` ops, a few common
 * counters and one per lane.
 */
export function newCursors(entries: number, lanes: number): SharedArrayBuffer {
  return new SharedArrayBuffer(4 * entries * (COUNTS_PER_ENTRY + lanes))
}

interface StageCursors {
  readonly cursors: Int32Array
  readonly entries: readonly unknown[]
  readonly job: { readonly lanes: number }
}

/**
 * Returns a view of the shared counters, one per lane, of the workload's op at `position`. Each says how often lanes have taken from one
 * pile (a lane's range of names), also in vain. In the order `stretch`, they are the cursors of the jobs instead.
 */
export function pileCounts({ cursors, entries, job }: StageCursors, position: number): Int32Array {
  const first = COUNTS_PER_ENTRY * entries.length + position * job.lanes
  return cursors.subarray(first, first + job.lanes)
}

/**
 * Gives one lane the items of a part: first from its own range of the sorted names (its pile), then from the next lanes' piles. As
 * `take_from_piles` in native/choose.c.
 */
export class Piles {
  readonly #counts: Int32Array
  readonly #peers: LaneAssignment['peers']
  readonly #items: Share
  readonly #shuffle: number
  #current: number

  /** `shuffle`: the seed of the order within each pile; -1: the names stay sorted. */
  constructor(counts: Int32Array, peers: LaneAssignment['peers'], items: number, shuffle: number) {
    this.#counts = counts
    this.#peers = peers
    this.#items = allBelow(items)
    this.#shuffle = shuffle
    this.#current = peers.index
  }

  /** An item of the part. Call it once for each item that the cursor has given, so that one is always left. */
  take(): number {
    for (let tried = 0; tried < this.#peers.count; tried++) {
      const pile = this.#pile(this.#current)
      const at = Atomics.add(this.#counts, this.#current, 1)
      if (at < pile.count) return this.#itemIn(pile, at)

      this.#current = (this.#current + 1) % this.#peers.count
    }
    throw new RangeError('The lanes have taken more items than their piles have')
  }

  /** The items that any lane has taken from this lane's own pile. */
  *takenFromOwn(): Iterable<number> {
    const pile = this.#pile(this.#peers.index)
    const taken = Math.min(pile.count, Atomics.load(this.#counts, this.#peers.index))
    for (let at = 0; at < taken; at++) yield this.#itemIn(pile, at)
  }

  #pile(index: number): Share {
    return stretchOf(this.#items, index, this.#peers.count, false)
  }

  #itemIn({ first, count }: Share, at: number): number {
    return first + (this.#shuffle < 0 ? at : new Permutation(count, this.#shuffle).at(at))
  }
}
