/** Writes, finds and removes the small files that a plan has on its storage: locks and markers. Each contains the plan's signature. */

import { describeReason, isRefusal } from '../../../shared/io-errors.ts'
import { sum } from '../../../shared/numbers.ts'
import { kindOf, localPath } from '../../../shared/schemes.ts'
import { asFolder } from '../../../shared/uri.ts'
import { hashHex } from '../../../work/random.ts'
import type { LeftFiles, StageContext, StoreOptions } from '../../../work/types.ts'
import { Folders } from '../../stores/folders.ts'
import type { StorageAccess } from '../../stores/remote.ts'
import { openSmallFiles, type SmallFiles } from '../../stores/small-files.ts'
import { whileMoving } from '../../system/answering.ts'
import { within } from '../../system/clock.ts'
import { closing } from '../../system/disposables.ts'
import { describeHolder, RELEASED } from './holders.ts'

export const LOCK = '.paceline-in-use'
const RUN_LOCK = `${LOCK}-run-`
/** A wildcard in `Folder.own`: remove all locks and markers in the folder that have this run's ID, whichever plan or agent wrote them. */
export const ALL = '*'
/** The time between two looks at a file that another process may write. */
export const LOOK_MS = 100
/** A storage that hangs delays a stage, or the end of a plan that has failed, by this time. */
export const PATIENCE_MS = 2000
/** A slow storage may also be silent for this many times its usual answer. */
const USUAL_ANSWERS = 3

/** Returns the name of an agent's marker: a small file that shows other agents whether they see the same storage. */
export const markerOf = (agent: string): string => `${LOCK}-${hashHex(agent)}`

/** Returns the name of the lock that keeps other runs with this ID out of a folder: see run-locks.ts. */
export const runLockOf = (run: string): string => RUN_LOCK + hashHex(run)

export const isRunLock = (name: string | null | undefined): boolean => name?.includes(RUN_LOCK) === true

export interface WantedFolder {
  readonly base: string
  /** The name of its lock. It has none if it only gets markers. */
  readonly lock?: string | null
  /** The agents that use the folder together. Default: all. */
  readonly sharers?: readonly string[] | undefined
  readonly store?: StoreOptions | undefined
  /** The plan only uses objects that are there already, so it goes on without a lock if it can't write one. */
  readonly isOptional?: boolean
}

export interface Folder extends WantedFolder {
  readonly lock: string | null
  readonly files: SmallFiles
  /** The files that this agent must remove at the end: it has written them, or taken them over from a lost agent. */
  readonly own: Set<string>
  /** The files that an interrupted attempt of this plan may have left. They go at the end, unless somebody has replaced them. */
  former: readonly string[]
  /** The files of this plan that are known to exist. `close` reports those that are still in this set. */
  readonly present: Set<string>
  /** After a cleanup: the levels of empty folders that only these files keep from being removed. */
  levels: number
}

export class SignedFiles {
  readonly access: StorageAccess
  /** By `keyOf`. */
  readonly folders = new Map<string, Folder>()
  /** Whether the storage keeps all that is written to a folder, so that no file could be removed. */
  readonly isKept: (base: string) => boolean
  /** The text of this plan's files: the run ID, and what tells the plan from others with that ID, such as its `--cleanup-run`. */
  signature = ''
  isClosed = false
  /** `signature`, and those of the earlier attempts of a resumed plan, whose files it removes too. */
  #signatures: readonly string[] = []
  /** The line that names this process in the files: see holders.ts. */
  #holder: string | undefined
  readonly #planId: string

  constructor(access: StorageAccess, isKept: (base: string) => boolean, planId: string) {
    this.access = access
    this.isKept = isKept
    this.#planId = planId
  }

  /** Notes where the plan's agents are. Only the first context counts, because later ones may name only some of them. */
  introduce(context: StageContext): void {
    this.#holder ??= describeHolder(context)
  }

