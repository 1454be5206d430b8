/** Removes the folders that prepares and puts created, after a cleanup has deleted their files. */

import { messageOf } from '../../../shared/io-errors.ts'
import { isRenamed, shardFolders } from '../../../work/objects/collections.ts'
import type { Ownership } from '../../../work/objects/ownership.ts'
import { causeOf } from '../../../work/results/causes.ts'
import type { CleanupWork } from '../../../work/types.ts'
import { beat, type LaneContext, storesOf } from '../../lanes/lane.ts'
import { blockUntilLeased } from '../../lanes/lane-lease.ts'
import { FileStore } from '../../stores/file.ts'
import type { Store } from '../../stores/types.ts'
import { keptFolders, wasRemoved } from './listing.ts'
import { preparedShareOf } from './prepared-share.ts'

/**
 * Removes the subfolders that a cleanup has emptied: those of puts, prepared files and data sets. Each agent tries all of them, and the
 * last one to finish its deletes succeeds. Lanes have already removed subtrees with their files. The folders that the plan itself names
 * stay.
 */
export function removeFolders(lane: LaneContext, work: CleanupWork, owned: Ownership): void {
  for (const { folder } of work.onlyStages === undefined ? owned.puts : []) {
    for (const dir of shardFolders(work.putShards)) removeFolder(lane, lane.openStore(folder), dir)
  }
  const all = storesOf(lane)
  const { trees } = preparedShareOf(work, lane.job)
  removeNewFolders(lane, owned)
  for (const folder of work.dataSets ?? []) removeKeptFolders(lane, lane.openStore(folder))
  for (const [at, { collection, stores }] of all.entries()) {
    const below = trees.find((tree) => tree.collection === at)?.subtrees.level ?? Number.POSITIVE_INFINITY
    for (const dir of collection.folders(below - 1)) for (const store of stores) removeFolder(lane, store, dir)
    // The agent's own folder, and then the subfolder of the set.
    for (const [i, logical] of collection.logicalBases.entries()) {
      const own = collection.bases[i]?.slice(logical.length) ?? ''
      for (let dir = own; dir !== ''; dir = dir.replace(/[^/]*\/?$/, ''))
        removeFolder(lane, lane.openStore(logical), dir)
    }
  }
}

/**
 * Removes the folders with names like the run's puts that are still there: those of single lanes, of unfinished renames, and of mkdirs
 * that weren't empty at first. Each agent tries all, and the last one succeeds.
 */
function removeNewFolders(lane: LaneContext, owned: Ownership): void {
  for (const { folder, prefix, nameStart, hasObject } of owned.puts) {
    const store = lane.openStore(folder)
    if (!(store instanceof FileStore)) continue
    try {
      for (const dir of store.foldersCalled(nameStart)) {
        if (hasObject(dir.slice(0, -1)) || isRenamed(dir.slice(0, -1))) removeFolder(lane, store, dir)
      }
      if (prefix === '') continue

      // An agent that is killed in a rename leaves names without the prefix.
      for (const dir of store.foldersCalled(nameStart.slice(prefix.length))) {
        if (isRenamed(dir.slice(0, -1))) removeFolder(lane, store, dir)
      }
    } catch (error) {
      if (!wasRemoved(error, folder)) lane.warn(causeOf('FOLDER_NOT_REMOVED', { folder, reason: messageOf(error) }))
    }
  }
}

/** The folder of the data set itself goes with its lock. */
function removeKeptFolders(lane: LaneContext, store: Store): void {
  if (!(store instanceof FileStore)) return
  try {
    for (const dir of keptFolders(lane, store)) removeFolder(lane, store, dir)
  } catch (error) {
    if (!wasRemoved(error, store.base))
      lane.warn(causeOf('FOLDER_NOT_REMOVED', { folder: store.base, reason: messageOf(error) }))
  }
}

function removeFolder(lane: LaneContext, store: Store, dir: string): void {
  if (!(store instanceof FileStore) || !blockUntilLeased(lane)) return
  beat(lane)
  try {
    store.removeFolder(dir)
  } catch (error) {
    lane.warn(causeOf('FOLDER_NOT_REMOVED', { folder: store.base + dir, reason: messageOf(error) }))
  }
}
