/** Reclaims deleted space without blocking this thread: see stores/late-space.ts. */

import { freeingMsOf } from '../../stores/late-space.ts'
import { inOwnThread } from './run-task.ts'

/**
 * Makes a folder's file system report the space of deleted files. Resolves to whether its free space is worth another reading, and never
 * rejects. It starts a thread of its own, because those of a stage may have lanes.
 */
export async function reclaimSpaceIn(
  folder: string,
  signal: AbortSignal = new AbortController().signal,
): Promise<boolean> {
  if (freeingMsOf(folder) === undefined) return false

  const watched = { what: 'The sync', uris: [`file://${folder}`], ms: undefined, signal }
  try {
    await inOwnThread(watched, 'reclaimSpace', folder)
    return true
  } catch {
    return false
  }
}
