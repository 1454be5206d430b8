/**
 * Keeps the locks that a plan has taken: it renews them, and notices if one is lost.
 *
 * A lock that stands for several agents is written and renewed by the first of them, its keeper. The other agents watch the file's stamp,
 * and renew the lock themselves if the keeper stops. An agent renews exactly those locks that are in its `Folder.own`.
 */

import { rankAmong } from '../../../work/objects/shares.ts'
import type { StageContext } from '../../../work/types.ts'
import type { SmallFile } from '../../stores/small-files.ts'
import { now } from '../../system/clock.ts'
import { RENEWED_MS } from './holders.ts'
import { sharingNoteOf } from './other-runs.ts'
import { type Folder, forEachFolder, isRunLock, LOCK, markerOf, type SignedFiles } from './signed-files.ts'

/** How often a run shows that it is alive. */
const RENEW_MS = 2000
/** Another agent renews a lock that it has seen unchanged for this long. For the second agent, that is within RENEWED_MS. */
const STAND_IN_MS = 3000

interface Watch {
  /** This agent's position after the keeper. It looks in every `rank`th round, so 1,000 agents send four requests a second. */
  readonly rank: number
  readonly stamp: string
  /** When it first saw that stamp. */
  readonly since: number
}

export class HeldLocks {
  /** Whether at some time no lock has kept other runs away from the objects that this plan has written. */
  wasExposed = false
  /** The name of the plan's lock file in each folder that has one. */
  readonly names = new Map<Folder, string>()
  /** The folders in which this agent has seen that no other plan is in the way. */
  readonly cleared = new Set<Folder>()
  /** When this agent last found each of the plan's locks. */
  readonly foundAt = new Map<Folder, number>()
  readonly #signed: SignedFiles
  /** The folders in which this plan has the lock, and has told readers that they may come. */
  readonly #shared = new Set<Folder>()
  /** The locks that another agent keeps, and that this one renews if that agent is lost. */
  readonly #watched = new Map<Folder, Watch>()
  /** The number of rounds of renewals so far. */
  #rounds = 0
  #timer: NodeJS.Timeout | undefined
  /** The round that is under way. */
  #renewal: Promise<unknown> | null = null
  /** Whether the run's ID was drawn at random, so that no other run has it. */
  #isNewRun = false

  constructor(signed: SignedFiles) {
    this.#signed = signed
  }

  /** Whether this agent writes the folder's lock. Nobody does on a storage from which it could never be removed. */
  keeps(folder: Folder, context: StageContext): boolean {
    return isKeeper(folder, context) && !this.#signed.isKept(folder.base)
  }

