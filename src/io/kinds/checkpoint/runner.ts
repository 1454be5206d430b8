/** Runs checkpoints. Their work is that of an execute stage with the field `checkpoint`. */

import type { CheckpointStageWork } from '../../../work/kinds/checkpoint/effects.ts'
import type { StageContext } from '../../../work/types.ts'
import type { PlanRuntime, Runner } from '../../engine/plan/runtime.ts'
import { wantedFolder } from '../../engine/targets/lock-rules.ts'
import { runWorkload, workload } from '../execute/runner.ts'
import { needsOfCheckpoint, scriptOfCheckpoint } from './parts.ts'

/** Remembers the checkpoints whose parts a former process of this agent has written. */
class SavedCheckpoints {
  /** The context of each stage that wrote parts, by its sequence. */
  readonly contexts = new Map<number, StageContext>()
}

/** Runs the saves and restores of checkpoints as workloads with a script. */
export const checkpoint: Runner<CheckpointStageWork> = {
  ...workload,
  // The names of the parts contain the run, so they need no lock.
  locks: (work) => work.ops.map(({ uris }) => wantedFolder(work, uris, null, work.checkpoint.sharers, true)),
  readsShared: () => false,
  takeUp: () => null,
  timeLeft: (work) => work,
  recall({ work, context, startAt, ownResult }, runtime) {
    runtime.lastStart = Math.max(startAt, runtime.lastStart + work.checkpoint.everyMs)

    const own = ownResult()
    const isSaved = own?.status === 'ok' && own.checkpoint?.op === 'put'
    if (isSaved) runtime.stateOf(SavedCheckpoints).contexts.set(context.sequence, context)
  },
  needs(work, { sequence }, runtime) {
    const saved = runtime.stateOf(SavedCheckpoints).contexts.get(sequence - (work.checkpoint.stagesAgo ?? 0))
    return saved === undefined ? [] : needsOfCheckpoint(work, work.checkpoint, saved)
  },
  async run(work, stage) {
    const { context, runtime } = stage
    const script = await scriptOfCheckpoint(work, work.checkpoint, context, runtime.attendance)
    return await runWorkload(work, stage, { ...script, variant: variantOf(work, context, runtime) })
  },
}

/**
 * Returns the variant of the contents that the stage writes or expects to read. Each part is written once, with the variant of its stage.
 * Undefined if a restore can't know it, because this process hasn't run the stage that has written the parts.
 */
function variantOf(
  { checkpoint: { stagesAgo } }: CheckpointStageWork,
  context: StageContext,
  runtime: PlanRuntime,
): number | undefined {
  return stagesAgo === null ? runtime.variants.of(context) : runtime.variants.usedIn(context.sequence - stagesAgo)
}
