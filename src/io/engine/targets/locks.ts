/**
 * Lock files. From the validation until the plan ends, a small file beside the prepared objects names the plan that uses
 * them, on file systems and in object storage alike. Other plans that would prepare or delete these objects stop with IN_USE.
 *
 * On file systems, each agent also writes a marker. An agent that finds no marker of any other agent has another storage.
 */

import { urisOf } from '../../lanes/lane-plan.ts'
import { codeOf, describeOpError, IoError, messageOf } from '../../shared/errors.ts'
import { collectionsIn } from '../../shared/objects/collections.ts'
import { seatAmong } from '../../shared/objects/shares.ts'
import { patienceOf } from '../../shared/progress.ts'
import { hashHex } from '../../shared/random.ts'
import { kindOf } from '../../shared/schemes.ts'
import type {
  CleanupWork,
  PrepareWork,
  StageContext,
  StageWork,
  StoreOptions,
  ValidationWork,
} from '../../shared/types.ts'
import { asFolder, levelsBelow } from '../../shared/uri.ts'
import type { StorageAccess } from '../../stores/remote.ts'
import { openSmallFiles, type SmallFiles } from '../../stores/small-files.ts'
import { whileMoving } from '../../system/answering.ts'
import { now, sleep, within } from '../../system/clock.ts'
import { neighboursOf } from '../inventory/common-folders.ts'
import type { Mark } from '../inventory/effects.ts'

const LOCK = '.paceline-in-use'
/** How often a run shows that it is alive. */
const RENEW_MS = 2000
/** A run that hasn't renewed its lock for this long was killed. */
const SILENT_MS = 7000
/** The second agent renews a lock that it has seen unchanged for this long. With two looks, that is within SILENT_MS. */
const STAND_IN_MS = 3000
/** Time for another agent to write its marker, and for the storage to show it. */
const FOUND_MS = 12_000
const LOOK_MS = 100
/** Shortest wait for the write of another run that has found the lock free at the same moment. */
const SETTLE_MS = 20
/** A storage that hangs delays a stage, or the end of the plan, by at most this time. */
const PATIENCE_MS = 2000

const markerOf = (agent: string): string => `${LOCK}-${hashHex(agent)}`

/** A folder that a plan needs for itself. */
interface Wanted {
  readonly base: string
  /** Null if the names contain the run, so that other runs leave the objects alone. */
  readonly lock: string | null
  readonly sharers: readonly string[] | undefined
  /** Whether this agent reads files that other agents write. */
  readonly needsOthers: boolean
  readonly store: StoreOptions | undefined
}

/** What a kind of stage says about the folders that it shares with other runs and agents. */
export interface LockRules<Work extends StageWork = StageWork> {
  /** `isRead`: some stage of the plan reads objects that other agents have prepared. */
  locks?(work: Work, context: StageContext, isRead: boolean): Wanted[]
  /** Whether it reads objects that other agents have prepared. */
  readsShared?(work: Work): boolean
}

/** `isRead`: agents read each other's files there. */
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

/** For prepared objects. If each agent has its own, its marker is the lock. */
export function locksOfObjects(work: PrepareWork | CleanupWork, context: StageContext, isRead: boolean): Wanted[] {
  const lock = work.sharing === 'isolated' ? markerOf(context.agent) : LOCK
  return collectionsIn(work, context).map(({ logicalBases, sharers }) =>
    wantedFolder(work, logicalBases, lock, sharers, isRead),
  )
}

function onlyForMarkers(base: string, store: Wanted['store']): Wanted {
  return { base, lock: null, sharers: undefined, needsOthers: false, store }
}

interface Folder extends Wanted {
  readonly files: SmallFiles
  /** What this agent has written, or taken over from a lost one. */
  readonly own: Set<string>
  /** This agent has seen that no other plan holds the lock. */
  isOurs: boolean
  /** After a cleanup: the levels of empty folders that only the lock keeps from being removed. */
  levels: number
  /** Only for the agent that stands in for a lost keeper: the lock's stamp, and when it first saw that. */
  watched: { readonly stamp: string; readonly since: number } | null
}