  /** Returns the wanted folder, and opens it at the first call. It also sets the signatures, because only a context has the run ID. */
  async open(wanted: WantedFolder, context: StageContext): Promise<Folder> {
    const { run, attempts = [] } = context
    this.introduce(context)
    const signatureOf = (id: string): string => `${run} ${hashHex(id)}`
    this.signature = signatureOf(this.#planId)
    this.#signatures = [this.signature, ...attempts.map(({ id }) => signatureOf(id))]

    const known = this.folders.get(keyOf(wanted))
    if (known !== undefined) return known
    const files = await openSmallFiles(wanted.base, this.access, wanted.store)
    const folder: Folder = { lock: null, ...wanted, files, own: new Set(), former: [], present: new Set(), levels: 0 }
    this.folders.set(keyOf(wanted), folder)
    return folder
  }

  /** Creates a missing folder on a file system. Throws IoError NOT_ALLOWED, or a system error. */
  createFolder(base: string): void {
    const path = localPath(base)
    if (path === null) return

    using folders = closing(new Folders(this.access.containment, 1))
    folders.hold(asFolder(path), true)
  }

  /** Whether this plan or one of its earlier attempts has written this text. */
  isOwn(text: string | null): boolean {
    return text !== null && this.#signatures.includes(text)
  }

  async write(folder: Folder, name: string): Promise<void> {
    if (this.isClosed) return
    folder.own.add(name)
    await folder.files.write(name, this.signature, this.#holder)
    folder.present.add(name)
  }

  async remove(folder: Folder, name: string): Promise<void> {
    await folder.files.remove(name)
    folder.present.delete(name)
  }

  /** Shows that this plan is alive, and that this process keeps the file now. */
  async renew({ files }: Folder, name: string): Promise<void> {
    await files.touch(name, this.signature, this.#holder)
  }

  /** Whether this plan has written the file. */
  async finds({ files }: Folder, name: string): Promise<boolean> {
    return (await files.read(name))?.text === this.signature
  }

  /**
   * Waits for work on these files, however long it takes while the storage answers. Throws its error, or IoError NOT_REACHABLE after a
   * silence of `ms`, or longer on a slow storage.
   */
  async whileAnswered<T>(work: Promise<T>, ms = PATIENCE_MS): Promise<T> {
    const all = (): Folder[] => [...this.folders.values()]
    const usualMs = Math.max(0, ...all().map(({ files }) => files.readMs))
    const silenceMs = Math.max(ms, Math.ceil((USUAL_ANSWERS * usualMs) / 1000) * 1000)
    const answers = (): number => sum(all(), ({ files }) => files.answers)
    return await whileMoving(all()[0]?.base ?? 'the plan', silenceMs, answers, work)
  }

  /** Waits like `whileAnswered` for work that a stage can do without, and ignores its errors. */
  async waitForOptional(work: Promise<unknown>): Promise<void> {
    await this.whileAnswered(work).catch(() => {})
  }

  /**
   * Removes this plan's files, and returns those that stay. It gives up after a silence of `patienceMs`. `writing`: a write that is under
   * way, and would bring a file back.
   */
  async close(writing: Promise<unknown> | null = null, patienceMs = PATIENCE_MS): Promise<LeftFiles[]> {
    this.isClosed = true
    const folders = [...this.folders.values()]
    const reasons = new Map<Folder, string>()
    const release = (folder: Folder): Promise<void> =>
      this.#release(folder).catch((error) => void reasons.set(folder, describeReason(error)))

    const released = Promise.resolve(writing).then(() => forEachFolder(folders, release))
    await this.whileAnswered(released, patienceMs).catch(() => {})
    this.folders.clear()
    for (const { files } of folders) files.close()

    return folders
      .filter(({ present }) => present.size > 0)
      .map((folder) => ({
        folder: folder.base,
        names: [...folder.present],
        reason: reasons.get(folder) ?? 'the storage gave no answer',
      }))
  }

  /** Removes the plan's files from one folder. If the storage refuses to delete one, it goes on, and throws that error at the end. */
  async #release(folder: Folder): Promise<void> {
    const { files, own, former, present, levels } = folder
    const names = new Set(own)
    const hasWildcard = names.delete(ALL)
    // A listing may lag, so it only adds names.
    const listed = hasWildcard && !isRunLock(folder.lock) ? await files.namesStartingWith(LOCK) : []
    for (const name of listed) if (!isRunLock(name)) names.add(name)

    let refusal: unknown
    for (const name of names.union(new Set(former))) {
      const text = (await files.read(name))?.text ?? ''
      const isOwn = own.has(ALL) ? runIn(text) === runIn(this.signature) : this.isOwn(text)
      // Another agent of this attempt has replaced the former file, and removes it itself.
      const isOfOtherAgent = text === this.signature && !names.has(name)
      if (!isOwn || isOfOtherAgent) {
        present.delete(name)
        continue
      }

      present.add(name)
      await this.remove(folder, name).catch((error) => {
        if (!isRefusal(error)) throw error
        // Credentials may allow a put and no delete. The next run then needn't wait for this file.
        refusal = error
        return files.write(name, text, RELEASED)
      })
    }
    if (refusal !== undefined) throw refusal
    if (names.size > 0) await files.removeBase(levels)
  }
}

/** Returns the key of a folder and its lock in `SignedFiles.folders`. `file:` and `direct:` reach the same files, so they share a key. */
export function keyOf({ base, lock = null }: WantedFolder): string {
  return `${lock} ${kindOf(base) === 'files' ? base.slice(base.indexOf(':')) : base}`
}

/** Returns the run ID with which the text of a lock or marker begins; null if it has none. */
export function runIn(signature: string | null): string | null {
  return /^[\w.-]+/.exec(signature ?? '')?.[0] ?? null
}

/**
 * Runs `action` for each folder, and ignores errors. Buckets go in parallel, but folders on file systems one after another: if a mount
 * hangs, it then holds only one of the runtime's threads for files.
 */
export async function forEachFolder(
  folders: Iterable<Folder>,
  action: (folder: Folder) => Promise<void>,
): Promise<void> {
  const groups = Map.groupBy(folders, (folder) => (kindOf(folder.base) === 'files' ? null : folder))
  await Promise.all(
    [...groups.values()].map(async (group) => {
      for (const folder of group) await action(folder).catch(() => {})
    }),
  )
}

/** Waits for one call for at most PATIENCE_MS, and ignores its errors. */
export const waitBriefly = (work: Promise<unknown>): Promise<unknown> => within(PATIENCE_MS, work).catch(() => {})
