/** Object storage answers the delete of a missing object with a success. So a cleanup lists the prepared objects that may be missing. */

import { codeOf } from '../../../shared/io-errors.ts'
import type { Leftovers } from '../../../work/inventory/sources.ts'
import { numbersByPath, type Section } from '../../../work/objects/sections.ts'
import { has, newPage, PAGE_NUMBERS, type Page, type Selection } from '../../../work/objects/selection.ts'
import { causeOf } from '../../../work/results/causes.ts'
import { batchesOf } from '../../engine/listings/inquiry.ts'
import type { LaneContext } from '../../lanes/lane.ts'
import type { CollectionStores } from '../../lanes/load/parts.ts'
import type { Store } from '../../stores/types.ts'
import { addressIn, deleteByName, numbersIn } from './by-name.ts'
import { objectsOf } from './listing.ts'
import { rangeOf } from './prepared-share.ts'

/**
 * Lists the storage, and yields in batches the names of those unsure prepared objects (they may be missing) that do exist. It covers one
 * section (a path prefix) below the collection's base URI number `at`. If the credentials may not list, it warns and yields all that may
 * exist. Otherwise it deletes by name what this run has tried to write and the listing lacks, because a listing may lag.
 */
export async function* unsureObjects(
  lane: LaneContext,
  { collection, stores }: CollectionStores,
  at: number,
  section: Section,
  { unsure, tried }: Leftovers,
): AsyncIterable<readonly string[]> {
  const numbersAmong = (selection: Selection): IteratorObject<number> =>
    numbersIn(section.shares).filter((number) => has(selection, number) && collection.baseOf(number) === at)
  const numberOf = numbersByPath(collection, () => true)
  const listed = new NumberSet()

  const deleteUnlisted = async (): Promise<void> => {
    if (tried.count === 0) return

    const unlisted = numbersAmong(tried).filter((number) => !listed.has(number))
    const addresses = unlisted.map((number) => addressIn(collection, number))
    // Other lanes work on other sections at the same time.
    await deleteByName(lane, addresses, 1)
  }

  try {
    for await (const names of objectsOf(lane, stores[at] as Store, rangeOf(collection, at, section, unsure))) {
      for (const name of names) listed.add(numberOf(name))
      yield names
    }
  } catch (error) {
    if (codeOf(error) !== 'FORBIDDEN') {
      await deleteUnlisted()
      throw error
    }
    lane.warn(causeOf('DELETES_UNSURE', {}))
    const paths = numbersAmong(unsure).map((number) => collection.pathOf(number))
    return yield* batchesOf(paths)
  }
  await deleteUnlisted()
}

/** Keeps one bit for each number, because a section may have millions of objects. */
class NumberSet {
  readonly #pages = new Map<number, Page>()

  add(number: number): void {
    const page = this.#pages.getOrInsertComputed(Math.floor(number / PAGE_NUMBERS), newPage)
    const bit = number % PAGE_NUMBERS
    page[bit >>> 5] = (page[bit >>> 5] ?? 0) | (1 << (bit & 31))
  }

  has(number: number): boolean {
    const bit = number % PAGE_NUMBERS
    const word = this.#pages.get(Math.floor(number / PAGE_NUMBERS))?.[bit >>> 5] ?? 0
    return (word & (1 << (bit & 31))) !== 0
  }
}
