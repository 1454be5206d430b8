/** Looks for objects that a plan doesn't own. These are tasks: they block the thread. */

import { type Claim, type Owners, Ownership } from '../../../work/objects/ownership.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { outerFolders } from './folder-shares.ts'
import { type ListAccess, openReader, pagesIn } from './listing.ts'
import { type ListedObjects, type Query, survey } from './survey.ts'

/**
 * Lists a folder, and tells whether it holds an object that the plan doesn't own. `aliases`: other URIs of that folder. `claims` and
 * `owners` stand for an Ownership, which can't be sent to a thread.
 */
export async function hasForeignObject(
  folder: string,
  aliases: readonly string[],
  claims: readonly Claim[],
  owners: Owners,
  access: ListAccess,
): Promise<boolean> {
  const owned = new Ownership(claims, owners)
  using reader = await openReader(access)
  for await (const { names } of pagesIn(folder, reader)) {
    if (names.some((path) => owned.isForeignIn(folder, path, aliases))) return true
  }
  return false
}

/** Returns the base URIs under which a listing has objects that the plan doesn't own, or foreign folders that a rename would take. */
export function foreignBases(
  objects: Pick<ListedObjects, 'listing' | 'folders'>,
  claims: readonly Claim[],
  owners: Owners,
): string[] {
  const { listing } = objects.folders ?? objects
  const owned = new Ownership(claims, owners)
  const outer = objects.folders === undefined ? null : outerFolders(listing)
  const isForeign = (base: string, path: string): boolean =>
    outer === null
      ? owned.isForeignIn(base, path, listing.bases)
      : !outer.has(path) && owned.isForeignFolder(base + path)

  const names = new ListedNames(listing)
  const found = new Set<string>()
  for (let number = 0; number < listing.count; number++) {
    const base = listing.bases[names.baseOf(number)] ?? ''
    if (!found.has(base) && isForeign(base, names.pathOf(number))) found.add(base)
  }
  return [...found]
}

/** Lists the storage, and tells whether the query's path matches an object or a folder that the plan doesn't own. */
export async function hasForeignMatch(
  query: Query,
  claims: readonly Claim[],
  owners: Owners,
  access: ListAccess,
): Promise<boolean> {
  using reader = await openReader(access)
  const answers = await survey({ queries: [query], later: [], spareBytes: 0, seed: 0 }, reader)
  return answers.values().some((objects) => foreignBases(objects, claims, owners).length > 0)
}
