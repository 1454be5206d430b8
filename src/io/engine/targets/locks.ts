/**
 * Lock files. Until a plan ends, a small file beside the prepared objects names the plan that uses them, on file systems and in object
 * storage alike. A plan that changes the objects takes the folder's one lock, and each plan that only reads them takes a reader's lock.
 * Each writes its own file first, and then looks for the other kind. So if two start at once, at least one stops with IN_USE.
 */

import { codeOf, describeOpError, IoError, orElse } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { asFolder, levelsBelow } from '../../../shared/uri.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { rankAmong } from '../../../work/objects/shares.ts'
import { patienceOf } from '../../../work/progress.ts'
import { hashText } from '../../../work/random.ts'
import type { CleanupWork, StageContext, StageWork, ValidationWork } from '../../../work/types.ts'
import { now, sleep, within } from '../../system/clock.ts'
import type { LockRules, Wanted } from './lock-rules.ts'
import {
  findLocksOfDataSet,
  findReaders,
  isSharedWithReaders,
  type Look,
  readerLocksOf,
  removeDead,
  SILENT_MS,
  settleAll,
  sharingNoteOf,
  untilFree,
  untilReadersEnd,
  type Waiting,
} from './other-runs.ts'
import {
  ALL,
  type Folder,
  forEachFolder,
  keyOf,
  LOCK,
  markerOf,
  PATIENCE_MS,
  type SignedFiles,
  waitBriefly,
} from './signed-files.ts'

/** How often a run shows that it is alive. */
const RENEW_MS = 2000
/** The second agent renews a lock that it has seen unchanged for this long. With two looks, that is within SILENT_MS. */
const STAND_IN_MS = 3000
/** Shortest wait for the write of another run that has found the lock free at the same moment. */
const SETTLE_MS = 20
/** A stage waits at most this long for its locks. If the storage doesn't answer, the stage itself reports that. */
const TAKING_MS_MAX = 3 * SILENT_MS

/** The folder or the bucket doesn't exist yet. */
const MISSING = ['ENOENT', 'NOT_FOUND']

/** Takes, renews and removes a plan's lock files, which keep other runs from destroying the objects that it uses. */
export class Locks {
  /** After a restart or a second validation, another agent may have written a lock. To find it then proves nothing about the storage. */
  haveFirstKeeper = false
  readonly #signed: SignedFiles
  readonly #rulesOf: (work: StageWork) => LockRules
  readonly #stages: readonly StageWork[] | undefined
  /** By `keyOf`: the sequence of the last stage that changes the folder's objects. */
  #lastChanges: ReadonlyMap<string, number> | undefined
  /** This agent has seen that no other plan is in the way there. */
  readonly #ours = new Set<Folder>()
  /** The name of the plan's lock file in each folder that has one. */
  readonly #names = new Map<Folder, string>()
  /** By `keyOf`: the storage has refused their locks, so later stages don't try again. */
  readonly #unlockable = new Set<string>()
  /** This plan has the lock, and has told readers that they may come. */
  readonly #shared = new Set<Folder>()
  /** Only for the agent that stands in for a lost keeper: each lock's stamp, and when it first saw that. */
  readonly #watched = new Map<Folder, { readonly stamp: string; readonly since: number }>()
  #timer: NodeJS.Timeout | undefined
  #renewal: Promise<unknown> | null = null
  #isResumed = false
  #isForgone = false
  /** The IN_USE of the last validation. */
  #refusal: IoError | null = null

  /** `stages`: the work of each sequence from 1 on. Without them, only a validation takes locks. */
  constructor(signed: SignedFiles, rulesOf: (work: StageWork) => LockRules, stages?: readonly StageWork[]) {
    this.#signed = signed
    this.#rulesOf = rulesOf
    this.#stages = stages
  }

