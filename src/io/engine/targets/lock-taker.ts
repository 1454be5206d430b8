/**
 * Takes one lock. There are three kinds:
 *
 * - A plan that changes the prepared objects takes the folder's one lock.
 * - Each plan that only reads them takes a reader's lock.
 * - A plan that puts new objects takes the lock of its run ID.
 *
 * Changers and readers write their own file, and then look for the other kind again. So if two start at once, at least one stops with
 * IN_USE. All agents wait for other runs, but only the keeper writes (see held-locks.ts), except for the lock of the run ID.
 */

import { hashText } from '../../../work/random.ts'
import type { StageContext } from '../../../work/types.ts'
import { now, sleep, within } from '../../system/clock.ts'
import { type HeldLocks, isKeeper } from './held-locks.ts'
import { RELEASED, RENEWED_MS } from './holders.ts'
import {
  answerOf,
  findReaders,
  isSharedWithReaders,
  type Look,
  readerLocksOf,
  removeDead,
  sharingNoteOf,
  untilFree,
  untilReadersEnd,
  type Waiting,
} from './other-runs.ts'
import { type Folder, LOOK_MS, type SignedFiles } from './signed-files.ts'

/** Shortest wait for the write of another run that has found the lock free at the same moment. */
const SETTLE_MS = 20
/** This many agents get a turn of their own to write the lock of the run ID. All further ones share the last turn. */
const TURNS_MAX = 4

export class LockTaker {
  readonly #signed: SignedFiles
  readonly #held: HeldLocks
  /** This plan couldn't write its lock there. Each stage that changes the objects still looks for other runs. */
  readonly #unwritable = new Set<Folder>()

  constructor(signed: SignedFiles, held: HeldLocks) {
    this.#signed = signed
    this.#held = held
  }

  /** Takes the folder's one lock, and returns its name. Null if no other run is there, but a stage can't write the lock. */
  async lockToChange(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string | null> {
    const untilUnused = async (): Promise<Look> => {
      const readers = await answerOf(folder.base, () => findReaders(folder, lock), waiting)
      await untilReadersEnd(folder, readers, waiting)
      return await untilFree(folder, lock, waiting)
    }

    const { holder, lookedAt } = await untilUnused()
    if (!this.#held.keeps(folder, context)) return lock

    if (holder === 'this plan') {
      // A lock that the former process has left is only renewed, which doesn't delay the start.
      folder.own.add(lock)
    } else {
      // A stage goes on without a lock that it can't write. A validation, whose requests have no time limit, throws.
      const isOptional = waiting.answerMs !== undefined
      if (isOptional && this.#unwritable.has(folder)) return null

      if (holder === 'a killed run') await removeDead(folder, sharingNoteOf(lock), waiting)
      try {
        await this.#write(folder, lock, lookedAt, waiting)
      } catch (error) {
        if (!isOptional || waiting.signal.aborted) throw error
        this.#unwritable.add(folder)
        return null
      }
      if ((await untilUnused()).holder === 'this plan') this.#held.foundAt.set(folder, now())
    }
    this.#held.keepAlive()
    return lock
  }

  /**
   * Takes the lock of the run ID, and returns its name. Null if the storage keeps all that is written. Hosts may have their own disks or
   * targets, so any agent writes the lock if it finds none. They take turns, so that a shared folder gets few writes.
   */
  async lockRun(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string | null> {
    if (this.#signed.isKept(folder.base)) return null

    let look = await untilFree(folder, lock, waiting)
    if (look.holder !== 'this plan' && context.agentIndex > 0) {
      const turnMs = LOOK_MS + 3 * (now() - look.lookedAt)
      await sleep(Math.min(context.agentIndex, TURNS_MAX) * turnMs, waiting.signal)
      look = await untilFree(folder, lock, waiting)
    }

    if (look.holder !== 'this plan') {
      await this.#write(folder, lock, look.lookedAt, waiting)
      look = await untilFree(folder, lock, waiting)
    } else if (isKeeper(folder, context) || (context.incarnation ?? 0) > 0) {
      folder.own.add(lock)
      this.#held.keepAlive()
    }
    if (look.holder === 'this plan') this.#held.foundAt.set(folder, look.lookedAt)
    return lock
  }

  /** Takes a reader's lock, and returns its name. Null if this plan can't write one: it then reads without. */
  async lockToRead(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string | null> {
    const keeps = this.#held.keeps(folder, context)
    const untilNobodyChanges = async (): Promise<void> => {
      if (await answerOf(folder.base, () => isSharedWithReaders(folder, lock), waiting)) return

      const { holder } = await untilFree(folder, lock, waiting)
      if (holder === 'a killed run' && keeps) await removeDead(folder, lock, waiting)
    }

    await untilNobodyChanges()
    const name = await this.#takeReaderLock(folder, lock, context, waiting).catch(() => null)
    waiting.signal.throwIfAborted()
    if (keeps && name !== null) await untilNobodyChanges()
    return name
  }

  /** Takes the first free name. All agents of a run try the names in one order, so they find the one that their keeper takes. */
  async #takeReaderLock(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string> {
    const isTaken = async (name: string): Promise<boolean> => {
      const file = await answerOf(folder.base, () => folder.files.read(name), waiting)
      return file !== null && file.holder !== RELEASED && !this.#signed.isOwn(file.text)
    }
    const all = readerLocksOf(lock)
    const first = Math.abs(hashText(context.run)) % all.length
    for (const name of [...all.slice(first), ...all.slice(0, first)]) {
      const lookedAt = now()
      if (await isTaken(name)) continue
      if (!this.#held.keeps(folder, context)) return name

      await this.#write(folder, name, lookedAt, waiting)
      if (!(await isTaken(name))) return name
    }

    // All names are taken, perhaps by killed readers. If a live reader has the first, `untilFree` throws, and its lock protects the objects.
    const name = all[first] as string
    const { lookedAt } = await untilFree(folder, name, waiting)
    if (this.#held.keeps(folder, context)) await this.#write(folder, name, lookedAt, waiting)
    return name
  }

  /**
   * Writes a lock that was free at `lookedAt`, and waits until the write of a competing run would have arrived. Not every storage can create
   * a file only if it is missing, so the later write wins. The caller must then read the lock again.
   */
  async #write(folder: Folder, name: string, lookedAt: number, { answerMs, signal }: Waiting): Promise<void> {
    // A failed write isn't repeated: by then, another run may have found the lock free.
    const writing = this.#signed.write(folder, name)
    await (answerMs === undefined ? writing : within(Math.min(answerMs, RENEWED_MS), writing, signal))
    this.#held.names.set(folder, name)
    this.#held.keepAlive()
    await sleep(Math.max(SETTLE_MS, 2 * (now() - lookedAt)), signal)
  }
}
