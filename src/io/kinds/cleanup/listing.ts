/** Lists what an agent of a cleanup has to delete. */

import { closeSync, constants, openSync } from 'node:fs'
import { codeOf, isFolderGone } from '../../../shared/io-errors.ts'
import { localPath } from '../../../shared/schemes.ts'
import { isRemote } from '../../../shared/uri.ts'
import { isInLaneFolder } from '../../../work/objects/collections.ts'
import { KEPT } from '../../../work/objects/data-sets.ts'
import type { OwnedPuts } from '../../../work/objects/ownership.ts'
import { countListed } from '../../lanes/bulk-work.ts'
import { beat, isMissing, isStopped, type LaneContext } from '../../lanes/lane.ts'
import { FileStore } from '../../stores/file.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import type { Store } from '../../stores/types.ts'
import { fsPath } from '../../system/names.ts'
import type { LaneFolders } from './lane-folders.ts'
import type { PutRange } from './put-share.ts'

/** The first page of a listing that can jump has only this many names, because they may all belong to another agent. */
const GLANCE_NAMES = 20
/** Sorts after the characters that follow a tag in the names of puts. */
const PAST_NAMES = '~'

/**
 * Tells whether an error only means that its object or `folder` is gone: it is "not found", or it is ESTALE and opening `folder` again
 * finds it missing. FUSE and NFS answer ESTALE if another agent has removed a folder that this one holds open, but so does a mount that its
 * server no longer knows.
 */
export function wasRemoved(error: unknown, folder: string): boolean {
  if (isMissing(error)) return true

  const path = localPath(folder)
  if (path === null || codeOf(error) !== 'ESTALE') return false
  try {
    // Unlike a stat, this asks the server.
    closeSync(openSync(fsPath(path), constants.O_RDONLY | constants.O_DIRECTORY))
    return false
  } catch (again) {
    return isMissing(again)
  }
}

type Batches = Iterable<readonly string[]>

export interface Listed extends Pick<PutRange, 'start' | 'hasObject' | 'prefixToSkip'> {
  /**
   * Gets each batch before the caller does. On object storage it also gets the sizes, and may return a promise, which holds the batch back
   * while it checks a wrong size. Listings of files have no sizes, so they have nothing to wait for.
   */
  readonly onBatch?: ((names: readonly string[], sizes: readonly number[]) => Promise<void> | undefined) | undefined
}

/** Lists the names in a store that the filter `range` accepts, in batches that may be empty. Ends early if the lane is stopped. */
export function objectsOf(lane: LaneContext, store: Store, range: Listed): ReturnType<Store['walk']> {
  if (isRemote(store.base)) return listObjects(lane, store as HttpStore, range)
  return listFiles(lane, store.walk('') as Batches, range)
}

/** What the lanes of a cleanup list in one place of puts. */
export interface PutListing {
  readonly puts: Pick<OwnedPuts, 'hasObject'>
  readonly range: Listed
  /** Gets the subfolders of `folder: per_lane`, which aren't read. */
  readonly laneFolders: LaneFolders
}

/**
 * Like `objectsOf`, for the run's puts below `dir`. The folders of its mkdirs are among the names, with a slash at their end. They aren't
 * read, because they are nearly always empty. It is no error if another agent has removed a subfolder `dir` since it was seen.
 */
export function putsIn(lane: LaneContext, store: Store, listing: PutListing, dir: string): ReturnType<Store['walk']> {
  return store instanceof FileStore ? putFiles(lane, store, listing, dir) : objectsOf(lane, store, listing.range)
}

function* putFiles(lane: LaneContext, store: FileStore, listing: PutListing, dir: string): Batches {
  const { puts, range, laneFolders } = listing
  const isLeaf = (folder: string): boolean => !isInLaneFolder(folder) && puts.hasObject(withoutSlash(folder))
  const enters = (folder: string): boolean => {
    if (!isInLaneFolder(folder)) return true
    laneFolders.add(folder)
    return false
  }

  try {
    yield* listFiles(lane, store.walk(dir, undefined, { isLeaf, enters, onProgress: () => {} }), range)
  } catch (error) {
    if (dir === '' || !isFolderGone(error)) throw error
  }
}

function* listFiles(lane: LaneContext, all: Batches, { hasObject, onBatch }: Listed): Batches {
  for (const names of all) {
    countListed(lane, names.length)
    const own = names.filter((name) => hasObject(withoutSlash(name)))
    void onBatch?.(
      own.filter((name) => !name.endsWith('/')),
      [],
    )
    yield own
    if (isStopped(lane)) return
  }
}

function withoutSlash(path: string): string {
  return path.endsWith('/') ? path.slice(0, -1) : path
}

/**
 * Lists a range of object storage, and jumps over the puts of other agents. If a page ends with `obj_RUN_AGENT2_…_17`, `prefixToSkip`
 * returns `obj_RUN_AGENT2_`, and a new listing starts after `obj_RUN_AGENT2_~`.
 */
async function* listObjects(
  lane: LaneContext,
  store: HttpStore,
  { start, hasObject, prefixToSkip, onBatch }: Listed,
): AsyncIterable<readonly string[]> {
  let canJump = prefixToSkip !== undefined
  let after = ''
  let hasJumped: boolean

  do {
    hasJumped = false
    const query = { start, after, hasSizes: onBatch !== undefined, ...(canJump && { firstMax: GLANCE_NAMES }) }
    for await (const { names, sizes } of store.entries(query)) {
      countListed(lane, names.length)
      const isOwn = names.map((name) => name > after && hasObject(name))
      const own = names.filter((_, at) => isOwn[at])
      const ownSizes = sizes.filter((_, at) => isOwn[at])
      await onBatch?.(own, ownSizes)
      yield own
      if (isStopped(lane)) return

      // Azure ignores `after`, and some gateways don't sort their listings. These are read to their end.
      canJump &&= names.every((name, at) => name > (names[at - 1] ?? after))
      const last = names.at(-1) ?? ''
      const prefix = canJump && names.length >= GLANCE_NAMES ? prefixToSkip?.(last) : null
      if (prefix != null && prefix + PAST_NAMES > last) {
        after = prefix + PAST_NAMES
        hasJumped = true
        break
      }
    }
  } while (hasJumped)
}

/** Lists the names of the objects in a data set, in batches that may be empty: nobody knows their count. Foreign subfolders aren't read. */
export function keptObjects(lane: LaneContext, store: Store): ReturnType<Store['walk']> {
  return store instanceof FileStore ? keptFiles(lane, store) : objectsOf(lane, store, KEPT)
}

function* keptFiles(lane: LaneContext, store: FileStore): Batches {
  for (const names of store.walk('', undefined, { enters: KEPT.hasFolder, onProgress: () => {} })) {
    countListed(lane, names.length)
    yield names.filter(KEPT.hasObject)
    if (isStopped(lane)) return
  }
}

/** Lists the subfolders of a data set, the deepest first. */
export function keptFolders(lane: LaneContext, store: FileStore): string[] {
  const folders: string[] = []
  const enters = (dir: string): boolean => {
    if (KEPT.hasFolder(dir)) folders.push(dir)
    return KEPT.hasFolder(dir)
  }

  for (const _ of store.walk('', undefined, { enters, onProgress: () => beat(lane) })) if (isStopped(lane)) break
  return folders.toReversed()
}
