/** Work that blocks its thread, so threads.ts runs it in another one. Arguments and results are copied. */

import { measureEpoch } from '../../lanes/load/workload-load.ts'
import { foreignBases, hasForeignMatch, hasForeignObject } from '../objects/foreign-names.ts'
import { listAll } from '../objects/op-listing.ts'
import { selectObjects } from '../objects/select.ts'
import { checkFolder } from './folder-check.ts'
import { checkSpace } from './space.ts'

/** A task is cancelled by ending its thread. */
export const TASKS = {
  checkFolder,
  checkSpace,
  foreignBases,
  hasForeignMatch,
  hasForeignObject,
  measureEpoch,
  selectObjects,
  list: listAll,
}
