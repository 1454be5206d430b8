/** Finds what a cleanup deletes in data sets. Nobody knows their sizes and counts, so it lists them. */

import { KEPT } from '../../../work/objects/data-sets.ts'
import { countListed } from '../../lanes/bulk-work.ts'
import { beat, isStopped, type LaneContext } from '../../lanes/lane.ts'
import { FileStore } from '../../stores/file.ts'
import type { Store } from '../../stores/types.ts'
import { objectsOf } from './listing.ts'

/** Lists the names of the objects in a data set, in batches that may be empty. Foreign subfolders aren't read. */
export function keptObjects(lane: LaneContext, store: Store): ReturnType<Store['walk']> {
  return store instanceof FileStore ? keptFiles(lane, store) : objectsOf(lane, store, KEPT)
}

function* keptFiles(lane: LaneContext, store: FileStore): Iterable<readonly string[]> {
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
