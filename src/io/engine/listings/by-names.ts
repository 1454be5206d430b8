/** Makes, checks and deletes what a stage knows by name, in a folder of its own. These tasks block their thread on files. */

import { chmodSync } from 'node:fs'
import { describeReason, orElse } from '../../../shared/io-errors.ts'
import { localPath } from '../../../shared/schemes.ts'
import { isRemote } from '../../../shared/uri.ts'
import type { WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { doubtAmong, faultsAmong, type PutCheck } from '../../../work/results/put-check.ts'
import type { Removed } from '../../../work/results/result.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { isMissing } from '../../lanes/lane.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import type { FileStore } from '../../stores/file.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { askForAll, batchesOf } from './inquiry.ts'
import { type ListAccess, openReader, pagesIn, type Reader } from './listing.ts'

const REQUESTS_AT_ONCE = 32
const OWNER_ONLY = 0o700

/** The same objects in several subfolders of `base`, each of which may have other ones of them. */
export interface NamedObjects {
  readonly base: string
  readonly names: Listing
  /** By the number of a name. */
  readonly sizes: Float64Array
  /** For each subfolder: the numbers of its names. */
  readonly members: ReadonlyMap<string, Uint32Array>
}

/** Creates the same `folders` in each of the `tops`. Only their owner can enter those, so nobody else can put a link into a path. */
export async function makeFolders(
  base: string,
  tops: readonly string[],
  folders: readonly string[],
  access: ListAccess,
): Promise<void> {
  using reader = await openReader(access)
  const store = reader.open(base) as FileStore
  for (const top of tops) {
    for (const folder of ['', ...folders]) {
      reader.blockUntilLeased()
      store.makeFolder(top + folder)
      reader.beat()
    }
    // Some file systems have no modes.
    orElse(() => chmodSync(localPath(base) + top, OWNER_ONLY), undefined)
  }
}

/** Checks that the objects exist with their sizes. On object storage, it only asks for those that a listing doesn't show so. */
export async function checkKept(objects: NamedObjects, access: ListAccess): Promise<PutCheck> {
  const { base, members } = objects
  using reader = await openReader(access)
  const listed = await listedSizes(objects, reader)
  const asked = objectsIn(objects).filter(({ path, size }) => listed.get(path) !== size)
  const found = await askForAll(asked, reader, isRemote(base) ? REQUESTS_AT_ONCE : 1)

  const expected = members.values().reduce((sum, { length }) => sum + length, 0)
  const faults = faultsAmong(found.reads)
  // An object for which the storage gave no answer is neither there nor lost.
  const hasDoubt = found.unlisted > 0 && faults.lost === undefined
  const doubt = doubtAmong(found.reads) ?? (hasDoubt ? { doubt: 'unreadable' } : null)
  return { expected, ...faults, ...doubt, ...(!hasDoubt && { unlisted: found.unlisted }) }
}

/** Returns the sizes that a listing shows in the subfolders, by path. None on files, or if the listing fails. */
async function listedSizes({ base, members }: NamedObjects, reader: Reader): Promise<Map<string, number>> {
  const listed = new Map<string, number>()
  if (!isRemote(base) || members.size === 0) return listed
  try {
    for await (const { names, sizes } of pagesIn(base, reader, { hasSizes: true })) {
      for (const [at, path] of names.entries()) listed.set(path, sizes[at] ?? -1)
    }
  } catch {
    // The objects are asked for by name instead, and that reports what is wrong.
  }
  return listed
}

/** Deletes objects of a bucket by their names, because a listing may lag. They needn't exist. */
export async function deleteObjects(objects: NamedObjects, access: ListAccess): Promise<Removed> {
  using reader = await openReader(access)
  const store = reader.open(objects.base) as HttpStore
  let deleted = 0
  let failure: string | undefined
  for (const paths of batchesOf(objectsIn(objects).map(({ path }) => path))) {
    const failed = [...(await store.removeMany(paths))].filter(([, error]) => !isMissing(error))
    deleted += paths.length - failed.length
    for (const [path, error] of failed) failure ??= `Could not delete ${objects.base}${path}: ${describeReason(error)}`
  }
  return { deleted, failure }
}

function* objectsIn({ base, names, sizes, members }: NamedObjects): Generator<WrittenObject> {
  const paths = new ListedNames(names)
  for (const [folder, numbers] of members) {
    for (const number of numbers) {
      const path = folder + paths.pathOf(number)
      yield { folders: [base], path, size: sizes[number] ?? 0, profile: null, contents: null, mayBeDeleted: false }
    }
  }
}
