/** Deletes files that fio has created. A large file can take minutes, so this doesn't block the thread. */

import type { Stats } from 'node:fs'
import { rmdir, stat, unlink } from 'node:fs/promises'
import path from 'node:path'
import { codeOf, messageOf } from '../../../shared/io-errors.ts'
import type { NewFiles } from '../../../work/kinds/fio/data.ts'
import { type FilesEnd, hasChanged, isOutsideOf } from '../../../work/kinds/fio/ends.ts'
import type { Life } from '../../../work/life.ts'
import type { Removed } from '../../../work/results/result.ts'
import type { Containment } from '../../../work/types.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { type Permit, permitOf, untilPermitted } from '../../engine/targets/permit.ts'
import { creationTimeOf } from '../../system/creation-time.ts'
import type { Lease } from '../../system/lease.ts'
import { reachedFiles } from './new-files.ts'
import { type FioWatch, whileWorking } from './silence.ts'

/** What the result folder of an earlier run says about the times of its files. */
type EarlierTimes = Pick<NewFiles, 'newestAt' | 'aheadMs'> & { readonly lives: readonly Life[] }

/** Deletes and counts files and folders that fio has created, without blocking the thread, and only while the agent has a lease. */
export class FileRemoval {
  readonly #containment: Containment
  readonly #lease: Lease
  readonly #watch: Omit<FioWatch, 'uris'>
  readonly #permit: Permit
  readonly #ends: ReadonlyMap<string, FilesEnd>
  #deleted = 0
  #looks = 0

  /** `ends`: how fio has left its files, by folder. Those that have changed since stay. */
  constructor(
    { containment, lease }: Pick<PlanRuntime, 'containment' | 'lease'>,
    watch: Omit<FioWatch, 'uris'>,
    ends: ReadonlyMap<string, FilesEnd> = new Map(),
  ) {
    this.#ends = ends
    this.#containment = containment
    this.#lease = lease
    this.#watch = watch
    this.#permit = permitOf(lease, watch.signal)
  }

  /**
   * Runs `act`, which calls the other methods, and adds the number of deleted files to its outcome. Returns a failure if the storage of
   * these folders hangs.
   */
  async watched(folders: readonly string[], act: () => Promise<Omit<Removed, 'deleted'>>): Promise<Removed> {
    const watch = { ...this.#watch, uris: [...new Set(folders)].map((folder) => `file://${folder}/`) }
    // A wait for the lease isn't silence of the storage.
    const progress = (): number => this.#looks + this.#lease.lapsedMs
    const outcome = await whileWorking("Deleting fio's files", watch, progress, act).catch((error) => ({
      failure: messageOf(error),
    }))
    return { ...outcome, deleted: this.#deleted }
  }

  /** Returns the stats of a file; null if it is missing or out of reach. */
  async look(file: string): Promise<Stats | null> {
    await untilPermitted(this.#permit)
    this.#looks += 1
    return await stat(file).catch(() => null)
  }

  /** Returns the files of a group that this agent may delete. */
  async reached(group: NewFiles): Promise<string[]> {
    // A dead mount must hang here, where it doesn't block the thread.
    return (await this.look(group.folder)) === null ? [] : reachedFiles(group, this.#containment)
  }

  /**
   * Deletes the files, and then the folders that are empty. Returns why something is left, or undefined. `earlier`: only if they are
   * those of an earlier run.
   */
  async remove(
    files: readonly string[],
    folders: readonly string[],
    earlier?: EarlierTimes,
  ): Promise<string | undefined> {
    const failures: string[] = []
    for (const file of files) {
      const stats = await this.look(file)
      // A device may have got this name since.
      if (stats === null || stats.isBlockDevice() || stats.isCharacterDevice()) continue
      const sign = this.#signOfOtherOwner(file, stats, earlier)
      if (sign !== null) {
        failures.push(`${file} ${sign}. Check whose it is before you delete it`)
        continue
      }

      await untilPermitted(this.#permit)
      try {
        // The engine dircreate makes folders in place of files.
        await (stats.isDirectory() ? rmdir(file) : unlink(file))
        this.#deleted += 1
      } catch (error) {
        // Another agent may have deleted it just now.
        if (codeOf(error) !== 'ENOENT') failures.push(messageOf(error))
      }
    }

    // Inner folders first.
    for (const folder of folders.toSorted().reverse()) {
      await untilPermitted(this.#permit)
      try {
        await rmdir(folder)
      } catch (error) {
        // Other agents may have files there, or have removed it just now.
        if (!['ENOTEMPTY', 'EEXIST', 'ENOENT'].includes(codeOf(error))) failures.push(messageOf(error))
      }
    }
    return failures[0] && `${failures.length} of fio's files could not be deleted: ${failures[0]}`
  }

  /** Says what shows that a file may no longer be fio's. Null if nothing does. */
  #signOfOtherOwner(file: string, stats: Stats, earlier: EarlierTimes | undefined): string | null {
    const { newestAt = Number.POSITIVE_INFINITY } = earlier ?? {}
    if (creationTimeOf(stats) > Math.ceil(newestAt)) return 'is newer than the run'
    if (!stats.isFile()) return null

    const end = this.#ends.get(path.dirname(file))
    if (end !== undefined) return hasChanged(stats, end) ? 'has changed since fio ended' : null

    const isOutside = earlier !== undefined && isOutsideOf(earlier.lives, stats, earlier.aheadMs)
    return isOutside ? "has changed since the run's last sign of life" : null
  }
}

/** Returns the folders between `top` and these files, each once and without `top` itself. The files must be absolute paths below `top`. */
export function foldersBetween(top: string, files: readonly string[]): string[] {
  const { length } = path.resolve(top)
  const folders = new Set<string>()
  for (const file of files) {
    for (let one = path.dirname(file); one.length > length; one = path.dirname(one)) folders.add(one)
  }
  return [...folders]
}