export class Locks {
  readonly #folders = new Map<string, Folder>()
  /** The text of this plan's files: the run ID, and what tells the plan from others with that ID, such as its `--cleanup-run`. */
  #signature = ''
  /** With those of the earlier attempts of a resumed plan, whose files it removes too. */
  #signatures: readonly string[] = []
  readonly #planId: string
  #timer: NodeJS.Timeout | undefined
  #renewal: Promise<unknown> | null = null
  #isClosed = false
  #isResumed = false
  /** `lookOnce` may look. After a restart or a second validation, another agent may have written a lock, which proves nothing. */
  #mayLook = false
  /** The IN_USE of the last validation. */
  #refusal: IoError | null = null
  readonly #rulesOf: (work: StageWork) => LockRules
  readonly #isKept: (base: string) => boolean

  /** `isKept`: whether the storage keeps all that is written to a folder. A lock there could never be removed, so none is written. */
  constructor(rulesOf: (work: StageWork) => LockRules, isKept: (base: string) => boolean = () => false, planId = '') {
    this.#planId = planId
    this.#rulesOf = rulesOf
    this.#isKept = isKept
  }

  #sign({ run, attempts = [] }: StageContext): void {
    const signatureOf = (id: string): string => (id === '' ? run : `${run} ${hashHex(id)}`)
    this.#signature = signatureOf(this.#planId)
    this.#signatures = [this.#signature, ...attempts.map(({ id }) => signatureOf(id))]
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

