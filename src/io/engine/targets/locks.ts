/**
 * Lock files. Until a plan ends, a small file beside the prepared objects names the plan that uses them, on file systems and in object
 * storage alike. A plan that puts new objects also locks its run ID there: see run-locks.ts.
 *
 * This file decides which locks the plan needs, when it takes them, and what a failure means for a stage. lock-taker.ts takes one lock,
 * and held-locks.ts renews the locks.
 */

import { classOf, describeOpError, IoError, orElse } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { asFolder, levelsBelow } from '../../../shared/uri.ts'
import { effectsOf } from '../../../work/kinds/effects.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { patienceOf } from '../../../work/progress.ts'
import type { CleanupWork, LeftFiles, StageContext, StageWork, ValidationWork } from '../../../work/types.ts'
import { within } from '../../system/clock.ts'
import { HeldLocks, isKeeper } from './held-locks.ts'
import { RENEWED_MS } from './holders.ts'
import type { LockRules, Wanted } from './lock-rules.ts'
import { LockTaker } from './lock-taker.ts'
import {
  answerOf,
  findLocksOfDataSet,
  findReaders,
  isFinalAnswer,
  settleAll,
  sharingNoteOf,
  untilFree,
  untilReadersEnd,
  type Waiting,
} from './other-runs.ts'
import { untilRivalsEnd } from './rival-locks.ts'
import { rivalLocksOf, runLocksOf } from './run-locks.ts'
import { ALL, type Folder, isRunLock, keyOf, LOCK, markerOf, PATIENCE_MS, type SignedFiles } from './signed-files.ts'

/** After a good last stage, the storage may be silent for this long before a lock is given up. */
const RELEASE_MS = 15_000

type Wait = (waiting: Waiting) => Promise<unknown>

export class Locks {
  /**
   * Whether the first agent has written all shared locks, so that an agent which finds them has that agent's storage. False after a restart
   * or a second validation, because another agent may then have written them.
   */
  haveFirstKeeper = false
  /** Gets the folder while this agent waits for a lock that nobody renews, and then null. */
  onWait: Waiting['onWait'] = () => {}
  readonly #signed: SignedFiles
  readonly #held: HeldLocks
  readonly #taker: LockTaker
  readonly #rulesOf: (work: StageWork) => LockRules
  readonly #stages: readonly StageWork[]
  /** By `keyOf`: the sequence of the last stage that changes the folder's objects. */
  #lastChanges: ReadonlyMap<string, number> | undefined
  /** By `keyOf`: a stage couldn't take their locks, so later stages that only read don't try again. */
  readonly #unlockable = new Set<string>()
  /** The searches that `#lookForRivals` has done, each as the number of its paths and its folder. */
  readonly #searched = new Set<string>()
  /** This process has replaced a lost one: see `resume`. */
  #hasComeBack = false
  #takesNoLocks = false
  /** The folders in which earlier attempts may have left locks: see `expectFormer`. */
  #former: { readonly wanted: readonly Wanted[]; readonly context: StageContext } | undefined
  /** The IN_USE of the last validation. */
  #refusal: IoError | null = null

  /** `stages`: the work of each sequence from 1 on. */
  constructor(signed: SignedFiles, rulesOf: (work: StageWork) => LockRules, stages: readonly StageWork[]) {
    this.#signed = signed
    this.#held = new HeldLocks(signed)
    this.#taker = new LockTaker(signed, this.#held)
    this.#rulesOf = rulesOf
    this.#stages = stages
  }

  /** Whether at some time no lock has kept other runs away from the objects that this plan has written. */
  get wasExposed(): boolean {
    return this.#held.wasExposed
  }

