/** Runs checkpoints. Their work is that of an execute stage with the field `checkpoint`. */

import { LaneStage } from '../../engine/arming/lane-stage.ts'
import { wantedFolder } from '../../engine/locks.ts'
import type { Runner } from '../../engine/runtime.ts'
import type { ExecuteWork, StageWork } from '../../shared/types.ts'
import { remember } from '../execute/remember.ts'
import { armWorkload, workload } from '../execute/runner.ts'
import type { CheckpointSpec } from './data.ts'
import { scriptOfCheckpoint } from './parts.ts'

type Work = ExecuteWork & { readonly checkpoint: CheckpointSpec }

export function isCheckpoint(work: StageWork): work is Work {
  return 'checkpoint' in work && work.checkpoint !== undefined
}

export const checkpoint: Runner<Work> = {
  ...workload,
  // The names of the parts contain the run, so they need no lock.
  locks: (work) => work.ops.map(({ uris }) => wantedFolder(work, uris, null, work.checkpoint.sharers, true)),
  readsShared: () => false,
  takeUp: () => null,
  // Its names are its own, so it changes no other data.
  writes: () => undefined,
  recall({ work, context, startAt }, runtime) {
    runtime.lastStart = Math.max(startAt, runtime.lastStart + work.checkpoint.everyMs)
    remember(work, context, runtime, { plan: null, isLog: false, cursors: [], isComplete: true })
  },
  arm: (work, context, runtime) =>
    armWorkload(work, new LaneStage(context, runtime), async () => {
      const { variants, gaps } = runtime
      const { stagesAgo } = work.checkpoint
      const variant = stagesAgo === null ? variants.newFor(context) : variants.usedIn(context.sequence - stagesAgo)
      return { ...(await scriptOfCheckpoint(work, work.checkpoint, context, gaps)), variant }
    }),
}
