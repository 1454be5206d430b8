/** A prepare of files ends when the device has the data. Otherwise the next stage would pay for writing it. */

import process from 'node:process'
import { fileSystemKind } from '../../../shared/file-systems.ts'
import { IoError } from '../../../shared/io-errors.ts'
import { sum } from '../../../shared/numbers.ts'
import { localPath } from '../../../shared/schemes.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { limitsOfUnmeasuredWork } from '../../../work/progress.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { failResult } from '../../../work/results/result.ts'
import type { PrepareWork, RunOptions, StageProgress, StageResult } from '../../../work/types.ts'
import { NOT_BEGUN } from '../../engine/commands/during.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { inThread } from '../../engine/tasks/run-task.ts'
import { fileSystemOf } from '../../stores/mounts.ts'
import { longWork } from '../../system/answering.ts'
import { now } from '../../system/clock.ts'
import { native } from '../../system/native.ts'

const PROGRESS_MS = 1000

function foldersOf(work: PrepareWork): string[] {
  return [...new Set(urisOf(work))].flatMap((uri) => localPath(uri) ?? [])
}

/**
 * Tells whether the lanes of a prepare have to sync each file that they write, because the much cheaper sync at the end isn't possible: the
 * C module is missing, or a file system needs a sync of each file. False for object storage, and if Node forbids fsync and the C module is
 * missing.
 */
export function needsFileSyncs(work: PrepareWork): boolean {
  // Node's permission model (--permission) forbids fsync, so there a prepare can only sync with the C module.
  if (native() === null) return process.permission === undefined && foldersOf(work).length > 0

  return foldersOf(work).some((folder) => fileSystemKind(fileSystemOf(folder)).needsFileSyncs)
}

/**
 * Syncs the file systems on which a successful prepare has created files; without the C module, it only adds a warning. Call it when the
 * lanes have ended. Returns their result, which has failed if the sync has. The wait isn't in its figures.
 */
export async function syncPrepared(
  result: StageResult,
  work: PrepareWork,
  { pool }: PlanRuntime,
  { signal, onProgress, progressIntervalMs = PROGRESS_MS }: RunOptions,
): Promise<StageResult> {
  const folders = foldersOf(work)
  if (result.status !== 'ok' || result.objects.created === 0 || folders.length === 0) return result
  if (native() === null) return withCauses(result, [causeOf('PREPARE_NOT_SYNCED', {})])

  const watched = longWork('The sync of the prepared files', urisOf(work), limitsOfUnmeasuredWork(work), signal)
  // The barrier only waits for an agent that reports progress.
  using _reports = setInterval(() => onProgress?.(progressAfter(result)), progressIntervalMs)
  try {
    await inThread(pool, watched, 'syncFileSystems', folders)
    return result
  } catch (error) {
    return failResult(result, signal.aborted ? new IoError('CANCELLED', 'The stage was cancelled') : error)
  }
}

function progressAfter({ startedAt, stats, objects }: StageResult): StageProgress {
  const bytes = sum(stats, (row) => row.bytes)
  return { ...NOT_BEGUN, seconds: (now() - startedAt) / 1000, ops: objects.created, bytes, done: 1 }
}