  /** Returns the folders and locks that these stages need, each once. */
  #wantedBy(works: readonly StageWork[], context: StageContext): Wanted[] {
    const isRead = works.some((work) => this.#rulesOf(work).readsShared?.(work))
    const needed = works
      .flatMap((work) => [...(this.#rulesOf(work).locks?.(work, context, isRead) ?? []), ...runLocksOf(work, context)])
      .filter(({ base, lock, needsOthers }) => kindOf(base) !== 'nothing' && (lock !== null || needsOthers))
    return [...Map.groupBy(needed, keyOf).values()].flatMap((same) => same.toSorted(byNeed).slice(0, 1))
  }

  /** Returns the sequence of the plan's last stage that changes a folder's objects; 0 if none does. */
  #lastChangeOf(wanted: Wanted, context: StageContext): number {
    // A stage reports invalid work itself.
    const changedBy = (work: StageWork): Wanted[] =>
      orElse(() => this.#wantedBy([work], context), []).filter(({ onlyReads }) => onlyReads !== true)
    this.#lastChanges ??= new Map(
      this.#stages.flatMap((work, at) => changedBy(work).map((one) => [keyOf(one), at + 1])),
    )
    return this.#lastChanges.get(keyOf(wanted)) ?? 0
  }

  /**
   * For a validation: takes the locks of all the plan's stages. The folders must exist. `onShared` gets each folder in which agents read
   * each other's files. Throws IoError IN_USE, NOT_SHARED or NOT_WRITABLE.
   */
  async make(
    { works = [], isAlone = false }: Pick<ValidationWork, 'works' | 'isAlone'>,
    context: StageContext,
    signal: AbortSignal,
    onShared?: (folder: Folder) => Promise<void>,
  ): Promise<void> {
    this.haveFirstKeeper = this.#signed.folders.size === 0 && !this.#hasComeBack
    this.#refusal = null
    // A cleanup also names the folders of stages that are skipped, and `guard` looks into those.
    const putting = works.filter((work) => effectsOf(work).cleans === undefined)
    const putLocks = new Set(putting.flatMap((work) => runLocksOf(work, context)).map(keyOf))
    const wantedFolders = this.#wantedBy(works, context).filter(
      (wanted) => !isRunLock(wanted.lock) || putLocks.has(keyOf(wanted)),
    )
    await settleAll(
      wantedFolders.map(async (wanted) => {
        try {
          const folder = await this.#take(wanted, context, signal)
          if (wanted.needsOthers && !isAlone) await onShared?.(folder)
        } catch (error) {
          if (isInUse(error)) this.#refusal = error
          else if (wanted.isOptional === true && !signal.aborted) return
          if (error instanceof IoError && ['IN_USE', 'NOT_SHARED', 'NOT_ALLOWED'].includes(error.code)) throw error
          throw new IoError('NOT_WRITABLE', describeOpError('lock', wanted.base, error), { cause: error })
        }
      }),
    )
    await this.#lookForRivals(putting, context, this.#waiting(context, signal)).catch((error) => {
      this.#refusal = error
      throw error
    })
  }

  /** Throws IoError IN_USE if a run with this ID puts objects under the same names, with a lock in another folder. */
  async #lookForRivals(works: readonly StageWork[], context: StageContext, waiting: Waiting): Promise<void> {
    for (const rivals of works.flatMap((work) => orElse(() => rivalLocksOf(work, context), []))) {
      const key = `${rivals.paths.length} ${rivals.base}`
      if (this.#searched.has(key)) continue

      await untilRivalsEnd(rivals, this.#signed.access, waiting).catch((error) => {
        throwIfInUse(error)
        this.#held.wasExposed = true
      })
      this.#searched.add(key)
    }
  }

  /**
   * Takes the locks that a stage needs and the plan lacks, as it does without a validation. Call it when the stage is armed. `all`: only
   * these, for objects that the stage has listed. Throws IoError IN_USE. A stage that changes prepared objects also fails if the
   * storage doesn't tell whether another run holds them. The stage itself reports all other problems.
   */
  async takeFor(work: StageWork, context: StageContext, signal: AbortSignal, all?: readonly Wanted[]): Promise<void> {
    if (this.#takesNoLocks) return

    const { silenceMs } = patienceOf('opTimeoutMs' in work ? work : {})
    const take = async (wanted: Wanted): Promise<void> => {
      const onlyReads = wanted.onlyReads === true
      if (onlyReads && this.#unlockable.has(keyOf(wanted))) return

      // A workload measures the errors of a storage that is down, and its puts can't do harm there.
      const mayRunUnlocked = onlyReads || isRunLock(wanted.lock)
      const answerMs = mayRunUnlocked ? Math.min(RENEWED_MS, silenceMs) : silenceMs
      try {
        const known = this.#signed.folders.get(keyOf(wanted))
        // A folder that can't be made has no objects.
        if (known === undefined && wanted.isCreated === true) orElse(() => this.#signed.createFolder(wanted.base), null)
        const folder =
          known && this.#held.cleared.has(known) ? known : await this.#take(wanted, context, signal, answerMs)
        const hasEndedChanges = onlyReads && this.#lastChangeOf(wanted, context) < context.sequence
        if (hasEndedChanges) await within(answerMs, this.#held.share(folder, context), signal)
      } catch (error) {
        if (isInUse(error)) throw error
        if (signal.aborted) return
        this.#held.wasExposed ||= isRunLock(wanted.lock)
        if (!mayRunUnlocked) throwIfUnknown(wanted.base, error)
        if (classOf(error) !== 'missing') this.#unlockable.add(keyOf(wanted))
      }
    }
    await settleAll((all ?? orElse(() => this.#wantedBy([work], context), [])).map(take))
    await this.#lookForRivals([work], context, this.#waiting(context, signal, Math.min(RENEWED_MS, silenceMs)))
  }

  /** For an agent that comes back to a storage which keeps all that is written: no stage takes a lock. */
  forgo(): void {
    this.#takesNoLocks = true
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
    this.#hasComeBack = true
    // If the storage fails, the stage itself reports that.
    await this.#signed.whileAnswered(this.make(work, context, signal), RENEWED_MS + PATIENCE_MS).catch(throwIfInUse)
    for (const folder of this.#signed.folders.values()) folder.own.add(markerOf(context.agent))
  }

  /** For a resumed plan: its end also removes the locks of earlier attempts, in all folders of the whole plan's `cleanup`. */
  expectFormer(cleanup: CleanupWork, context: StageContext): void {
    this.#former = { wanted: this.#wantedBy([cleanup], context), context }
  }

  /** Notes the locks that earlier attempts may have left. It opens the folders only at the end, because a stage may need other credentials. */
  async #noteFormer(all: readonly Wanted[], context: StageContext): Promise<void> {
    const note = async (wanted: Wanted): Promise<void> => {
      const folder = await this.#signed.open(wanted, context)
      const { lock } = folder
      if (lock === null) return

      folder.former = isRunLock(lock) ? [lock] : [lock, sharingNoteOf(lock), ...(await findReaders(folder, lock))]
    }
    await this.#signed.waitForOptional(Promise.allSettled(all.map(note)))
  }

  #waiting({ attempts = [], plan }: StageContext, signal: AbortSignal, answerMs?: number): Waiting {
    const continuesRun = attempts.length > 0 || plan > 1
    return { signature: this.#signed.signature, continuesRun, signal, answerMs, onWait: (base) => this.onWait(base) }
  }

  /** Opens a folder, and takes the kind of lock that the plan needs there. `answerMs`: the time for one request; a validation has no limit. */
  async #take(wanted: Wanted, context: StageContext, signal: AbortSignal, answerMs?: number): Promise<Folder> {
    const open = (): Promise<Folder> => this.#signed.open(wanted, context)
    const folder = await answerOf(wanted.base, open, this.#waiting(context, signal, answerMs))
    const { lock } = folder
    if (lock === null) return folder

    // This needs the plan's signature, which the first `open` sets.
    const waiting = this.#waiting(context, signal, answerMs)
    const onlyReads = wanted.onlyReads === true && this.#lastChangeOf(wanted, context) === 0
    let name: string | null
    if (isRunLock(lock)) name = await this.#taker.lockRun(folder, lock, context, waiting)
    else if (onlyReads) name = await this.#taker.lockToRead(folder, lock, context, waiting)
    else name = await this.#taker.lockToChange(folder, lock, context, waiting)

    if (name !== null) this.#held.names.set(folder, name)
    this.#held.wasExposed ||= wanted.isExposed === true || (name === null && !onlyReads)
    if (name !== null || onlyReads) this.#held.cleared.add(folder)
    this.#held.watch(folder, context)
    return folder
  }

  /**
   * Looks for other plans' locks on the folders of a cleanup, and returns a function that waits for them and throws IoError, as
   * `takeFor` does. Call it when the cleanup is armed. A plan that only cleans up, as with `--cleanup-run`, writes no locks. It still has
   * to wait for those of other plans, and removes those that its own run has left.
   */
  async guard(work: CleanupWork, context: StageContext): Promise<(signal: AbortSignal) => Promise<void>> {
    for (const base of urisOf(work).map(asFolder)) {
      const marked = this.#signed.folders.get(keyOf({ base }))
      if (marked !== undefined) marked.levels = levelsToRemove(base, work, context)
    }

    const looks = this.#wantedBy([work], context).map((wanted) => {
      const look = (): Promise<Wait[]> => this.#lookBeforeCleanup(wanted, work, context)
      return { base: wanted.base, look, first: look() }
    })
    await this.#signed.waitForOptional(Promise.allSettled(looks.map(({ first }) => first)))

    return async (signal) => {
      const usual = this.#waiting(context, signal, patienceOf(work).silenceMs)
      const waiting = { ...usual, continuesRun: true }
      await settleAll(
        looks.map(async ({ base, look, first }) => {
          try {
            const waits = await answerOf(base, () => first.catch(look), waiting)
            await settleAll(waits.map((wait) => wait(waiting)))
          } catch (error) {
            if (isInUse(error) || signal.aborted) throw error
            throwIfUnknown(base, error)
          }
        }),
      )
      await this.#lookForRivals([work], context, waiting)
    }
  }

  /** Returns a wait for each lock of another plan in a folder that a cleanup deletes from. */
  async #lookBeforeCleanup(wanted: Wanted, work: CleanupWork, context: StageContext): Promise<Wait[]> {
    const folder = await this.#signed.open(wanted, context)
    const { base, lock } = folder
    folder.levels = levelsToRemove(base, work, context)

    const waits: Wait[] = []
    if (work.dataSets?.includes(base)) {
      // The validation has taken these.
      const ours = work.sharing === 'isolated' ? context.agents.map(markerOf) : [LOCK]
      for (const name of await findLocksOfDataSet(folder, ours))
        waits.push((waiting) => untilFree(folder, name, waiting))
    }
    if (lock === null || this.#held.cleared.has(folder)) return waits

    if (isRunLock(lock)) return await this.#lookForSameId(folder, lock)

    const adopt = (): void => {
      if (isKeeper(folder, context)) folder.own.add(ALL).add(lock)
    }
    const [file, readers] = await Promise.all([folder.files.read(lock), findReaders(folder, lock)])
    if (file === null || file.text === this.#signed.signature) adopt()
    else waits.push((waiting) => untilFree(folder, lock, waiting).then(adopt))
    return [...waits, (waiting) => untilReadersEnd(folder, readers, waiting)]
  }

  /** Returns a wait for another plan with this run ID that has put objects into the folder. The lock of a killed one is removed. */
  async #lookForSameId(folder: Folder, lock: string): Promise<Wait[]> {
    const file = await folder.files.read(lock)
    if (file === null) return []
    if (file.text === this.#signed.signature) {
      // This agent's former process may have written it.
      folder.own.add(lock)
      return []
    }

    const wait: Wait = async (waiting) => {
      const { holder } = await untilFree(folder, lock, waiting)
      if (holder !== 'a killed run') return

      // It goes now, so that the lanes can remove its folder. If that fails, the end of the plan tries again, and says that it stays.
      await answerOf(folder.base, () => folder.files.remove(lock), waiting).catch(() => folder.own.add(ALL).add(lock))
    }
    return [wait]
  }

  /** The data sets that this agent deletes. The first agent deletes for all that share its storage, as the plan or its lock shows. */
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
    await this.#signed.waitForOptional(look())
    return dataSets.filter((base) => !shared.has(base))
  }

  /** Call it for each stage. Takes over the files of lost agents. */
  inherit(context: StageContext): void {
    this.#held.inherit(context)
  }

  /** Returns a folder in which this plan's lock is missing now, so that another run could delete its objects. It updates `wasExposed`. */
  findUnheld(): Promise<string | undefined> {
    return this.#held.findUnheld()
  }

  /** Looks at this plan's locks now, so that `wasExposed` is up to date. */
  updateWasExposed(): Promise<unknown> {
    return this.#held.findUnheld()
  }

  /** Removes the plan's files, and returns those that stay. `isPatient`: nobody has stopped the plan, and its storage has worked so far. */
  async close(isPatient = false): Promise<LeftFiles[]> {
    if (this.#former !== undefined) await this.#noteFormer(this.#former.wanted, this.#former.context)
    const lastRenewal = this.#held.stopRenewing()
    return await this.#signed.close(lastRenewal, isPatient ? RELEASE_MS : PATIENCE_MS)
  }
}

/** Returns how many levels of empty folders go, from `base` up. The user may have made those on a file system, so the plan must ask for it. */
function levelsToRemove(base: string, work: CleanupWork, context: StageContext): number {
  const { removesFolders, dataSets = [], topFolders: targets = context.targets ?? [] } = work
  if (dataSets.includes(base)) return 1
  if (removesFolders !== true) return kindOf(base) === 'files' ? 0 : levelsBelow(base, targets)

  const hasTarget = targets.some((target) => base.startsWith(asFolder(target)))
  return levelsBelow(base, targets) + Number(hasTarget)
}

/** Sorts what stages want in one folder. The strictest comes first, and stands for all. */
function byNeed(one: Wanted, other: Wanted): number {
  const need = ({ needsOthers, isOptional, onlyReads }: Wanted): number =>
    Number(needsOthers) + Number(isOptional !== true) + Number(onlyReads !== true)
  return need(other) - need(one)
}

/** For a stage that changes objects: throws unless the error of a look for locks is an answer, which the stage then meets itself. */
function throwIfUnknown(base: string, error: unknown): void {
  if (isFinalAnswer(error)) return

  const code = error instanceof IoError ? error.code : 'FAILED'
  throw new IoError(code, describeOpError('use', base, error), { cause: error })
}

function isInUse(error: unknown): error is IoError {
  return error instanceof IoError && error.code === 'IN_USE'
}

function throwIfInUse(error: unknown): void {
  if (isInUse(error)) throw error
}