  /** The folders of the plan's stages must exist. Throws IoError IN_USE, NOT_SHARED or NOT_WRITABLE. */
  async make(
    { works = [], isAlone = false }: Pick<ValidationWork, 'works' | 'isAlone'>,
    context: StageContext,
    access: StorageAccess,
    signal: AbortSignal,
  ): Promise<void> {
    this.#mayLook = this.#folders.size === 0 && !this.#isResumed
    this.#refusal = null
    this.#sign(context)
    await settleAll(
      this.#wantedBy(works, context).map(async (wanted) => {
        try {
          const folder = await this.#open(wanted, access)
          await this.#lock(folder, context, signal)
          if (wanted.needsOthers && !isAlone) await this.#findOthers(folder, context, signal)
        } catch (error) {
          if (error instanceof IoError && error.code === 'IN_USE') this.#refusal = error
          if (error instanceof IoError && ['IN_USE', 'NOT_SHARED', 'NOT_ALLOWED'].includes(error.code)) throw error
          throw new IoError('NOT_WRITABLE', describeOpError('lock', wanted.base, error), { cause: error })
        }
      }),
    )
  }

  /** Under `best_effort`, a plan goes on after a failed validation. It must still leave another run's objects alone. */
  throwIfRefused(): void {
    if (this.#refusal !== null) throw this.#refusal
  }

  /** For an agent that comes back: takes over the locks and markers of its former process. Throws IoError IN_USE. */
  async resume(work: ValidationWork, context: StageContext, access: StorageAccess, signal: AbortSignal): Promise<void> {
    this.#isResumed = true
    // It doesn't look for the other agents again. If the storage fails, the stage itself reports that.
    await within(SILENT_MS + PATIENCE_MS, this.make({ ...work, isAlone: true }, context, access, signal)).catch(
      (error: unknown) => {
        if (error instanceof IoError && error.code === 'IN_USE') throw error
      },
    )
    for (const folder of this.#folders.values()) folder.own.add(markerOf(context.agent))
  }

  async #open(wanted: Wanted, access: StorageAccess): Promise<Folder> {
    const known = this.#folders.get(keyOf(wanted))
    if (known !== undefined) return known
    const files = await openSmallFiles(wanted.base, access, wanted.store)
    const folder = { ...wanted, files, own: new Set<string>(), isOurs: false, levels: 0, watched: null }
    this.#folders.set(keyOf(wanted), folder)
    return folder
  }

  async #lock(folder: Folder, context: StageContext, signal: AbortSignal): Promise<void> {
    const { lock } = folder
    if (lock === null) return

    const { lookedAt, isHeld } = await untilFree(folder, this.#signature, signal)
    const keeps = isKeeper(folder, context) && !this.#isKept(folder.base)
    if (keeps && isHeld) {
      // A lock that the former process has left is only renewed, which doesn't delay the start.
      folder.own.add(lock)
      this.#keepAlive()
    } else if (keeps) {
      await this.#write(folder, lock)
      // Not every storage can create a file only if it is missing. So if two runs write at once, the later write wins.
      await sleep(Math.max(SETTLE_MS, 2 * (now() - lookedAt)), signal)
      await untilFree(folder, this.#signature, signal)
    }
    folder.isOurs = true
    this.#watch(folder, context)
  }

  async #findOthers(folder: Folder, context: StageContext, signal: AbortSignal): Promise<void> {
    const { files, sharers } = folder
    const others = (sharers ?? context.agents).filter((agent) => agent !== context.agent)
    if (seatAmong(sharers, context).agents === 1) return
    await this.#write(folder, markerOf(context.agent))
    const giveUpAt = now() + FOUND_MS
    for (;;) {
      // One is enough: the others may be lost.
      for (const other of others) if ((await files.read(markerOf(other)))?.text === this.#signature) return
      if (now() > giveUpAt) throw notShared(folder, context)
      // A network file system reads a folder again after it has changed the folder itself.
      const look = `${markerOf(context.agent)}-look`
      await files.write(look, context.run)
      await files.remove(look)
      await sleep(LOOK_MS, signal)
    }
  }

  async #write(folder: Folder, name: string): Promise<void> {
    if (this.#isClosed) return
    folder.own.add(name)
    await folder.files.write(name, this.#signature)
    this.#keepAlive()
  }

  #keepAlive(): void {
    if (this.#isClosed) return
    this.#timer ??= setInterval(() => {
      this.#renewal ??= forEach([...this.#folders.values()], (folder) => this.#renew(folder)).then(() => {
        this.#renewal = null
      })
    }, RENEW_MS).unref()
  }

  /** A keeper may be lost long before the next stage, so the second agent watches its lock. */
  #watch(folder: Folder, context: StageContext): void {
    if (folder.lock !== LOCK || this.#isKept(folder.base) || seatAmong(folder.sharers, context).agentIndex !== 1) return
    folder.watched ??= { stamp: '', since: now() }
    this.#keepAlive()
  }

  async #renew(folder: Folder): Promise<void> {
    const { files, lock, own, watched } = folder
    if (lock === null || (!own.has(lock) && watched === null)) return
    const file = await files.read(lock)
    if (file?.text !== this.#signature || this.#isClosed) return
    if (watched?.stamp !== file.stamp) folder.watched &&= { stamp: file.stamp, since: now() }
    else if (now() - watched.since >= STAND_IN_MS) own.add(lock)
    if (own.has(lock)) await files.touch(lock, this.#signature)
  }

  /**
   * Whether this agent finds all locks of shared objects, which proves that it has the storage of the agent that wrote them. Call it in
   * a stage after the validation. Later calls say false, which proves nothing.
   */
  async lookOnce({ agents }: StageContext): Promise<boolean> {
    const folders = [...this.#folders.values()].filter(({ lock }) => lock === LOCK)
    if (!this.#mayLook || folders.length === 0 || agents.length === 1) return false
    this.#mayLook = false

    let found = 0
    const look = async (folder: Folder): Promise<void> => {
      if ((await ownerOf(folder))?.signature === this.#signature) found++
    }
    await patiently(forEach(folders, look))
    return found === folders.length
  }

  /** Writes this agent's marker into these folders, and gives the neighbours whose markers are in all of them. An error proves nothing. */
  async meet(marks: readonly Mark[], context: StageContext, access: StorageAccess): Promise<string[]> {
    const wanted = marks.map(({ folder, store }) => onlyForMarkers(folder, store))
    if (wanted.length === 0 || wanted.some(({ base }) => kindOf(base) === 'nothing' || this.#isKept(base))) return []
    this.#sign(context)

    const look = async (): Promise<string[]> => {
      const folders = new Set<Folder>()
      for (const one of wanted) folders.add(await this.#open(one, access))
      const own = markerOf(context.agent)
      for (const folder of folders) if (!folder.own.has(own)) await this.#write(folder, own)

      const seen = new Set(neighboursOf(context))
      for (const { files } of folders) {
        for (const other of seen) if ((await files.read(markerOf(other)))?.text !== this.#signature) seen.delete(other)
      }
      return [...seen]
    }
    return await within(FOUND_MS, look()).catch(() => [])
  }

  /**
   * Groups the URIs that are one folder: a marker that is written to one of them shows in the others. Throws if it can't tell.
   * Unlike a lock, a marker that stays does no harm, so it is also written to a storage that keeps everything.
   */
  async findSame(
    bases: readonly string[],
    store: StoreOptions | undefined,
    context: StageContext,
    access: StorageAccess,
  ): Promise<string[][]> {
    const usable = bases.filter((base) => kindOf(base) !== 'nothing')
    if (usable.length < 2) return []
    this.#sign(context)

    const look = async (): Promise<string[][]> => {
      const left = new Set<Folder>()
      for (const base of usable) {
        try {
          left.add(await this.#open(onlyForMarkers(base, store), access))
        } catch (error) {
          // A cleanup also names folders that don't exist yet.
          if (codeOf(error) !== 'ENOENT') throw error
        }
      }

      if (left.size < 2) return []

      // A read that is forbidden finds nothing. So even the last folder is only apart if it shows a marker of its own.
      const groups: string[][] = []
      for (const first of left) {
        left.delete(first)
        const same = await this.#sameAs(first, left, context)
        for (const folder of same) left.delete(folder)
        if (same.length > 1) groups.push(same.map(({ base }) => base))
      }
      return groups
    }
    return await within(FOUND_MS, look())
  }

  /** The folders that show a marker of this one, including itself. */
  async #sameAs(folder: Folder, others: Iterable<Folder>, { agent }: StageContext): Promise<Folder[]> {
    // The agent's usual marker may be in each of the folders.
    const marker = markerOf(`${agent} ${folder.base}`)
    let current = folder
    try {
      await this.#write(folder, marker)

      const same: Folder[] = []
      for (current of [folder, ...others]) {
        const text = (await current.files.read(marker))?.text
        if (text === this.#signature) same.push(current)
        else if (text === null || current === folder) throw new IoError('FAILED', "it can't be read")
      }
      return same
    } catch (error) {
      throw new IoError('FAILED', `${current.base}${LOCK}-*: ${messageOf(error)}`, { cause: error })
    } finally {
      // No heir would know its name. If this fails, `close` tries again.
      await folder.files.remove(marker).catch(() => {})
    }
  }

  /** Call it for each stage. Takes over the files of lost agents. */
  inherit(context: StageContext): void {
    for (const folder of this.#folders.values()) {
      for (const agent of context.heirOf ?? []) folder.own.add(markerOf(agent))
      this.#watch(folder, context)
      if (folder.lock === null || !isKeeper(folder, context)) continue
      folder.own.add(folder.lock)
      this.#keepAlive()
    }
  }

  /**
   * Call it when a cleanup is armed. A plan without a validation, as with `--cleanup-run`, writes no locks. It still has to wait
   * for those of other plans, and removes those that its own run has left. Returns that wait, which throws IoError IN_USE or NOT_REACHABLE.
   */
  async guard(
    work: CleanupWork,
    context: StageContext,
    access: StorageAccess,
  ): Promise<(signal: AbortSignal) => Promise<void>> {
    this.#sign(context)
    for (const base of urisOf(work).map(asFolder)) {
      const marked = this.#folders.get(keyOf({ base, lock: null }))
      if (marked !== undefined) marked.levels = levelsToRemove(base, work, context)
    }

    const adopt = (folder: Folder): void => {
      if (isKeeper(folder, context)) folder.own.add(ALL)
    }
    const contested: Folder[] = []
    const looks = this.#wantedBy([work], context).map(async (wanted) => {
      const folder = await this.#open(wanted, access)
      folder.levels = levelsToRemove(folder.base, work, context)
      if (folder.isOurs) return

      const signature = (await ownerOf(folder))?.signature ?? this.#signature
      if (signature === this.#signature) adopt(folder)
      else contested.push(folder)
    })
    // If the storage fails, the cleanup itself reports that.
    await patiently(Promise.allSettled(looks))
    return async (signal) => {
      const { silenceMs } = patienceOf(work)
      await settleAll(
        contested.map((folder) => untilFree(folder, this.#signature, signal, silenceMs).then(() => adopt(folder))),
      )
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    clearInterval(this.#timer)
    const folders = [...this.#folders.values()]
    this.#folders.clear()
    // A renewal under way would bring the lock back.
    const renewed = this.#renewal ?? Promise.resolve()
    await patiently(renewed.then(() => forEach(folders, (folder) => this.#release(folder))))
    for (const { files } of folders) files.close()
  }

  async #release({ files, own, levels }: Folder): Promise<void> {
    const names = own.has(ALL) ? await files.namesStartingWith(LOCK) : [...own]
    for (const name of names) {
      const text = (await files.read(name))?.text ?? ''
      const isOwn = own.has(ALL) ? runIn(text) === runIn(this.#signature) : this.#signatures.includes(text)
      if (isOwn) await files.remove(name)
    }
    if (names.length > 0) await files.removeBase(levels)
  }
}

/** In `Folder.own`: every lock file and marker of this run, whichever plans and agents it had. */
const ALL = '*'

/** `file:` and `direct:` reach the same files. */
function keyOf({ base, lock }: Pick<Wanted, 'base' | 'lock'>): string {
  return `${lock} ${kindOf(base) === 'files' ? base.slice(base.indexOf(':')) : base}`
}

/** The user may have made the folders of a file system, so they only go if the plan says so, and then with the target. */
function levelsToRemove(base: string, { removesFolders }: CleanupWork, { targets = [] }: StageContext): number {
  if (removesFolders !== true) return kindOf(base) === 'files' ? 0 : levelsBelow(base, targets)

  const hasTarget = targets.some((target) => base.startsWith(asFolder(target)))
  return levelsBelow(base, targets) + Number(hasTarget)
}

/** The first agent keeps the lock of shared objects. */
function isKeeper({ lock, sharers }: Wanted, context: StageContext): boolean {
  return lock !== LOCK || seatAmong(sharers, context).agentIndex === 0
}

function runIn(signature: string | null): string | null {
  return /^[\w.-]+/.exec(signature ?? '')?.[0] ?? null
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

function notShared({ base }: Folder, { agent }: StageContext): IoError {
  const what = `${agent} doesn't find the files of the other agents in ${base}`
  const advice =
    'If each host has its own storage, add "distributed: { shared_filesystem: false }" to the plan, or --not-shared to paceline load'
  return new IoError('NOT_SHARED', `${what}. ${advice}`)
}

/** Like `Promise.all`, but nothing is still writing when it throws. */
async function settleAll(all: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(all)) if (result.status === 'rejected') throw result.reason
}

/** Ignores errors. Folders on file systems take turns: if a mount hangs, it then holds only one of the runtime's threads for files. */
async function forEach(folders: readonly Folder[], action: (folder: Folder) => Promise<void>): Promise<void> {
  const groups = Map.groupBy(folders, (folder) => (kindOf(folder.base) === 'files' ? null : folder))
  await Promise.all(
    [...groups.values()].map(async (group) => {
      for (const folder of group) await action(folder).catch(() => {})
    }),
  )
}

const patiently = (work: Promise<unknown>): Promise<unknown> => within(PATIENCE_MS, work).catch(() => {})
