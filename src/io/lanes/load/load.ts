/**
 * The description of a load: everything that a lane needs to choose its operations alone. Lanes on files read it in C (native/load.h),
 * lanes on object storage through picker.ts.
 *
 * An entry is one kind of operation, and its parts are the sets of objects that it works on. C calls them `Entry` and `Part`. An entry
 * numbers the files or blocks of all its parts in a row; each of these is an item, and its order says which item comes next.
 *
 * Example: with two parts of 100 and 50 items, item 103 is item 3 of the second part. If this agent's share of that part is every second
 * object from 1, that is position 1 + 2 * 3 = 7. Unless the part shuffles or selects its numbers, the object is `prepared-00000007.dat`.
 */

import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import type { WrittenBlocks } from '../../../work/inventory/blocks/block-runs.ts'
import type { JobPosition } from '../../../work/lanes/job-positions.ts'
import type { Collection } from '../../../work/objects/collections.ts'
import type { Pattern } from '../../../work/objects/glob.ts'
import { lastUpTo, type Selection } from '../../../work/objects/selection.ts'
import type { Partition, Share } from '../../../work/objects/shares.ts'
import type { Skew } from '../../../work/objects/skew.ts'
import type { DataSpec, SizeSpec, WorkloadOp } from '../../../work/types.ts'
import type { DeviceFile, Purpose, Step } from '../../stores/operation.ts'
import type { Listing } from '../jobs.ts'

export type Naming =
  /** `isSized`: the objects have the sizes in the plan. */
  | { readonly kind: 'numbered'; readonly collection: Collection; readonly index: number; readonly isSized: boolean }
  | { readonly kind: 'listed'; readonly listing: Listing; readonly index: number }
  /** `data/` gives `data/obj_…`, `data/new-*` gives `data/new-obj_…`. Endpoints take turns. `maker`: the entry that creates them. */
  | {
      readonly kind: 'new'
      readonly places: readonly Pattern[]
      readonly maker: number
      readonly shards: number
      readonly hasLaneFolders: boolean
    }
  /** The folders themselves, in turn. */
  | { readonly kind: 'folders'; readonly places: readonly Pattern[] }

/**
 * One set of objects. In the order `random`, its `Partition` chooses positions. In the others, its share (`first`, `step`, `count`) lists them.
 *
 * The fields `blocks`, `starts` and `written` say what an item is. They follow C's flat `Part`, so at most one of them is set:
 *
 * | an item is                            | the field that is set | example                                                  |
 * | ------------------------------------- | --------------------- | -------------------------------------------------------- |
 * | a whole object                        | none                  | item 5 is the share's object 5                           |
 * | a block, and all files have as many   | `blocks` is above 0   | with 4, item 5 is block 1 of file 1                      |
 * | a block, and the files differ in size | `starts` isn't null   | with [0, 2, 3], item 5 is block 2 of file 2              |
 * | one of the blocks that were written   | `written` is there    | `blockAt(written, 5)` gives the file and block of item 5 |
 */
export interface LoadPart extends Partition {
  readonly naming: Naming
  /** The contents that the objects may have. Writes use the first. */
  readonly forms: readonly DataSpec[]
  /** The variant that reads must find. */
  readonly variant: number
  /** For objects whose exact size is unknown: reads must find a size within one of these. Default: any. */
  readonly possibleSizes?: readonly SizeSpec[] | undefined
  /** Puts give the files their size without writing them. */
  readonly isSparse: boolean
  readonly items: number
  /** Positions are shuffled among `all` with this seed; -1: they aren't. */
  readonly shuffle: number
  readonly all: number
  /** In the order `once`: the names are cut into one pile for each lane, so that lanes work in different folders (piles.ts). */
  readonly hasPiles: boolean
  /** The number of blocks in each file, or 0. */
  readonly blocks: number
  /** The first item of each file, or null. */
  readonly starts: Float64Array | null
  /** The only blocks that are items, with `blocks: written` in the plan. */
  readonly written?: WrittenBlocks
  /** The number at each position. Null: they are the same. */
  readonly numbers: Selection | null
}

/**
 * How a lane chooses its next item. A job's stretch is its own share of the items.
 *
 * - `random`: any item. `skewed`: the same, but some more often than others.
 * - `once`: each item once, from a cursor that all lanes share.
 * - `stretch`: one after another from the job's stretch, again and again unless it is an epoch. `drawn`: any from that stretch.
 * - `fresh`: each lane counts up, and so makes new names.
 */
export type Order = 'random' | 'once' | 'stretch' | 'fresh' | 'skewed' | 'drawn'

