/** Finds the lock files of other runs in a folder, and tells the live ones from those of killed runs. */

import { classOf, codeOf, IoError, isOverload } from '../../../shared/io-errors.ts'
import { whileMoving } from '../../system/answering.ts'
import { now, sleep } from '../../system/clock.ts'
import { atEnd } from '../../system/disposables.ts'
import { judgeHolder, RENEWED_MS } from './holders.ts'
import { type Folder, isRunLock, LOCK, LOOK_MS, runIn } from './signed-files.ts'

/** The time between two looks at a lock that has missed its renewals. */
const SLOW_LOOK_MS = 1000
/** A longer time between two answers isn't counted as the holder's silence: the storage or this host may have stood still for both. */
const GAP_MS_MAX = 2000
/** A request that fails is sent this often. If the storage is only busy, it is sent until the time is up. */
const TRIES = 3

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
  /** The plan resumes, cleans up or follows another one with its run ID, so that one should be over. */
  readonly continuesRun: boolean
  readonly signal: AbortSignal
  /** How long one request may take, with its repeats. Without it, the caller must limit the time. */
  readonly answerMs?: number | undefined
  /** Gets the folder at each look at a lock that has missed its renewals, and null at the end of that wait. */
  readonly onWait: (base: string | null) => void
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

/** Whether an error says that there is no such folder, or that this plan may not look into it. No repeat changes that. */
export function isFinalAnswer(error: unknown): boolean {
  return ['missing', 'denied'].includes(classOf(error)) || codeOf(error) === 'ENOTDIR'
}

/** Returns the answer to a request about locks in `base`. Throws its last error, or IoError NOT_REACHABLE after `answerMs`. */
export async function answerOf<Answer>(base: string, ask: () => Promise<Answer>, waiting: Waiting): Promise<Answer> {
  const { answerMs, signal } = waiting
  if (answerMs === undefined) return await ask()

  const giveUpAt = now() + answerMs
  for (let tries = 1; ; tries++) {
    try {
      // It is rounded, because the error names it.
      const leftMs = Math.ceil((giveUpAt - now()) / 100) * 100
      return await whileMoving(base, leftMs, () => 0, ask(), signal)
    } catch (error) {
      const mayRepeat = !isFinalAnswer(error) && (tries < TRIES || isOverload(classOf(error)))
      if (!mayRepeat || now() >= giveUpAt) throw error
      await sleep(LOOK_MS, signal)
    }
  }
}

/**
 * Waits until another plan's lock is gone or counts as dead. Each renewal changes the file's stamp. If the stamp changes, the holder is
 * alive, and this throws IoError IN_USE. If it stays the same for long enough, `judgeHolder` decides. It also throws what `answerOf` throws.
 */
export async function untilFree(folder: Pick<Folder, 'base' | 'files'>, lock: string, waiting: Waiting): Promise<Look> {
  const { signature, signal, onWait } = waiting
  const stamps = new Set<string>()
  let silentMs = 0
  let hasReportedWait = false
  using _reportsEnd = atEnd(() => hasReportedWait && onWait(null))
  for (let lastLookAt = now(); ;) {
    const lookedAt = now()
    const file = await answerOf(folder.base, () => folder.files.read(lock), waiting)
    if (file === null) return { lookedAt, holder: 'nobody' }
    if (file.text === signature) return { lookedAt, holder: 'this plan' }

    silentMs = stamps.has(file.stamp) ? silentMs + Math.min(lookedAt - lastLookAt, GAP_MS_MAX) : 0
    lastLookAt = lookedAt
    stamps.add(file.stamp)

    const run = runIn(file.text)
    const isOwnRun = run === runIn(signature)
    // Only a run with this ID writes the lock of the ID. So if the file has any other text, no live run holds it.
    if (isRunLock(lock) && file.text && !isOwnRun) return { lookedAt, holder: 'a killed run' }

    const finding = judgeHolder(file.holder, isOwnRun && waiting.continuesRun)
    if (silentMs >= finding.afterMs) {
      if (finding.is === 'free') return { lookedAt, holder: 'a killed run' }
      throw inUse(
        folder,
        lock,
        run,
        `Its process ${finding.pid} on this host is paused or hangs. Let it finish, end it`,
      )
    }
    // Writing a file changes its stamp once, before its text can be read. And the run's previous plan may renew its lock while it ends.
    const harmlessChanges = run === null || isOwnRun ? 1 : 0
    if (stamps.size > 1 + harmlessChanges) throw inUse(folder, lock, run, 'Wait until it ends')

    const isLate = silentMs >= RENEWED_MS
    if (isLate) onWait(folder.base)
    hasReportedWait ||= isLate
    await sleep(isLate ? SLOW_LOOK_MS : LOOK_MS, signal)
  }
}

function inUse({ base }: Pick<Folder, 'base'>, lock: string, run: string | null, advice: string): IoError {
  if (isRunLock(lock)) {
    const what = `Another run with the ID ${run ?? 'of this one'} is putting objects into ${base}, under the same names`
    return new IoError('IN_USE', `${what}. ${advice}, or use another --run-id`)
  }

  const what = `${run === null ? 'Another run' : `Run ${run}`} is using the objects in ${base}`
  return new IoError('IN_USE', `${what}. ${advice}, or use another target`)
}

/** Waits like `untilFree` for each of these readers' locks. It removes those of killed runs, so that the next run needn't wait. */
export async function untilReadersEnd(folder: Folder, locks: readonly string[], waiting: Waiting): Promise<void> {
  await settleAll(
    locks.map(async (lock) => {
      const { holder } = await untilFree(folder, lock, waiting)
      if (holder === 'a killed run') await removeDead(folder, lock, waiting)
    }),
  )
}

/** Removes a file of a killed run. It may be another user's, and only costs time if it stays. */
export async function removeDead({ base, files }: Folder, name: string, waiting: Waiting): Promise<void> {
  await answerOf(base, () => files.remove(name), waiting).catch(() => {})
}

/** Like `Promise.all`, but nothing is still writing when it throws. */
export async function settleAll(all: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(all)) if (result.status === 'rejected') throw result.reason
}
