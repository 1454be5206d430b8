/**
 * Lock files. Until a plan ends, a small file beside the prepared objects names the plan that uses them, on file systems and in object
 * storage alike. A plan that changes the objects takes the folder's one lock, and each plan that only reads them takes a reader's lock.
 * Each writes its own file first, and then looks for the other kind. So if two start at once, at least one stops with IN_USE.
 * A plan that puts new objects also locks its run ID there: see run-locks.ts.
 */

import { classOf, describeOpError, IoError, orElse } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { asFolder, levelsBelow } from '../../../shared/uri.ts'
import { effectsOf } from '../../../work/kinds/effects.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { rankAmong } from '../../../work/objects/shares.ts'
import { patienceOf } from '../../../work/progress.ts'
import { hashText } from '../../../work/random.ts'
import type { CleanupWork, LeftFiles, StageContext, StageWork, ValidationWork } from '../../../work/types.ts'
import type { SmallFile } from '../../stores/small-files.ts'
import { now, sleep, within } from '../../system/clock.ts'
import { RELEASED, RENEWED_MS } from './holders.ts'
import type { LockRules, Wanted } from './lock-rules.ts'
import {
  answerOf,
  findLocksOfDataSet,
  findReaders,
  isFinalAnswer,
  isSharedWithReaders,
  type Look,
  readerLocksOf,
  removeDead,
  settleAll,
  sharingNoteOf,
  untilFree,
  untilReadersEnd,
  type Waiting,
} from './other-runs.ts'
import { untilRivalsEnd } from './rival-locks.ts'
import { rivalLocksOf, runLocksOf } from './run-locks.ts'
import {
  ALL,
  type Folder,
  forEachFolder,
  isRunLock,
  keyOf,
  LOCK,
  LOOK_MS,
  markerOf,
  PATIENCE_MS,
  type SignedFiles,
} from './signed-files.ts'

/** How often a run shows that it is alive. */
const RENEW_MS = 2000
/** Another agent renews a lock that it has seen unchanged for this long. For the second agent, that is within RENEWED_MS. */
const STAND_IN_MS = 3000
/** Shortest wait for the write of another run that has found the lock free at the same moment. */
const SETTLE_MS = 20
/** This many agents get a turn of their own to write the lock of the run ID. All further ones share the last turn. */
const TURNS_MAX = 4
/** After a good last stage, the storage may be silent for this long before a lock is given up. */
const RELEASE_MS = 15_000

interface Watch {
  /** This agent's position after the keeper. It looks in every `rank`th round, so 1,000 agents send four requests a second. */
  readonly rank: number
  readonly stamp: string
  /** When it first saw that stamp. */
  readonly since: number
}

type Wait = (waiting: Waiting) => Promise<unknown>

/** Takes, renews and removes a plan's lock files, which keep other runs from destroying the objects that it uses. */
export class Locks {
  /** After a restart or a second validation, another agent may have written a lock. To find it then proves nothing about the storage. */
  haveFirstKeeper = false
  /** Gets the folder while this agent waits for a lock that nobody renews, and then null. */
  onWait: Waiting['onWait'] = () => {}
  readonly #signed: SignedFiles
  readonly #rulesOf: (work: StageWork) => LockRules
  readonly #stages: readonly StageWork[]
  /** By `keyOf`: the sequence of the last stage that changes the folder's objects. */
  #lastChanges: ReadonlyMap<string, number> | undefined
  /** This agent has seen that no other plan is in the way there. */
  readonly #ours = new Set<Folder>()
  /** The name of the plan's lock file in each folder that has one. */
  readonly #names = new Map<Folder, string>()
  /** By `keyOf`: a stage couldn't take their locks, so later stages that only read don't try again. */
  readonly #unlockable = new Set<string>()
  /** This plan couldn't write its lock there. Each stage that changes the objects still looks for other runs. */
  readonly #unwritable = new Set<Folder>()
  /** This plan has the lock, and has told readers that they may come. */
  readonly #shared = new Set<Folder>()
  /** The locks that another agent keeps, and that this one renews if that agent is lost. */
  readonly #watched = new Map<Folder, Watch>()
  /** When this agent has last looked at each of the plan's locks, if it was there. */
  readonly #foundAt = new Map<Folder, number>()
  /** The folders from which this agent has looked for the locks of rivals, each with their number. */
  readonly #searched = new Set<string>()
  /** The number of renewals so far. */
  #rounds = 0
  #timer: NodeJS.Timeout | undefined
  #renewal: Promise<unknown> | null = null
  #isResumed = false
  #isForgone = false
  #former: { readonly wanted: readonly Wanted[]; readonly context: StageContext } | undefined
  #wasExposed = false
  /** Whether the run's ID was drawn at random, so that no other run has it. */
  #isNewRun = false
  /** The IN_USE of the last validation. */
  #refusal: IoError | null = null

