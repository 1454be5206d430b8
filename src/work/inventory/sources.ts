/** What the inventory tells the lanes: which objects each entry may use, and what reads must find in them. */

import type { PreparedSet } from '../objects/collections.ts'
import type { Selection } from '../objects/selection.ts'
import type { DataSpec, SizeSpec } from '../types.ts'
import type { WrittenBlocks } from './blocks/block-runs.ts'

/** What reads must find in some objects. */
export interface Expected {
  /** The contents that they may have. Writes use the first. */
  readonly forms: readonly DataSpec[]
  /** See work/contents/variants.ts. */
  readonly variant: number
  /** They are prepared objects, and this run has written all of them. Default: no. */
  readonly isOwn?: boolean
  /** For objects whose exact size is unknown: it is within one of these. Default: any. */
  readonly possibleSizes?: readonly SizeSpec[] | undefined
  /** With `blocks: written`: the only blocks that this agent reads. */
  readonly written?: readonly WrittenBlocks[] | undefined
}

/** The objects of one set that an op may use. */
export interface PreparedPart extends Expected {
  readonly set: PreparedSet
  /** Parts with the same index have the same file for each number, so they may share open files. */
  readonly index: number
  /** True if the objects have the sizes of the set, because no put replaces them. */
  readonly isSized: boolean
  /** The same on all agents. A delete only has what is left of this agent's share. */
  readonly numbers: Selection
  /** The position of an object that the first agent has created: the others follow in turn. */
  readonly rotation: number
  /** So many positions in a row are in one folder. 1: they aren't grouped. */
  readonly run: number
}

export interface ListedPart extends Expected {
  /** Its position in `Job.listings`. */
  readonly listing: number
  /** The agents that have the same listing. Undefined: all. */
  readonly sharers: readonly string[] | undefined
}

/** The objects of one collection that an agent of a cleanup looks after. */
export interface Leftovers {
  /** Any agent may delete any of them, so these are the numbers of all agents, and the lanes divide them. */
  readonly isShared: boolean
  /** Also those that are gone, whose old versions may be left. */
  readonly all: Selection
  readonly there: Selection
  /** Also what it has made before a later prepare gave those objects to other agents. */
  readonly unsure: Selection
  /** Those of `unsure` that this run has prepared, or tried to. */
  readonly tried: Selection
  /**
   * Other sets that have some of these names on other endpoints, by their positions among the sets. If the endpoints lead to separate
   * storage systems after all, those are objects of their own.
   */
  readonly namesakes: readonly { readonly set: number; readonly numbers: Selection }[]
}

/** Where an op takes its objects from. The inventory decides this for all lanes. */
export type Source =
  | {
      readonly kind: 'objects'
      readonly prepared: readonly PreparedPart[]
      readonly listed: readonly ListedPart[]
      /** Parts of the files may never have been written, so that reads can't be verified. */
      readonly isSparse: boolean
    }
  | ({ readonly kind: 'fresh' } & Omit<Expected, 'forms'>)
  | { readonly kind: 'folders' }
