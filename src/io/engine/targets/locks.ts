/**
 * Lock files. From the validation until the plan ends, a small file beside the prepared objects names the plan that uses
 * them, on file systems and in object storage alike. Other plans that would prepare or delete these objects stop with IN_USE.
 */

import { describeOpError, IoError } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { asFolder, levelsBelow } from '../../../shared/uri.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { collectionsIn } from '../../../work/objects/collections.ts'
import { dataSetOf } from '../../../work/objects/data-sets.ts'
import { rankAmong } from '../../../work/objects/shares.ts'
import { patienceOf } from '../../../work/progress.ts'
import type { CleanupWork, PrepareWork, StageContext, StageWork, ValidationWork } from '../../../work/types.ts'
import { whileMoving } from '../../system/answering.ts'
import { now, sleep, within } from '../../system/clock.ts'
import {
  ALL,
  type Folder,
  forEachFolder,
  keyOf,
  LOCK,
  LOOK_MS,
  markerOf,
  PATIENCE_MS,
  runIn,
  type SignedFiles,
  type WantedFolder,
  waitBriefly,
} from './signed-files.ts'

/** How often a run shows that it is alive. */
const RENEW_MS = 2000
/** A run that hasn't renewed its lock for this long was killed. */
const SILENT_MS = 7000
/** The second agent renews a lock that it has seen unchanged for this long. With two looks, that is within SILENT_MS. */
const STAND_IN_MS = 3000
/** Shortest wait for the write of another run that has found the lock free at the same moment. */
const SETTLE_MS = 20

/** One live lock shows that a data set is in use, and each look at one is a request. */
const OTHER_LOCKS_MAX = 16

/** A folder that a plan needs for itself. */
interface Wanted extends WantedFolder {
  /** Whether this agent reads files that other agents write. */
  readonly needsOthers: boolean
}

/** What a kind of stage says about the folders that it shares with other runs and agents. */
export interface LockRules<Work extends StageWork = StageWork> {
  /** `isRead`: some stage of the plan reads objects that other agents have prepared. */
  locks?(work: Work, context: StageContext, isRead: boolean): Wanted[]
  /** Whether it reads objects that other agents have prepared. */
  readsShared?(work: Work): boolean
}

/**
 * Describes a folder that a plan needs for itself: the first of these URIs, with the name of its lock file (null for none). `isRead`:
 * agents read each other's files there.
 */
export function wantedFolder(
  { sharing, store }: Pick<PrepareWork, 'sharing' | 'store'>,
  [base = '']: readonly string[],
  lock: string | null,
  sharers: Wanted['sharers'],
  isRead: boolean,
): Wanted {
  const needsOthers = isRead && sharing !== 'isolated' && kindOf(base) === 'files'
  return { base: asFolder(base), lock, sharers, needsOthers, store }
}

/**
 * Returns the folders that a prepare or a cleanup must lock for its objects. If each agent has its own objects, its marker is the lock. A
 * data set has one lock for all its subfolders, because the cleanup that deletes it doesn't know them.
 */
export function locksOfObjects(work: PrepareWork | CleanupWork, context: StageContext, isRead: boolean): Wanted[] {
  const lock = work.sharing === 'isolated' ? markerOf(context.agent) : LOCK
  const prepared = collectionsIn(work, context).map(({ logicalBases, isKept, sharers }) =>
    wantedFolder(work, isKept ? logicalBases.map(dataSetOf) : logicalBases, lock, sharers, isRead),
  )
  const deleted = 'dataSets' in work ? (work.dataSets ?? []) : []
  return [...prepared, ...deleted.map((folder) => wantedFolder(work, [folder], lock, undefined, false))]
}

/** Takes, renews and removes a plan's lock files, which keep other runs from preparing or deleting the same objects. */
export class Locks {
  /** After a restart or a second validation, another agent may have written a lock. To find it then proves nothing about the storage. */
  haveFirstKeeper = false
  readonly #signed: SignedFiles
  readonly #rulesOf: (work: StageWork) => LockRules
  /** This agent has seen that no other plan holds their locks. */
  readonly #ours = new Set<Folder>()
  /** Only for the agent that stands in for a lost keeper: each lock's stamp, and when it first saw that. */
  readonly #watched = new Map<Folder, { readonly stamp: string; readonly since: number }>()
  #timer: NodeJS.Timeout | undefined
  #renewal: Promise<unknown> | null = null
  #isResumed = false
  /** The IN_USE of the last validation. */
  #refusal: IoError | null = null

  constructor(signed: SignedFiles, rulesOf: (work: StageWork) => LockRules) {
    this.#signed = signed
    this.#rulesOf = rulesOf
  }

