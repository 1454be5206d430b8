/** Work that blocks its thread, so run-task.ts runs it in another one. Arguments and results are copied. */

import { afterStage } from '../../../work/inventory/after.ts'
import { writtenShare } from '../../../work/inventory/blocks/written-share.ts'
import { restorationOf } from '../../../work/inventory/damage.ts'
import { afterInterruption } from '../../../work/inventory/interruption.ts'
import { leftoversOf } from '../../../work/inventory/leftovers.ts'
import { listingOps } from '../../../work/inventory/outlook.ts'
import { resolve } from '../../../work/inventory/resolve.ts'
import { measureEpoch } from '../../lanes/load/workload-load.ts'
import { reclaimSpace } from '../../stores/late-space.ts'
import { renewAccess } from '../../stores/remote.ts'
import { checkKept, deleteObjects, makeFolders } from '../listings/by-names.ts'
import { countPuts } from '../listings/count-puts.ts'
import { foreignBases, hasForeignMatch, hasForeignObject } from '../listings/foreign-names.ts'
import { makeLaneFolders } from '../listings/lane-folders.ts'
import { listAll } from '../listings/op-listing.ts'
import { checkOwnFiles } from '../listings/own-files.ts'
import { readBack, readBackListed } from '../listings/read-back.ts'
import { writeLayouts } from '../meters/reached-blocks.ts'
import { fileGroups } from '../meters/touches/load-groups.ts'
import { syncFileSystems } from './file-system-sync.ts'
import { checkFolder } from './folder-check.ts'
import { growthOfLog } from './log-growth.ts'
import { readFiles } from './read-files.ts'
import { checkSpace, checkSpaceForRepairs, growthOfPrepare } from './space.ts'

/** A task is cancelled by ending its thread. */
export const TASKS = {
  checkFolder,
  checkOwnFiles,
  checkSpace,
  checkSpaceForRepairs,
  growthOfLog,
  growthOfPrepare,
  foreignBases,
  hasForeignMatch,
  hasForeignObject,
  makeLaneFolders,
  measureEpoch,
  fileGroups,
  readBack,
  readBackListed,
  countPuts,
  makeFolders,
  checkKept,
  deleteObjects,
  readFiles,
  reclaimSpace,
  syncFileSystems,
  renewAccess,
  after: afterStage,
  afterInterruption,
  restorationOf,
  leftoversOf,
  listingOps,
  resolve,
  writeLayouts,
  writtenShare,
  list: listAll,
}
