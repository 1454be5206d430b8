/** Work that blocks its thread, so threads.ts runs it in another one. Arguments and results are copied. */

import { measureEpoch } from '../../lanes/load/workload-load.ts'
import { dropListed } from '../objects/drop-cache.ts'
import { hasForeignFile } from '../objects/foreign-names.ts'
import { type ListJob, listAll } from '../objects/op-listing.ts'
import { selectObjects } from '../objects/select.ts'
import { checkFolder } from './folder-check.ts'
import { checkSpace } from './space.ts'

/** A task is cancelled by ending its thread. */
const { signal } = new AbortController()

export const TASKS = {
  checkFolder,
  checkSpace,
  hasForeignFile,
  measureEpoch,
  selectObjects,
  list: (job: ListJob) => listAll(job, signal),
  drop: (job: ListJob) => dropListed(job, signal),
}
