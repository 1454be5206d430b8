/** Object storage answers the delete of a missing object with a success. So a cleanup lists the prepared objects that may be missing. */

import { codeOf } from '../../../shared/io-errors.ts'
import type { Section } from '../../../work/objects/sections.ts'
import { has, type Selection } from '../../../work/objects/selection.ts'
import { causeOf } from '../../../work/results/causes.ts'
import type { LaneContext } from '../../lanes/lane.ts'
import type { CollectionStores } from '../../lanes/load/parts.ts'
import type { Store } from '../../stores/types.ts'
import { objectsOf } from './listing.ts'
import { rangeOf } from './prepared-share.ts'

const NUMBERS_AT_ONCE = 1000

/**
 * Lists the storage, and yields in batches the names of those `unsure` prepared objects (they may be missing) that do exist. It covers one
 * section (a path prefix) below the collection's base URI number `at`. If the credentials may not list, it warns and yields all that may
 * exist.
 */
export async function* unsureObjects(
  lane: LaneContext,
  { collection, stores }: CollectionStores,
  at: number,
  section: Section,
  unsure: Selection,
): AsyncIterable<readonly string[]> {
  try {
    return yield* objectsOf(lane, stores[at] as Store, rangeOf(collection, at, section, unsure))
  } catch (error) {
    if (codeOf(error) !== 'FORBIDDEN') throw error
    lane.warn(causeOf('DELETES_UNSURE', {}))
  }

  for (const { first, step, count } of section.shares) {
    for (let from = 0; from < count; from += NUMBERS_AT_ONCE) {
      const numbers = Array.from(
        { length: Math.min(NUMBERS_AT_ONCE, count - from) },
        (_, item) => first + (from + item) * step,
      )
      yield numbers
        .filter((number) => has(unsure, number) && collection.baseOf(number) === at)
        .map((number) => collection.pathOf(number))
    }
  }
}