  #wantedBy(works: readonly StageWork[], context: StageContext): Wanted[] {
    const isRead = works.some((work) => this.#rulesOf(work).readsShared?.(work))
    const needed = works
      .flatMap((work) => this.#rulesOf(work).locks?.(work, context, isRead) ?? [])
      .filter(({ base, lock, needsOthers }) => kindOf(base) !== 'nothing' && (lock !== null || needsOthers))
    return [...Map.groupBy(needed, keyOf).values()].flatMap(
      (same) => same.find((one) => one.needsOthers) ?? same.slice(0, 1),
    )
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
          const folder = await this.#signed.open(wanted, context)
          await this.#lock(folder, context, signal)
          if (wanted.needsOthers && !isAlone) await onShared?.(folder)
        } catch (error) {
          if (error instanceof IoError && error.code === 'IN_USE') this.#refusal = error
          if (error instanceof IoError && ['IN_USE', 'NOT_SHARED', 'NOT_ALLOWED'].includes(error.code)) throw error
          throw new IoError('NOT_WRITABLE', describeOpError('lock', wanted.base, error), { cause: error })
        }
      }),
    )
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
    await within(SILENT_MS + PATIENCE_MS, this.make(work, context, signal)).catch((error: unknown) => {
      if (error instanceof IoError && error.code === 'IN_USE') throw error
    })
    for (const folder of this.#signed.folders.values()) folder.own.add(markerOf(context.agent))
  }

  async #lock(folder: Folder, context: StageContext, signal: AbortSignal): Promise<void> {
    const { lock } = folder
    if (lock === null) return

    const { lookedAt, isHeld } = await untilFree(folder, this.#signed.signature, signal)
    const keeps = isKeeper(folder, context) && !this.#signed.isKept(folder.base)
    if (keeps && isHeld) {
      // A lock that the former process has left is only renewed, which doesn't delay the start.
      folder.own.add(lock)
      this.#keepAlive()
    } else if (keeps) {
      await this.#signed.write(folder, lock)
      this.#keepAlive()
      // Not every storage can create a file only if it is missing. So if two runs write at once, the later write wins.
      await sleep(Math.max(SETTLE_MS, 2 * (now() - lookedAt)), signal)
      await untilFree(folder, this.#signed.signature, signal)
    }
    this.#ours.add(folder)
    this.#watch(folder, context)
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
    const { files, lock, own } = folder
    const watched = this.#watched.get(folder)
    if (lock === null || (!own.has(lock) && watched === undefined)) return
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
      if (folder.lock === null || !isKeeper(folder, context)) continue
      folder.own.add(folder.lock)
      this.#keepAlive()
    }
  }

  /**
   * Looks for other plans' locks on the folders of a cleanup, and returns a function that waits for them and throws IoError IN_USE or
   * NOT_REACHABLE. Call it when the cleanup is armed. A plan without a validation, as with `--cleanup-run`, writes no locks. It still has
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
    const contested: Folder[] = []
    const looks = this.#wantedBy([work], context).map(async (wanted) => {
      const folder = await this.#signed.open(wanted, context)
      folder.levels = levelsToRemove(folder.base, work, context)
      if (work.dataSets?.includes(folder.base)) contested.push(...(await otherLocksIn(folder, work, context)))
      if (this.#ours.has(folder)) return

      const signature = (await ownerOf(folder))?.signature ?? this.#signed.signature
      if (signature === this.#signed.signature) adopt(folder)
      else contested.push(folder)
    })
    // If the storage fails, the cleanup itself reports that.
    await waitBriefly(Promise.allSettled(looks))
    return async (signal) => {
      const { silenceMs } = patienceOf(work)
      await settleAll(
        contested.map((folder) =>
          untilFree(folder, this.#signed.signature, signal, silenceMs).then(() => adopt(folder)),
        ),
      )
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

/** A run that uses a data set has one lock, or one for each of its agents. The cleanup that deletes the set doesn't know which. */
async function otherLocksIn(folder: Folder, { sharing }: CleanupWork, { agents }: StageContext): Promise<Folder[]> {
  // The validation has taken these.
  const ours = new Set(sharing === 'isolated' ? agents.map(markerOf) : [LOCK])
  const others = (await folder.files.namesStartingWith(LOCK)).filter((name) => !ours.has(name))
  return others.slice(0, OTHER_LOCKS_MAX).map((lock) => ({ ...folder, lock, own: new Set() }))
}

/** The first agent keeps the lock of shared objects. */
function isKeeper({ lock, sharers }: Folder, context: StageContext): boolean {
  return lock !== LOCK || rankAmong(sharers, context).agentIndex === 0
}

/** Null if the folder is free. `signature` is null while the lock is being written, or if another user hides it. */
async function ownerOf({ files, lock }: Folder): Promise<{ signature: string | null; stamp: string } | null> {
  const file = lock === null ? null : await files.read(lock)
  return file && { signature: file.text || null, stamp: file.stamp }
}

/**
 * Waits until a lock of another plan is gone or proves dead. Returns when the last look began, and whether it found this plan's own
 * lock. Throws IoError IN_USE, and NOT_REACHABLE if a look takes `answerMs`. Without it, the caller must limit the time.
 */
async function untilFree(
  folder: Folder,
  signature: string,
  signal: AbortSignal,
  answerMs?: number,
): Promise<{ readonly lookedAt: number; readonly isHeld: boolean }> {
  let giveUpAt = 0
  const stamps = new Set<string>()
  for (;;) {
    const lookedAt = now()
    const look = ownerOf(folder)
    const owner = await (answerMs === undefined ? look : whileMoving(folder.base, answerMs, () => 0, look, signal))
    if (owner === null || owner.signature === signature) return { lookedAt, isHeld: owner !== null }

    if (!stamps.has(owner.stamp)) giveUpAt = lookedAt + SILENT_MS
    stamps.add(owner.stamp)

    // Writing a file changes its stamp once, before its text can be read. And the run's previous plan may renew its lock while it ends.
    const run = runIn(owner.signature)
    const mayChangeOnce = run === null || run === runIn(signature)
    if (stamps.size > (mayChangeOnce ? 2 : 1)) {
      const what = `${run === null ? 'Another run' : `Run ${run}`} is using the objects in ${folder.base}`
      throw new IoError('IN_USE', `${what}. Wait until it ends, or use another target`)
    }
    if (lookedAt >= giveUpAt) return { lookedAt, isHeld: false }
    await sleep(LOOK_MS, signal)
  }
}

/** Like `Promise.all`, but nothing is still writing when it throws. */
async function settleAll(all: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(all)) if (result.status === 'rejected') throw result.reason
}
