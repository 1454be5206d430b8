/** Work that blocks its thread, so run-task.ts runs it in another one. Arguments and results are copied. */

import { measureEpoch } from '../../lanes/load/workload-load.ts'
import { renewAccess } from '../../stores/remote.ts'
import { after } from '../inventory/after.ts'
import { writeLayouts } from '../inventory/blocks/receipt.ts'
import { writtenShare } from '../inventory/blocks/written-share.ts'
import { restorationOf } from '../inventory/damage.ts'
import { afterInterruption } from '../inventory/interruption.ts'
import { leftoversOf } from '../inventory/leftovers.ts'
import { listingOps } from '../inventory/outlook.ts'
import { resolve } from '../inventory/resolve.ts'
import { foreignBases, hasForeignMatch, hasForeignObject } from '../listings/foreign-names.ts'
import { makeLaneFolders } from '../listings/lane-folders.ts'
import { listAll } from '../listings/op-listing.ts'
import { checkOwnFiles } from '../listings/own-files.ts'
import { fileGroups } from '../meters/touches/load-groups.ts'
import { syncFileSystems } from './file-system-sync.ts'
import { checkFolder } from './folder-check.ts'
import { readFiles } from './read-files.ts'
import { checkSpace, checkSpaceForRepairs } from './space.ts'

/** A task is cancelled by ending its thread. */
export const TASKS = {
  checkFolder,
  checkOwnFiles,
  checkSpace,
  checkSpaceForRepairs,
  foreignBases,
  hasForeignMatch,
  hasForeignObject,
  makeLaneFolders,
  measureEpoch,
  fileGroups,
  readFiles,
  syncFileSystems,
  renewAccess,
  after,
  afterInterruption,
  restorationOf,
  leftoversOf,
  listingOps,
  resolve,
  writeLayouts,
  writtenShare,
  list: listAll,
}
