/**
 * Says where a plan locks its run ID. The names of new objects come from that ID, so two runs with one ID would overwrite and delete each
 * other's puts. Runs with other IDs have other locks, and may put into the same folder. Pure.
 */

import { kindOf } from '../../../shared/schemes.ts'
import { asFolder } from '../../../shared/uri.ts'
import { effectsOf } from '../../../work/kinds/effects.ts'
import { DEEP_PUT_FOLDERS } from '../../../work/kinds/table.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { shardFolders } from '../../../work/objects/collections.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { type Claim, putPatternsOf } from '../../../work/objects/ownership.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { signedBy } from '../../../work/store-options.ts'
import type { StageContext, StageWork, StoreOptions, WorkloadOp } from '../../../work/types.ts'
import type { Wanted } from './lock-rules.ts'
import type { RivalLocks } from './rival-locks.ts'
import { runLockOf } from './signed-files.ts'

/** A folder into which an agent puts objects, or from which it deletes the run's puts. */
interface PutFolder {
  readonly folder: string
  readonly shards?: number | undefined
  readonly credentials?: WorkloadOp['credentials']
}

/** Throws IoError BAD_WORK. */
function putFoldersOf(work: StageWork, context: StageContext): PutFolder[] {
  const { cleans } = effectsOf(work)
  if (cleans !== undefined) return putPatternsOf(cleans).map(({ folder }) => ({ folder, shards: cleans.putShards }))

  const entries = ('ops' in work ? work.ops : []).filter(
    (op) => OPERATIONS[op.op].does === 'create' && isOwnOp(op, context),
  )
  return entries.flatMap((op) =>
    patternsOf(op).map(({ folder }) => ({ folder, shards: op.prefixShards, credentials: op.credentials })),
  )
}

/** Returns a lock for each folder into which this agent puts objects, or from which it deletes the run's puts. Throws IoError BAD_WORK. */
export function runLocksOf(work: StageWork, context: StageContext): Wanted[] {
  return putFoldersOf(work, context).map(({ folder, credentials }) => runLockIn(folder, work, context, credentials))
}

/** Returns the lock for the puts of a stage into one folder. A replay asks for it itself, once it knows that its log is a trace. */
export function runLockIn(
  folder: string,
  work: StageWork,
  context: StageContext,
  credentials?: WorkloadOp['credentials'],
): Wanted {
  const { owns } = effectsOf(work)
  const claimed = claimedFolderAround(folder)
  const locked = isInTarget(claimed, context) ? claimed : folder
  return {
    base: (owns && preparedFolderAround(locked, owns)) ?? locked,
    isExposed: locked !== claimed && deepFolderAround(folder) !== undefined && context.isNewRun !== true,
    lock: runLockOf(context.run),
    store: storeOf(work, credentials),
    needsOthers: false,
    isOptional: true,
    isCreated: true,
  }
}

/** Returns where a run with this ID would lock, if its puts had the names of this stage's, and its lock another folder. Throws IoError BAD_WORK. */
export function rivalLocksOf(work: StageWork, context: StageContext): RivalLocks[] {
  // Nobody else has an ID that was drawn at random.
  if (context.isNewRun === true) return []

  const lock = runLockOf(context.run)
  const rivals = putFoldersOf(work, context).flatMap(({ folder, shards, credentials }) => {
    const store = storeOf(work, credentials)
    const claimed = claimedFolderAround(folder)
    const above = isInTarget(claimed, context) ? [] : foldersAbove(folder.slice(claimed.length))
    return [
      { base: claimed, paths: above.map((path) => path + lock), store },
      { base: folder, paths: shardFolders(shards).map((shard) => shard + lock), store },
    ]
  })
  return rivals.filter(({ base, paths }) => paths.length > 0 && kindOf(base) !== 'nothing')
}

/** `0a/1b/` gives '' and `0a/`. */
function foldersAbove(path: string): string[] {
  const names = path.split('/').slice(0, -1)
  return names.map((_, depth) => names.slice(0, depth).map(asFolder).join(''))
}

function storeOf(work: StageWork, credentials: WorkloadOp['credentials']): StoreOptions | undefined {
  return signedBy('store' in work ? work.store : undefined, credentials)
}

function isInTarget(folder: string, { targets = [] }: StageContext): boolean {
  return targets.some((target) => folder.startsWith(asFolder(target)))
}

/**
 * Returns the outermost folder whose puts may lie in this one too: puts can be spread over shards such as `0a/`, and some kinds of stages
 * use all subfolders of theirs. Two runs then meet at one lock.
 */
function claimedFolderAround(folder: string): string {
  return deepFolderAround(folder) ?? folder.replace(/(?<=:\/\/.+\/)(?:[0-9a-f]{2,4}\/)+$/, '')
}

function deepFolderAround(folder: string): string | undefined {
  const deep = DEEP_PUT_FOLDERS.find((name) => folder.includes(`/${name}`))
  return deep && folder.slice(0, folder.indexOf(`/${deep}`) + 1) + deep
}

/** A file in a subfolder of a prepared tree would keep a workload or the cleanup from removing that subfolder. */
function preparedFolderAround(folder: string, { objects, trees }: Claim): string | undefined {
  const bases = [...objects, ...trees].flatMap(({ baseUris, isKept }) => (isKept === true ? [] : baseUris))
  return bases.map(asFolder).find((base) => folder.startsWith(base))
}