export interface LoadEntry extends Purpose {
  readonly step: Step
  /** Null in prepares and cleanups. */
  readonly spec: WorkloadOp | null
  readonly order: Order
  /** Null unless the order is `skewed`. */
  readonly skew: Skew | null
  readonly isEpoch: boolean
  readonly parts: readonly LoadPart[]
  /** Most items that a lane takes from the cursor at once. */
  readonly batch: number
  /** Seed that shuffles the items of the cursor or of a stretch; -1: they stay in order. */
  readonly shuffle: number
  /** Most lanes that perform it at the same time; 0: all. */
  readonly limit: number
  /** Bytes of a block or range; 0: whole objects. */
  readonly block: number
  /** The positions of the entries whose new objects it uses too, if the same lane has created them. C calls them `own`. */
  readonly makers: readonly number[]
  readonly verifies: boolean
  /** A put writes nothing if its object exists, and has the right size. */
  readonly keepsExisting: boolean
  /** All lanes have the same stretch, and go through it once with one cursor. */
  readonly sharesStretch: boolean
  /** The items of one of the jobs that perform it. In a stage without jobs, each lane counts as one. */
  stretchOf(job: number, jobs: number): Share
}

const NO_SHARE: Share = { first: 0, step: 1, count: 0 }

/** Creates a part: a set of objects, of which the agent uses the positions of `share`, in order. `more` overrides the defaults. */
export function newPart(
  naming: Naming,
  forms: readonly DataSpec[],
  share = NO_SHARE,
  more: Partial<LoadPart> = {},
): LoadPart {
  const { first, step, count } = share
  // A random choice stays in the share: its range is from 0 to the share's end, its units are single objects, and no choice is foreign.
  const partition: Partition = { first, step, count, low: 0, end: first + count * step, run: 1, foreign: 0 }
  const wholeObjects = { items: count, blocks: 0, starts: null }
  const inOrder = { shuffle: -1, all: 0, numbers: null, hasPiles: false }
  return {
    naming,
    forms,
    variant: UNKNOWN_VARIANT,
    isSparse: false,
    ...partition,
    ...wholeObjects,
    ...inOrder,
    ...more,
  }
}

/** Creates an entry of a load (one kind of operation and its objects), with defaults for the fields that aren't given. */
export function newEntry(
  given: Pick<LoadEntry, 'name' | 'op' | 'step' | 'order' | 'parts'> & Partial<LoadEntry>,
): LoadEntry {
  return {
    // The results begin with one row for each operation, in the order of OPS. Only an entry with a row of its own needs another number.
    row: given.op,
    // No other lane needs to be told when one of its operations has ended.
    gate: null,
    spec: null,
    skew: null,
    isEpoch: false,
    batch: 1,
    shuffle: -1,
    limit: 0,
    block: 0,
    makers: [],
    verifies: false,
    keepsExisting: false,
    sharesStretch: false,
    stretchOf: () => NO_SHARE,
    ...given,
  }
}

/** Returns which shared counter gives a lane its items: 0 if all lanes have one stretch, its job's if that has several lanes, else null. */
export function sharedCursorOf({ order, sharesStretch }: LoadEntry, { index, depth }: JobPosition): number | null {
  if (sharesStretch) return 0
  return order === 'stretch' && depth > 1 ? index : null
}

/** Returns the number of files or blocks in all parts of an entry. */
export function itemsOf({ parts }: Pick<LoadEntry, 'parts'>): number {
  return parts.reduce((sum, { items }) => sum + items, 0)
}

/** The part of an item, and the item within it. */
export function partOf({ parts }: LoadEntry, item: number): [LoadPart | undefined, number] {
  let left = item
  for (const part of parts) {
    if (left < part.items) return [part, left]
    left -= part.items
  }
  return [undefined, left]
}

/** Returns which of a part's files has the item `within` that part. */
export function fileIndexOf({ starts, blocks }: LoadPart, within: number): number {
  if (starts !== null) return lastUpTo(starts, within)
  return blocks > 0 ? Math.floor(within / blocks) : within
}

/** The folder URIs of a part, one per endpoint. */
export function basesOf(naming: Naming): readonly string[] {
  if (naming.kind === 'numbered') return naming.collection.bases
  return naming.kind === 'listed' ? naming.listing.bases : naming.places.map(({ folder }) => folder)
}

/** Returns the region of a raw device that a part of a load works on. Null if the part isn't on a raw device. */
export function regionOf(naming: Naming | undefined): DeviceFile | null {
  return naming?.kind === 'listed' ? (naming.listing.region ?? null) : null
}