  /** `stages`: the work of each sequence from 1 on. */
  constructor(signed: SignedFiles, rulesOf: (work: StageWork) => LockRules, stages: readonly StageWork[]) {
    this.#signed = signed
    this.#rulesOf = rulesOf
    this.#stages = stages
  }

  /** Whether at some time no lock has kept other runs away from the objects that this plan has written. */
  get wasExposed(): boolean {
    return this.#wasExposed
  }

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
        this.#wasExposed = true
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
    if (this.#isForgone) return

    const { silenceMs } = patienceOf('opTimeoutMs' in work ? work : {})
    const take = async (wanted: Wanted): Promise<void> => {
      const onlyReads = wanted.onlyReads === true
      if (onlyReads && this.#unlockable.has(keyOf(wanted))) return

      // A workload measures the errors of a storage that is down, and its puts can't do harm there.
      const goesOnUnsure = onlyReads || isRunLock(wanted.lock)
      const answerMs = goesOnUnsure ? Math.min(RENEWED_MS, silenceMs) : silenceMs
      try {
        const known = this.#signed.folders.get(keyOf(wanted))
        // A folder that can't be made has no objects.
        if (known === undefined && wanted.isCreated === true) orElse(() => this.#signed.createFolder(wanted.base), null)
        const folder = known && this.#ours.has(known) ? known : await this.#take(wanted, context, signal, answerMs)
        if (onlyReads && this.#lastChangeOf(wanted, context) < context.sequence)
          await within(answerMs, this.#share(folder, context), signal)
      } catch (error) {
        if (isInUse(error)) throw error
        if (signal.aborted) return
        this.#wasExposed ||= isRunLock(wanted.lock)
        if (!goesOnUnsure) throwIfUnknown(wanted.base, error)
        if (classOf(error) !== 'missing') this.#unlockable.add(keyOf(wanted))
      }
    }
    await settleAll((all ?? orElse(() => this.#wantedBy([work], context), [])).map(take))
    await this.#lookForRivals([work], context, this.#waiting(context, signal, Math.min(RENEWED_MS, silenceMs)))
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
    await this.#signed.whileAnswered(this.make(work, context, signal), RENEWED_MS + PATIENCE_MS).catch(throwIfInUse)
    for (const folder of this.#signed.folders.values()) folder.own.add(markerOf(context.agent))
  }

  /** For a resumed plan: its end also removes the locks of earlier attempts, in all folders of the whole plan's `cleanup`. */
  expectFormer(cleanup: CleanupWork, context: StageContext): void {
    this.#former = { wanted: this.#wantedBy([cleanup], context), context }
  }

  /** It opens the folders only now, because a stage may need them with other credentials. */
  async #noteFormer(all: readonly Wanted[], context: StageContext): Promise<void> {
    const note = async (wanted: Wanted): Promise<void> => {
      const folder = await this.#signed.open(wanted, context)
      const { lock } = folder
      if (lock === null) return

      folder.former = isRunLock(lock) ? [lock] : [lock, sharingNoteOf(lock), ...(await findReaders(folder, lock))]
    }
    await this.#waitBriefly(Promise.allSettled(all.map(note)))
  }

  #waiting({ attempts = [], plan }: StageContext, signal: AbortSignal, answerMs?: number): Waiting {
    const continuesRun = attempts.length > 0 || plan > 1
    return { signature: this.#signed.signature, continuesRun, signal, answerMs, onWait: (base) => this.onWait(base) }
  }

  /** `answerMs`: only for a stage that uses the objects. It goes on if it can't write its lock, whereas a validation throws. */
  async #take(wanted: Wanted, context: StageContext, signal: AbortSignal, answerMs?: number): Promise<Folder> {
    const open = (): Promise<Folder> => this.#signed.open(wanted, context)
    const folder = await answerOf(wanted.base, open, this.#waiting(context, signal, answerMs))
    const { lock } = folder
    if (lock === null) return folder

    const waiting = this.#waiting(context, signal, answerMs)
    const onlyReads = wanted.onlyReads === true && this.#lastChangeOf(wanted, context) === 0
    let name: string | null
    if (isRunLock(lock)) name = await this.#lockRun(folder, lock, context, waiting)
    else if (onlyReads) name = await this.#lockToRead(folder, lock, context, waiting)
    else name = await this.#lockToChange(folder, lock, context, waiting)

    if (name !== null) this.#names.set(folder, name)
    this.#wasExposed ||= wanted.isExposed === true || (name === null && !onlyReads)
    if (name !== null || onlyReads) this.#ours.add(folder)
    this.#watch(folder, context)
    return folder
  }

  #keeps(folder: Folder, context: StageContext): boolean {
    return isKeeper(folder, context) && !this.#signed.isKept(folder.base)
  }

  /** Takes the folder's one lock, and returns its name. Null if no other run is there, but a stage can't write the lock. */
  async #lockToChange(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string | null> {
    const untilUnused = async (): Promise<Look> => {
      const readers = await answerOf(folder.base, () => findReaders(folder, lock), waiting)
      await untilReadersEnd(folder, readers, waiting)
      return await untilFree(folder, lock, waiting)
    }

    const { holder, lookedAt } = await untilUnused()
    if (!this.#keeps(folder, context)) return lock

    if (holder === 'this plan') {
      // A lock that the former process has left is only renewed, which doesn't delay the start.
      folder.own.add(lock)
    } else {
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
      if ((await untilUnused()).holder === 'this plan') this.#foundAt.set(folder, now())
    }
    this.#keepAlive()
    return lock
  }

  /**
   * Takes the lock of the run ID, and returns its name. Null if the storage keeps all that is written. Hosts may have their own disks or
   * targets, so any agent writes the lock if it finds none. They take turns, so that a shared folder gets few writes.
   */
  async #lockRun(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string | null> {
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
      this.#keepAlive()
    }
    if (look.holder === 'this plan') this.#foundAt.set(folder, look.lookedAt)
    return lock
  }

  /** Takes a reader's lock, and returns its name. Null if this plan can't write one: it then reads without. */
  async #lockToRead(folder: Folder, lock: string, context: StageContext, waiting: Waiting): Promise<string | null> {
    const keeps = this.#keeps(folder, context)
    const untilUnchanged = async (): Promise<void> => {
      if (await answerOf(folder.base, () => isSharedWithReaders(folder, lock), waiting)) return

      const { holder } = await untilFree(folder, lock, waiting)
      if (holder === 'a killed run' && keeps) await removeDead(folder, lock, waiting)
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
      const file = await answerOf(folder.base, () => folder.files.read(name), waiting)
      return file !== null && file.holder !== RELEASED && !this.#signed.isOwn(file.text)
    }
    const all = readerLocksOf(lock)
    const first = Math.abs(hashText(context.run)) % all.length
    for (const name of [...all.slice(first), ...all.slice(0, first)]) {
      const lookedAt = now()
      if (await isTaken(name)) continue
      if (!this.#keeps(folder, context)) return name

      await this.#write(folder, name, lookedAt, waiting)
      if (!(await isTaken(name))) return name
    }

    // Killed readers may have used up the names. If a live one has this name, that throws, and its lock holds the objects.
    const name = all[first] as string
    const { lookedAt } = await untilFree(folder, name, waiting)
    if (this.#keeps(folder, context)) await this.#write(folder, name, lookedAt, waiting)
    return name
  }

  /** Not every storage can create a file only if it is missing. So if two runs write at once, the later write wins, and this waits for it. */
  async #write(folder: Folder, name: string, lookedAt: number, { answerMs, signal }: Waiting): Promise<void> {
    // It isn't repeated: by then, another run may have found the lock free.
    const writing = this.#signed.write(folder, name)
    await (answerMs === undefined ? writing : within(Math.min(answerMs, RENEWED_MS), writing, signal))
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
      if (this.#renewal === null) this.#rounds++
      this.#renewal ??= forEachFolder(this.#signed.folders.values(), (folder) => this.#renew(folder)).then(() => {
        this.#renewal = null
      })
    }, RENEW_MS).unref()
  }

  /** A keeper may be lost long before the next stage, so the other agents watch its lock. */
  #watch(folder: Folder, context: StageContext): void {
    const rank = rankAmong(folder.sharers, context).agentIndex
    if (!isOfAll(folder) || this.#signed.isKept(folder.base) || rank < 1) return

    this.#watched.set(folder, { stamp: '', since: now(), ...this.#watched.get(folder), rank })
    this.#keepAlive()
  }

  async #renew(folder: Folder): Promise<void> {
    const { own } = folder
    const lock = this.#names.get(folder)
    const watched = this.#watched.get(folder)
    const isTurnToLook = watched !== undefined && this.#rounds % watched.rank === 0
    if (lock === undefined || (!own.has(lock) && !isTurnToLook)) return

    const file = await this.#lookAt(folder, lock)
    if (this.#signed.isClosed) return
    if (file?.text !== this.#signed.signature) {
      // Another run may have taken over, so the next stage looks again.
      if (file !== null || own.has(lock)) this.#ours.delete(folder)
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
    if (file?.text === this.#signed.signature) this.#foundAt.set(folder, now())
    else if (name === folder.lock) {
      this.#wasExposed ||= Boolean(file?.text) || this.#mayBeTakenAway(folder, name)
      this.#foundAt.delete(folder)
    }
    return file
  }

  /**
   * Tells whether another run may have used the objects since their lock has vanished. Otherwise the storage has lost the lock too: a run
   * only removes one that wasn't renewed, and only one with this ID has the names of the puts.
   */
  #mayBeTakenAway(folder: Folder, lock: string): boolean {
    const foundAt = this.#foundAt.get(folder)
    if (foundAt === undefined) return false
    return (isRunLock(lock) && !this.#isNewRun) || (folder.own.has(lock) && now() - foundAt >= RENEWED_MS)
  }

  /** Call it for each stage. Takes over the files of lost agents. */
  inherit(context: StageContext): void {
    this.#isNewRun = context.isNewRun === true
    this.#signed.introduce(context)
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
    await this.#waitBriefly(Promise.allSettled(looks.map(({ first }) => first)))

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
    if (lock === null || this.#ours.has(folder)) return waits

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

  /** Returns a folder in which this plan's lock is missing now, so that another run could delete its objects. It updates `wasExposed`. */
  async findUnheld(): Promise<string | undefined> {
    let unheld: string | undefined
    const look = async (folder: Folder): Promise<void> => {
      const name = this.#names.get(folder)
      const file = name === undefined ? null : await this.#lookAt(folder, name)
      const isLostByStorage = isRunLock(name) && !this.#wasExposed
      if (file?.text !== this.#signed.signature && !isLostByStorage) unheld ??= folder.base
    }
    const locked = [...this.#signed.folders.values()].filter(({ lock }) => lock !== null)
    await this.#waitBriefly(forEachFolder(locked, look))
    return unheld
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
    await this.#waitBriefly(look())
    return dataSets.filter((base) => !shared.has(base))
  }

  /** Waits for looks that a stage can do without, while the storage answers. */
  async #waitBriefly(looks: Promise<unknown>): Promise<void> {
    await this.#signed.whileAnswered(looks).catch(() => {})
  }

  /** Removes the plan's files, and returns those that stay. `isPatient`: nobody has stopped the plan, and its storage has worked so far. */
  async close(isPatient = false): Promise<LeftFiles[]> {
    if (this.#former !== undefined) await this.#noteFormer(this.#former.wanted, this.#former.context)
    clearInterval(this.#timer)
    return await this.#signed.close(this.#renewal, isPatient ? RELEASE_MS : PATIENCE_MS)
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

/** Tells whether one lock stands for all agents. Otherwise each has its own. */
function isOfAll({ lock }: Folder): boolean {
  return lock === LOCK || isRunLock(lock)
}

/** The first agent keeps a lock that stands for all. */
function isKeeper(folder: Folder, context: StageContext): boolean {
  return !isOfAll(folder) || rankAmong(folder.sharers, context).agentIndex === 0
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
