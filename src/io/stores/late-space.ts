/** Some file systems only report deleted space as free some time later, although a write can have it at once. btrfs takes up to 30 s. */

import { openSync, statfsSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import { fileSystemKind } from '../../shared/file-systems.ts'
import { orElse } from '../../shared/io-errors.ts'
import { now } from '../system/clock.ts'
import { closingFile } from '../system/disposables.ts'
import { blockWhile } from '../system/lease.ts'
import { native } from '../system/native.ts'
import { fileSystemOf } from './mounts.ts'

/** Returns how long a folder's file system may need after a sync to report deleted space, ms. Undefined if it reports that at once. */
export function freeingMsOf(folder: string): number | undefined {
  return fileSystemKind(fileSystemOf(folder)).freeingMs
}

/**
 * Makes the file system of an existing folder report the space of deleted files, and returns when that has stopped growing, or
 * `isEnough`. Call it before a refusal for lack of space. It blocks, so on the main thread it only syncs.
 */
export function reclaimSpace(folder: string, isEnough = (): boolean => false): void {
  const freeingMs = freeingMsOf(folder)
  if (freeingMs === undefined) return

  // If this fails, the free space stays as it was reported.
  orElse(() => syncFileSystemOf(folder), null)
  if (!isMainThread) blockWhile(growing(folder, freeingMs, isEnough), () => {})
}

function syncFileSystemOf(folder: string): void {
  using opened = closingFile(openSync(folder, 'r'))
  native()?.syncFileSystem(opened.fd)
}

/** Returns a test that is true while the free space may still grow. Other users delete files too, so the wait has a limit. */
function growing(folder: string, freeingMs: number, isEnough: () => boolean): () => boolean {
  const freeBlocks = (): number => orElse(() => statfsSync(folder).bavail, 0)
  const giveUpAt = now() + 3 * freeingMs
  let most = freeBlocks()
  let grewAt = now()

  return () => {
    const free = freeBlocks()
    if (free > most) grewAt = now()
    most = Math.max(most, free)
    return now() < Math.min(grewAt + freeingMs, giveUpAt) && !isEnough()
  }
}
