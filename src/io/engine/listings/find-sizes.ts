/** Asks the storage for the sizes of listed objects. */

import { ListedNames } from '../../lanes/load/parts.ts'
import { FileStore } from '../../stores/file.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { ObjectRef } from '../../stores/types.ts'
import type { Reader } from './listing.ts'
import type { ListedObjects } from './survey.ts'

/** Sizes that are asked for at the same time. */
const SIZES_AT_ONCE = 64

/**
 * Asks the storage for the sizes that a listing lacks, and writes them into the listing, so later stages have them too. `numbers`: the
 * objects to ask about; null for all.
 */
export async function findSizes(
  listing: ListedObjects['listing'],
  numbers: number[] | null,
  reader: Reader,
): Promise<void> {
  const sizes = new Float64Array(listing.sizes)
  const names = new ListedNames(listing)
  const left = numbers?.values() ?? sizes.keys()

  const askNext = async (): Promise<void> => {
    const ref = new ObjectRef()
    const place = { dir: '', name: '' }
    for (const number of left) {
      if (names.sizeOf(number) >= 0) continue
      const store = reader.open(listing.bases[names.baseOf(number)] ?? '')
      names.locate(number, place)
      ref.name(place.dir, place.name)
      if (store instanceof FileStore) reader.blockUntilLeased()
      sizes[number] = store instanceof FileStore ? store.sizeOf(ref) : await (store as HttpStore).findSize(ref)
      reader.beat()
    }
  }
  await Promise.all(Array.from({ length: SIZES_AT_ONCE }, askNext))
}
