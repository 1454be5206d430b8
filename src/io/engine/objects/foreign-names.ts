/** Looks for objects that this run hasn't put into a folder. */

import { isMark } from '../../kinds/cleanup/hidden-objects.ts'
import type { Containment } from '../../shared/types.ts'
import { Stores } from '../../stores/mod.ts'
import { batchesOf } from './listing.ts'

export async function hasForeignName(batches: AsyncIterable<readonly string[]>, runTag: string): Promise<boolean> {
  for await (const batch of batches) if (batch.some((name) => !name.includes(runTag) && !isMark(name))) return true
  return false
}

/** For a folder on a file system. It blocks the thread. */
export async function hasForeignFile(folder: string, runTag: string, containment: Containment): Promise<boolean> {
  const stores = new Stores(containment, null)
  try {
    return await hasForeignName(batchesOf(stores.open(folder)), runTag)
  } finally {
    stores.close()
  }
}
