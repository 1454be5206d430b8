/**
 * Says where a plan locks its run ID. The names of new objects come from that ID, so two runs with one ID would overwrite and delete each
 * other's puts. Runs with other IDs have other locks, and may put into the same folder. Pure.
 */

import { asFolder } from '../../../shared/uri.ts'
import { effectsOf } from '../../../work/kinds/effects.ts'
import { DEEP_PUT_FOLDERS } from '../../../work/kinds/table.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { type Claim, putPatternsOf } from '../../../work/objects/ownership.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { signedBy } from '../../../work/store-options.ts'
import type { StageContext, StageWork, WorkloadOp } from '../../../work/types.ts'
import type { Wanted } from './lock-rules.ts'
import { runLockOf } from './signed-files.ts'

/** Returns a lock for each folder into which this agent puts objects, or from which it deletes the run's puts. Throws IoError BAD_WORK. */
export function runLocksOf(work: StageWork, context: StageContext): Wanted[] {
  const { cleans } = effectsOf(work)
  if (cleans !== undefined) return putPatternsOf(cleans).map(({ folder }) => runLockIn(folder, work, context))

  const entries = ('ops' in work ? work.ops : []).filter(
    (op) => OPERATIONS[op.op].does === 'create' && isOwnOp(op, context),
  )
  return entries.flatMap((op) => patternsOf(op).map(({ folder }) => runLockIn(folder, work, context, op.credentials)))
}

/** Returns the lock for the puts of a stage into one folder. A replay asks for it itself, once it knows that its log is a trace. */
export function runLockIn(
  folder: string,
  work: StageWork,
  { run, targets = [], isNewRun = false }: StageContext,
  credentials?: WorkloadOp['credentials'],
): Wanted {
  const { owns } = effectsOf(work)
  const claimed = claimedFolderAround(folder)
  const isInTarget = claimed === folder || targets.some((target) => claimed.startsWith(asFolder(target)))
  const locked = isInTarget ? claimed : folder
  return {
    base: (owns && preparedFolderAround(locked, owns)) ?? locked,
    isExposed: !isInTarget && !isNewRun,
    lock: runLockOf(run),
    store: signedBy('store' in work ? work.store : undefined, credentials),
    needsOthers: false,
    isOptional: true,
    isCreated: true,
  }
}

/**
 * Returns the outermost folder whose puts may lie in this one too: puts can be spread over shards such as `0a/`, and some kinds of stages
 * use all subfolders of theirs. Two runs then meet at one lock.
 */
function claimedFolderAround(folder: string): string {
  const deep = DEEP_PUT_FOLDERS.find((name) => folder.includes(`/${name}`))
  if (deep !== undefined) return folder.slice(0, folder.indexOf(`/${deep}`) + 1) + deep

  return folder.replace(/(?<=:\/\/.+\/)(?:[0-9a-f]{2,4}\/)+$/, '')
}

/** A file in a subfolder of a prepared tree would keep a workload or the cleanup from removing that subfolder. */
function preparedFolderAround(folder: string, { objects, trees }: Claim): string | undefined {
  const bases = [...objects, ...trees].flatMap(({ baseUris, isKept }) => (isKept === true ? [] : baseUris))
  return bases.map(asFolder).find((base) => folder.startsWith(base))
}