  #wantedBy(works: readonly StageWork[], context: StageContext): Wanted[] {
    const isRead = works.some((work) => this.#rulesOf(work).readsShared?.(work))
    const needed = works
      .flatMap((work) => this.#rulesOf(work).locks?.(work, context, isRead) ?? [])
      .filter(({ base, lock, needsOthers }) => kindOf(base) !== 'nothing' && (lock !== null || needsOthers))
    return [...Map.groupBy(needed, keyOf).values()].flatMap((same) => same.toSorted(byNeed).slice(0, 1))
  }

  /** Returns the sequence of the plan's last stage that changes a folder's objects; 0 if none does, or if the stages are unknown. */
  #lastChangeOf(wanted: Wanted, context: StageContext): number {
    // A stage reports invalid work itself.
    const changedBy = (work: StageWork): Wanted[] =>
      orElse(() => this.#wantedBy([work], context), []).filter(({ onlyReads }) => onlyReads !== true)
    this.#lastChanges ??= new Map(
      this.#stages?.flatMap((work, at) => changedBy(work).map((one) => [keyOf(one), at + 1])),
    )
    return this.#lastChanges.get(keyOf(wanted)) ?? 0
  }

  /**
   * Takes the locks that the plan's stages need. The folders must exist. `onShared` gets each folder in which agents read each other's
   * files. Throws IoError IN_USE, NOT_SHARED or NOT_WRITABLE.
   */
  async make(
    { works = [], isAlone = false }: Pick<ValidationWork, 'works' | 'isAlone'>,
    context: StageContext,
    signal: AbortSignal,
    onShared?: (folder: Folder) => Promise<void>,
  ): Promise<void> {
    this.haveFirstKeeper = this.#signed.folders.size === 0 && !this.#isResumed
    this.#refusal = null
    await settleAll(
      this.#wantedBy(works, context).map(async (wanted) => {
        try {
          const folder = await this.#take(wanted, context, { signal })
          if (wanted.needsOthers && !isAlone) await onShared?.(folder)
        } catch (error) {
          if (isInUse(error)) this.#refusal = error
          else if (wanted.isOptional === true && !signal.aborted) return
          if (error instanceof IoError && ['IN_USE', 'NOT_SHARED', 'NOT_ALLOWED'].includes(error.code)) throw error
          throw new IoError('NOT_WRITABLE', describeOpError('lock', wanted.base, error), { cause: error })
        }
      }),
    )
  }

  /**
   * Takes the locks that a stage needs and the plan lacks, as it does without a validation. Call it when the stage is armed. `all`: only
   * these, for objects that the stage has listed. Throws IoError IN_USE. The stage itself reports all other problems.
   */
  async takeFor(work: StageWork, context: StageContext, signal: AbortSignal, all?: readonly Wanted[]): Promise<void> {
    if (this.#stages === undefined || this.#isForgone) return

    const answerMs = Math.min(SILENT_MS, patienceOf('opTimeoutMs' in work ? work : {}).silenceMs)
    const take = async (wanted: Wanted): Promise<void> => {
      if (this.#unlockable.has(keyOf(wanted))) return
      try {
        const known = this.#signed.folders.get(keyOf(wanted))
        if (known === undefined && wanted.isCreated === true) this.#signed.createFolder(wanted.base)
        const folder = known && this.#ours.has(known) ? known : await this.#take(wanted, context, { signal, answerMs })
        if (wanted.onlyReads === true && this.#lastChangeOf(wanted, context) < context.sequence)
          await this.#share(folder, context)
      } catch (error) {
        if (isInUse(error)) throw error
        if (!signal.aborted && !MISSING.includes(codeOf(error))) this.#unlockable.add(keyOf(wanted))
      }
    }
    const taking = settleAll((all ?? orElse(() => this.#wantedBy([work], context), [])).map(take))
    await within(TAKING_MS_MAX, taking, signal).catch(throwIfInUse)
  }

  /** For an agent that comes back to a storage which keeps all that is written: no stage takes a lock. */
  forgo(): void {
    this.#isForgone = true
  }

  /**
   * Throws the IN_USE of the last validation again, if it had one. Under `best_effort`, a plan goes on after a failed validation. It must
   * still leave another run's objects alone.
   */
  throwIfRefused(): void {
    if (this.#refusal !== null) throw this.#refusal
  }

  /** For an agent that comes back: takes over the locks and markers of its former process. Throws IoError IN_USE. */
  async resume(work: ValidationWork, context: StageContext, signal: AbortSignal): Promise<void> {
    this.#isResumed = true
    // If the storage fails, the stage itself reports that.
    await within(SILENT_MS + PATIENCE_MS, this.make(work, context, signal)).catch(throwIfInUse)
    for (const folder of this.#signed.folders.values()) folder.own.add(markerOf(context.agent))
  }

  async #take(wanted: Wanted, context: StageContext, limits: Omit<Waiting, 'signature'>): Promise<Folder> {
    const folder = await this.#signed.open(wanted, context)
    const { lock } = folder
    if (lock === null) return folder

    const waiting = { ...limits, signature: this.#signed.signature }
    const onlyReads = wanted.onlyReads === true && this.#lastChangeOf(wanted, context) === 0
    const name = await (onlyReads
      ? this.#lockToRead(folder, lock, context, waiting)
      : this.#lockToChange(folder, lock, context, waiting))
    if (name !== null) this.#names.set(folder, name)
    this.#ours.add(folder)
    this.#watch(folder, context)
    return folder
  }

  #keeps(folder: Folder, context: StageContext): boolean {
    return isKeeper(folder, context) && !this.#signed.isKept(folder.base)
  }

  /** Takes the folder's one lock, and returns its name. */
  async #lockToChange(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string> {
    const untilUnused = async (): Promise<Look> => {
      await untilReadersEnd(folder, await answerOf(findReaders(folder, lock), waiting), waiting)
      return await untilFree(folder, lock, waiting)
    }

    const { holder, lookedAt } = await untilUnused()
    if (!this.#keeps(folder, context)) return lock

    if (holder === 'this plan') {
      // A lock that the former process has left is only renewed, which doesn't delay the start.
      folder.own.add(lock)
    } else {
      if (holder === 'a killed run') await removeDead(folder, [sharingNoteOf(lock)])
      await this.#write(folder, lock, lookedAt, waiting.signal)
      await untilUnused()
    }
    this.#keepAlive()
    return lock
  }

  /** Takes a reader's lock, and returns its name. Null if this plan can't write one: it then reads without. */
  async #lockToRead(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string | null> {
    const keeps = this.#keeps(folder, context)
    const untilUnchanged = async (): Promise<void> => {
      if (await answerOf(isSharedWithReaders(folder, lock), waiting)) return

      const { holder } = await untilFree(folder, lock, waiting)
      if (holder === 'a killed run' && keeps) await removeDead(folder, [lock])
    }

    await untilUnchanged()
    const name = await this.#takeReaderLock(folder, lock, context, waiting).catch(() => null)
    waiting.signal.throwIfAborted()
    if (keeps && name !== null) await untilUnchanged()
    return name
  }

  /** All agents of a run try the names in one order, so they find the one that their keeper takes. */
  async #takeReaderLock(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string> {
    const isTaken = async (name: string): Promise<boolean> => {
      const file = await folder.files.read(name)
      return file !== null && !this.#signed.isOwn(file.text)
    }
    const all = readerLocksOf(lock)
    const first = Math.abs(hashText(context.run)) % all.length
    for (const name of [...all.slice(first), ...all.slice(0, first)]) {
      const lookedAt = now()
      if (await isTaken(name)) continue
      if (!this.#keeps(folder, context)) return name

      await this.#write(folder, name, lookedAt, waiting.signal)
      if (!(await isTaken(name))) return name
    }

    // Killed readers may have used up the names. If a live one has this name, that throws, and its lock holds the objects.
    const name = all[first] as string
    const { lookedAt } = await untilFree(folder, name, waiting)
    if (this.#keeps(folder, context)) await this.#write(folder, name, lookedAt, waiting.signal)
    return name
  }

  /** Not every storage can create a file only if it is missing. So if two runs write at once, the later write wins, and this waits for it. */
  async #write(folder: Folder, name: string, lookedAt: number, signal: AbortSignal): Promise<void> {
    await this.#signed.write(folder, name)
    this.#names.set(folder, name)
    this.#keepAlive()
    await sleep(Math.max(SETTLE_MS, 2 * (now() - lookedAt)), signal)
  }

  /** Lets other runs read the objects that this plan has locked, once it has stopped changing them. */
  async #share(folder: Folder, context: StageContext): Promise<void> {
    const { lock } = folder
    if (lock === null || this.#names.get(folder) !== lock || this.#shared.has(folder)) return

    this.#shared.add(folder)
    if (this.#keeps(folder, context)) await this.#signed.write(folder, sharingNoteOf(lock))
  }

  #keepAlive(): void {
    if (this.#signed.isClosed) return
    this.#timer ??= setInterval(() => {
      this.#renewal ??= forEachFolder(this.#signed.folders.values(), (folder) => this.#renew(folder)).then(() => {
        this.#renewal = null
      })
    }, RENEW_MS).unref()
  }

  /** A keeper may be lost long before the next stage, so the second agent watches its lock. */
  #watch(folder: Folder, context: StageContext): void {
    if (folder.lock !== LOCK || this.#signed.isKept(folder.base) || rankAmong(folder.sharers, context).agentIndex !== 1)
      return
    if (!this.#watched.has(folder)) this.#watched.set(folder, { stamp: '', since: now() })
    this.#keepAlive()
  }

  async #renew(folder: Folder): Promise<void> {
    const { files, own } = folder
    const lock = this.#names.get(folder)
    const watched = this.#watched.get(folder)
    if (lock === undefined || (!own.has(lock) && watched === undefined)) return
    const file = await files.read(lock)
    if (file?.text !== this.#signed.signature || this.#signed.isClosed) return
    if (watched && watched.stamp !== file.stamp) this.#watched.set(folder, { stamp: file.stamp, since: now() })
    else if (watched && now() - watched.since >= STAND_IN_MS) own.add(lock)
    if (own.has(lock)) await files.touch(lock, this.#signed.signature)
  }

  /** Call it for each stage. Takes over the files of lost agents. */
  inherit(context: StageContext): void {
    for (const folder of this.#signed.folders.values()) {
      for (const agent of context.heirOf ?? []) folder.own.add(markerOf(agent))
      this.#watch(folder, context)
      const lock = this.#names.get(folder)
      if (lock === undefined || !isKeeper(folder, context)) continue
      folder.own.add(lock)
      if (this.#shared.has(folder)) folder.own.add(sharingNoteOf(lock))
      this.#keepAlive()
    }
  }

  /**
   * Looks for other plans' locks on the folders of a cleanup, and returns a function that waits for them and throws IoError IN_USE or
   * NOT_REACHABLE. Call it when the cleanup is armed. A plan that only cleans up, as with `--cleanup-run`, writes no locks. It still has
   * to wait for those of other plans, and removes those that its own run has left.
   */
  async guard(work: CleanupWork, context: StageContext): Promise<(signal: AbortSignal) => Promise<void>> {
    for (const base of urisOf(work).map(asFolder)) {
      const marked = this.#signed.folders.get(keyOf({ base }))
      if (marked !== undefined) marked.levels = levelsToRemove(base, work, context)
    }

    const adopt = (folder: Folder): void => {
      if (isKeeper(folder, context)) folder.own.add(ALL)
    }
    const waits: ((waiting: Waiting) => Promise<unknown>)[] = []
    const lookAtLock = async (folder: Folder, lock: string): Promise<void> => {
      const file = await folder.files.read(lock)
      if (file === null || file.text === this.#signed.signature) adopt(folder)
      else waits.push((waiting) => untilFree(folder, lock, waiting).then(() => adopt(folder)))
    }
    const lookForReaders = async (folder: Folder, lock: string): Promise<void> => {
      const names = await findReaders(folder, lock)
      waits.push((waiting) => untilReadersEnd(folder, names, waiting))
    }
    const lookAtDataSet = async (folder: Folder): Promise<void> => {
      // The validation has taken these.
      const ours = work.sharing === 'isolated' ? context.agents.map(markerOf) : [LOCK]
      for (const name of await findLocksOfDataSet(folder, ours))
        waits.push((waiting) => untilFree(folder, name, waiting))
    }

    const looks = this.#wantedBy([work], context).map(async (wanted) => {
      const folder = await this.#signed.open(wanted, context)
      const { base, lock } = folder
      folder.levels = levelsToRemove(base, work, context)
      if (work.dataSets?.includes(base)) await lookAtDataSet(folder)
      if (lock !== null && !this.#ours.has(folder))
        await settleAll([lookAtLock(folder, lock), lookForReaders(folder, lock)])
    })
    // If the storage fails, the cleanup itself reports that.
    await waitBriefly(Promise.allSettled(looks))
    return async (signal) => {
      const waiting = { signature: this.#signed.signature, signal, answerMs: patienceOf(work).silenceMs }
      await settleAll(waits.map((wait) => wait(waiting)))
    }
  }

  /**
   * The data sets of a cleanup that this agent deletes. The first agent deletes for all that certainly have its storage: the plan says
   * so, or they find its lock there.
   */
  async ownDataSets(work: CleanupWork, context: StageContext): Promise<string[]> {
    const { dataSets = [], sharing, isShared } = work
    if (sharing === 'isolated' || context.agentIndex === 0) return [...dataSets]
    if (isShared === true) return []

    const shared = new Set<string>()
    const look = async (): Promise<void> => {
      for (const base of dataSets) {
        const folder = this.#signed.folders.get(keyOf({ base, lock: LOCK }))
        if (folder === undefined) continue

        if (await this.#signed.finds(folder, LOCK)) shared.add(base)
        // At the end of the plan, the folder goes with its lock. The keeper may not reach this one.
        else folder.own.add(LOCK)
      }
    }
    await waitBriefly(look())
    return dataSets.filter((base) => !shared.has(base))
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.#signed.close(this.#renewal)
  }
}

/** The user may have made the folders of a file system, so they only go if the plan says so, and then with the target. */
function levelsToRemove(base: string, work: CleanupWork, context: StageContext): number {
  const { removesFolders, dataSets = [], topFolders: targets = context.targets ?? [] } = work
  if (dataSets.includes(base)) return 1
  if (removesFolders !== true) return kindOf(base) === 'files' ? 0 : levelsBelow(base, targets)

  const hasTarget = targets.some((target) => base.startsWith(asFolder(target)))
  return levelsBelow(base, targets) + Number(hasTarget)
}

/** The first agent keeps the lock of shared objects. */
function isKeeper({ lock, sharers }: Folder, context: StageContext): boolean {
  return lock !== LOCK || rankAmong(sharers, context).agentIndex === 0
}

/** Sorts what stages want in one folder. The strictest comes first, and stands for all. */
function byNeed(one: Wanted, other: Wanted): number {
  const need = ({ needsOthers, isOptional, onlyReads }: Wanted): number =>
    Number(needsOthers) + Number(isOptional !== true) + Number(onlyReads !== true)
  return need(other) - need(one)
}

function answerOf<Answer>(look: Promise<Answer>, { answerMs, signal }: Waiting): Promise<Answer> {
  return answerMs === undefined ? look : within(answerMs, look, signal)
}

function isInUse(error: unknown): error is IoError {
  return error instanceof IoError && error.code === 'IN_USE'
}

function throwIfInUse(error: unknown): void {
  if (isInUse(error)) throw error
}
