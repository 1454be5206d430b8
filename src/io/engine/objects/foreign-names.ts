/** Looks for objects that a plan doesn't own. These are tasks: they block the thread. */

import type { Listing } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { type Claim, type Owners, Ownership } from '../../shared/objects/ownership.ts'
import { type ListAccess, openReader, pagesIn } from './listing.ts'

/** `claims` and `owners` stand for an Ownership, which can't be sent to a thread. */
export async function hasForeignObject(
  folder: string,
  claims: readonly Claim[],
  owners: Owners,
  access: ListAccess,
): Promise<boolean> {
  const owned = new Ownership(claims, owners)
  const reader = await openReader(access)
  try {
    for await (const { names } of pagesIn(folder, reader)) {
      if (names.some((path) => owned.isForeign(folder + path))) return true
    }
    return false
  } finally {
    reader.close()
  }
}

/** The bases in which a listing has such objects. */
export function foreignBases(listing: Listing, claims: readonly Claim[], owners: Owners): string[] {
  const owned = new Ownership(claims, owners)
  const names = new ListedNames(listing)
  const found = new Set<string>()

  for (let number = 0; number < listing.count; number++) {
    const base = listing.bases[names.baseOf(number)] ?? ''
    if (!found.has(base) && owned.isForeign(base + names.pathOf(number))) found.add(base)
  }
  return [...found]
}
