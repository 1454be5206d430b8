/** What a checkpoint does to objects. */

import type { Effects } from '../../inventory/effects.ts'
import type { ExecuteWork, StageWork } from '../../types.ts'
import { claimsOfWorkload } from '../execute/effects.ts'
import type { CheckpointSpec } from './data.ts'

export type CheckpointStageWork = ExecuteWork & { readonly checkpoint: CheckpointSpec }

/** Tells whether a workload is a checkpoint. It has the type `execute`, because it runs on the lanes of a workload. */
export function isCheckpoint(work: StageWork): work is CheckpointStageWork {
  return 'checkpoint' in work && work.checkpoint !== undefined
}

/** Returns what a checkpoint does to objects: it puts and gets parts under names of its own, so it changes no other data. */
export function effectsOfCheckpoint(work: ExecuteWork): Effects {
  return { ...claimsOfWorkload(work), scripts: work }
}