  /** Lets other runs read the objects that this plan has locked, once it has stopped changing them. */
  async share(folder: Folder, context: StageContext): Promise<void> {
    const { lock } = folder
    if (lock === null || this.names.get(folder) !== lock || this.#shared.has(folder)) return

    this.#shared.add(folder)
    if (this.keeps(folder, context)) await this.#signed.write(folder, sharingNoteOf(lock))
  }

  /** Starts the rounds of renewals, unless they are running. A round is left out while the one before it is under way. */
  keepAlive(): void {
    if (this.#signed.isClosed) return
    this.#timer ??= setInterval(() => {
      if (this.#renewal !== null) return
      this.#rounds++
      this.#renewal = forEachFolder(this.#signed.folders.values(), (folder) => this.#renew(folder)).then(() => {
        this.#renewal = null
      })
    }, RENEW_MS).unref()
  }

  /** Ends the rounds of renewals, and returns the one that is under way. */
  stopRenewing(): Promise<unknown> | null {
    clearInterval(this.#timer)
    return this.#renewal
  }

  /** Begins to watch a lock if another agent keeps it. That agent may be lost long before the next stage. */
  watch(folder: Folder, context: StageContext): void {
    const rank = rankAmong(folder.sharers, context).agentIndex
    if (!isCommonLock(folder) || this.#signed.isKept(folder.base) || rank < 1) return

    this.#watched.set(folder, { stamp: '', since: now(), ...this.#watched.get(folder), rank })
    this.keepAlive()
  }

  /** Renews this agent's lock in a folder. If it only watches the lock, it takes over once the stamp has stopped changing. */
  async #renew(folder: Folder): Promise<void> {
    const { own } = folder
    const lock = this.names.get(folder)
    const watched = this.#watched.get(folder)
    const isTurnToLook = watched !== undefined && this.#rounds % watched.rank === 0
    if (lock === undefined || (!own.has(lock) && !isTurnToLook)) return

    const file = await this.#lookAt(folder, lock)
    if (this.#signed.isClosed) return
    if (file?.text !== this.#signed.signature) {
      // Another run may have taken over, so the next stage looks again.
      if (file !== null || own.has(lock)) this.cleared.delete(folder)
      return
    }

    if (watched && watched.stamp !== file.stamp)
      this.#watched.set(folder, { ...watched, stamp: file.stamp, since: now() })
    else if (watched && now() - watched.since >= STAND_IN_MS) own.add(lock)
    if (own.has(lock)) await this.#signed.renew(folder, lock)
  }

  /** Reads one of the plan's locks, and notes if another run may have got past it. */
  async #lookAt(folder: Folder, name: string): Promise<SmallFile | null> {
    const file = await folder.files.read(name)
    if (file?.text === this.#signed.signature) this.foundAt.set(folder, now())
    else if (name === folder.lock) {
      const isOfOtherPlan = Boolean(file?.text)
      this.wasExposed ||= isOfOtherPlan || this.#mayBeTakenAway(folder, name)
      this.foundAt.delete(folder)
    }
    return file
  }

  /**
   * Tells whether another run may have used the objects since their lock has vanished. That takes a run with the same ID, or a lock that
   * has missed its renewals. In all other cases the storage itself has lost the file.
   */
  #mayBeTakenAway(folder: Folder, lock: string): boolean {
    const foundAt = this.foundAt.get(folder)
    if (foundAt === undefined) return false
    return (isRunLock(lock) && !this.#isNewRun) || (folder.own.has(lock) && now() - foundAt >= RENEWED_MS)
  }

  /** Call it for each stage. Takes over the files of lost agents. */
  inherit(context: StageContext): void {
    this.#isNewRun = context.isNewRun === true
    this.#signed.introduce(context)
    for (const folder of this.#signed.folders.values()) {
      for (const agent of context.heirOf ?? []) folder.own.add(markerOf(agent))
      this.watch(folder, context)
      const lock = this.names.get(folder)
      if (lock === undefined || !isKeeper(folder, context)) continue
      folder.own.add(lock)
      if (this.#shared.has(folder)) folder.own.add(sharingNoteOf(lock))
      this.keepAlive()
    }
  }

  /** Returns a folder in which this plan's lock is missing now, so that another run could delete its objects. It updates `wasExposed`. */
  async findUnheld(): Promise<string | undefined> {
    let unheld: string | undefined
    const look = async (folder: Folder): Promise<void> => {
      const name = this.names.get(folder)
      const file = name === undefined ? null : await this.#lookAt(folder, name)
      const isLostByStorage = isRunLock(name) && !this.wasExposed
      if (file?.text !== this.#signed.signature && !isLostByStorage) unheld ??= folder.base
    }
    const locked = [...this.#signed.folders.values()].filter(({ lock }) => lock !== null)
    await this.#signed.waitForOptional(forEachFolder(locked, look))
    return unheld
  }
}

/** Tells whether one lock stands for all agents. Otherwise each has its own. */
function isCommonLock({ lock }: Folder): boolean {
  return lock === LOCK || isRunLock(lock)
}

/** The first agent keeps a lock that stands for all. */
export function isKeeper(folder: Folder, context: StageContext): boolean {
  return !isCommonLock(folder) || rankAmong(folder.sharers, context).agentIndex === 0
}
