/** What is left of a cleanup when the lanes of all threads have ended. */

import { Ownership } from '../../../work/objects/ownership.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import type { CleanupWork } from '../../../work/types.ts'
import { CONTROL } from '../../lanes/counters/board.ts'
import type { LaneContext } from '../../lanes/lane.ts'
import { deleteByName, namesakesLeft } from './by-name.ts'
import { removeFolders } from './empty-folders.ts'
import { finishCleanup } from './hidden-objects.ts'
import { rollOf } from './roll.ts'

/** Removes folders if this is the last thread: until then, others may still delete files in them. Returns warnings. */
export async function endCleanup(lane: LaneContext, work: CleanupWork, lanes: number): Promise<AgentCause[]> {
  if (Atomics.add(lane.control, CONTROL.ENDED_LANES, lanes) + lanes !== lane.job.lanes) return []

  const owned = new Ownership([work], lane.job.context)
  await rollOf(lane)?.deleteUnlisted(owned)
  await deleteByName(lane, namesakesLeft(lane, work))
  removeFolders(lane, work, owned)
  return await finishCleanup(lane, work, owned)
}
