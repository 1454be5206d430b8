/** Looks for objects that a plan doesn't own in a folder. */

import { type Claim, type Owners, Ownership } from '../../shared/objects/ownership.ts'
import type { Containment } from '../../shared/types.ts'
import { Stores } from '../../stores/mod.ts'
import { batchesOf } from './listing.ts'

export async function hasForeignName(
  folder: string,
  batches: AsyncIterable<readonly string[]>,
  owned: Ownership,
): Promise<boolean> {
  for await (const batch of batches) if (batch.some((path) => owned.isForeign(folder + path))) return true
  return false
}

/** For a folder on a file system. It blocks the thread. `claims` and `owners` stand for an Ownership, which can't be sent to a thread. */
export async function hasForeignFile(
  folder: string,
  claims: readonly Claim[],
  owners: Owners,
  containment: Containment,
): Promise<boolean> {
  const stores = new Stores(containment, null)
  try {
    return await hasForeignName(folder, batchesOf(stores.open(folder)), new Ownership(claims, owners))
  } finally {
    stores.close()
  }
}
