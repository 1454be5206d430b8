/** Finds the lock files of other runs in a folder, and tells the live ones from those of killed runs. */

import { IoError } from '../../../shared/io-errors.ts'
import { whileMoving } from '../../system/answering.ts'
import { now, sleep } from '../../system/clock.ts'
import { type Folder, LOCK, LOOK_MS, runIn } from './signed-files.ts'

/** A run that hasn't renewed its lock for this long was killed. */
export const SILENT_MS = 7000

/** Each reader has a lock file of its own. Their names are fixed, because a folder may be too large to search for them. */
const READERS_MAX = 32
const READER = '-read-'
const SHARED = '-shared'

/** One live lock shows that a data set is in use, and each look at one is a request. */
const OTHER_LOCKS_MAX = 16

/** How a plan waits for other runs. */
export interface Waiting {
  /** The text of its own files. */
  readonly signature: string
  readonly signal: AbortSignal
  /** How long one look may take. Without it, the caller must limit the time. */
  readonly answerMs?: number | undefined
}

/** What was left of a lock at the end of a wait. */
export interface Look {
  readonly lookedAt: number
  readonly holder: 'nobody' | 'this plan' | 'a killed run'
}

/** Returns the names of the files by which readers hold the objects that `lock` stands for. */
export function readerLocksOf(lock: string): string[] {
  return Array.from({ length: READERS_MAX }, (_, at) => `${lock}${READER}${at}`)
}

/** Returns the name of the file by which the owner of `lock` says that it only reads from now on. */
export const sharingNoteOf = (lock: string): string => lock + SHARED

/** Returns the readers' locks that exist in a folder. */
export function findReaders({ files }: Folder, lock: string): Promise<string[]> {
  return files.existingAmong(readerLocksOf(lock), lock + READER)
}

/** Returns the locks of a data set beside `ours`. A run has one, or one for each agent, and the cleanup that deletes the set doesn't know which. */
export async function findLocksOfDataSet({ files }: Folder, ours: readonly string[]): Promise<string[]> {
  const all = await files.namesStartingWith(LOCK)
  return all.filter((name) => !ours.includes(name) && !name.endsWith(SHARED)).slice(0, OTHER_LOCKS_MAX)
}

/** Tells whether the owner of the lock has said that it only reads from now on. */
export async function isSharedWithReaders({ files }: Folder, lock: string): Promise<boolean> {
  const signature = (await files.read(sharingNoteOf(lock)))?.text
  return Boolean(signature) && (await files.read(lock))?.text === signature
}

/** Waits until another plan's lock is gone or proves dead. Throws IoError IN_USE, and NOT_REACHABLE if a look takes too long. */
export async function untilFree(folder: Folder, lock: string, { signature, signal, answerMs }: Waiting): Promise<Look> {
  let giveUpAt = 0
  const stamps = new Set<string>()
  for (;;) {
    const lookedAt = now()
    const look = folder.files.read(lock)
    const file = await (answerMs === undefined ? look : whileMoving(folder.base, answerMs, () => 0, look, signal))
    if (file === null) return { lookedAt, holder: 'nobody' }
    if (file.text === signature) return { lookedAt, holder: 'this plan' }

    if (!stamps.has(file.stamp)) giveUpAt = lookedAt + SILENT_MS
    stamps.add(file.stamp)

    // Writing a file changes its stamp once, before its text can be read. And the run's previous plan may renew its lock while it ends.
    const run = runIn(file.text)
    const mayChangeOnce = run === null || run === runIn(signature)
    if (stamps.size > (mayChangeOnce ? 2 : 1)) {
      const what = `${run === null ? 'Another run' : `Run ${run}`} is using the objects in ${folder.base}`
      throw new IoError('IN_USE', `${what}. Wait until it ends, or use another target`)
    }
    if (lookedAt >= giveUpAt) return { lookedAt, holder: 'a killed run' }
    await sleep(LOOK_MS, signal)
  }
}

/** Waits like `untilFree` for each of these readers' locks. It removes those of killed runs, so that the next run needn't wait. */
export async function untilReadersEnd(folder: Folder, locks: readonly string[], waiting: Waiting): Promise<void> {
  await settleAll(
    locks.map(async (lock) => {
      const { holder } = await untilFree(folder, lock, waiting)
      if (holder === 'a killed run') await removeDead(folder, [lock])
    }),
  )
}

/** Removes files of a killed run. They may be another user's, and only cost time if they stay. */
export async function removeDead({ files }: Folder, names: readonly string[]): Promise<void> {
  for (const name of names) await files.remove(name).catch(() => {})
}

/** Like `Promise.all`, but nothing is still writing when it throws. */
export async function settleAll(all: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(all)) if (result.status === 'rejected') throw result.reason
}
