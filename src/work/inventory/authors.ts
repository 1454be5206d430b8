/** Says whether this run has written the contents of prepared objects. A prepare keeps any object of the right size. Pure. */

import { isRemote } from '../../shared/uri.ts'
import type { Outcome, Receipt } from './effects.ts'
import type { Inventory, ObjectRange } from './inventory.ts'

/**
 * Counts the objects of a set that a prepare found and kept instead of writing them. Null if the agents' reports don't tell. `at` is the
 * set's position in the prepare, and `sets` the number of its sets.
 */
export function keptOf({ set, makers }: ObjectRange, at: number, sets: number, { receipts }: Outcome): number | null {
  const keptBy = ({ hasKeptObjects, forInventory }: Receipt): number | undefined => {
    if (hasKeptObjects === false) return 0
    return hasKeptObjects === true && forInventory?.kept?.length === sets ? forInventory.kept[at] : undefined
  }

  // Makers take turns, so a share is new if all others were. But a lost host may have taken the contents of its files with it.
  const told = makers.agents.flatMap((agent) => receipts.get(agent) ?? [])
  const isTelling = told.length === makers.agents.length || (told.length > 0 && set.baseUris.every(isRemote))

  const counts = told.flatMap((receipt) => keptBy(receipt) ?? [])
  return isTelling && counts.length === told.length ? counts.reduce((sum, count) => sum + count, 0) : null
}

/**
 * Says who wrote those of a set's `count` objects that weren't among the `known` ones before a prepare. `kept` is how many the prepare
 * found and kept (null: unknown). Returns `this run` if it kept only the known ones, `another` if it kept all, and otherwise `unknown`.
 */
export function authorOfNew(kept: number | null, known: number, count: number): ObjectRange['author'] {
  if (kept === known) return 'this run'
  return kept === count ? 'another' : 'unknown'
}

/**
 * Returns the inventory in which this run no longer counts as the author of any file's contents. Use it after something that may have
 * changed any file, such as a power cut. Object storage isn't affected.
 */
export function withUnknownFileAuthors(inventory: Inventory): Inventory {
  const isOwnFile = ({ author, set }: ObjectRange): boolean => author === 'this run' && !set.baseUris.every(isRemote)
  return {
    ...inventory,
    ranges: inventory.ranges.map((range) => (isOwnFile(range) ? { ...range, author: 'unknown' } : range)),
  }
}
