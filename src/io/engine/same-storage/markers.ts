/** Finds out which agents share a storage, and which URIs are one folder: a small file (a marker) written in one place shows in the other. */

import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { neighboursOf } from '../../../work/inventory/common-folders.ts'
import type { Mark } from '../../../work/inventory/effects.ts'
import { rankAmong } from '../../../work/objects/shares.ts'
import type { StageContext, StoreOptions } from '../../../work/types.ts'
import { now, sleep } from '../../system/clock.ts'
import { type Folder, forEachFolder, LOCK, LOOK_MS, markerOf, type SignedFiles } from '../targets/signed-files.ts'

/** Time for another agent to write its marker, and for the storage to show it. */
const FOUND_MS = 12_000

export class Markers {
  readonly #signed: SignedFiles
  #hasLookedForLocks = false

  constructor(signed: SignedFiles) {
    this.#signed = signed
  }

  /** Writes this agent's marker into a shared folder, and waits for that of another agent. Throws IoError NOT_SHARED if none shows. */
  async findOthers(folder: Folder, context: StageContext, signal: AbortSignal): Promise<void> {
    const { files, sharers } = folder
    const others = (sharers ?? context.agents).filter((agent) => agent !== context.agent)
    if (rankAmong(sharers, context).agents === 1) return
    await this.#signed.write(folder, markerOf(context.agent))
    const giveUpAt = now() + FOUND_MS
    for (;;) {
      // One is enough: the others may be lost.
      for (const other of others) if (await this.#signed.finds(folder, markerOf(other))) return
      if (now() > giveUpAt) throw notShared(folder, context)
      // An NFS or SMB client caches that a name is missing. Changing the folder makes it read the folder again.
      const look = `${markerOf(context.agent)}-look`
      await files.write(look, context.run)
      await files.remove(look)
      await sleep(LOOK_MS, signal)
    }
  }

  /**
   * Tells whether this agent finds all locks of shared objects, and so has the storage of their keeper. Only the first call looks, and
   * false proves nothing.
   */
  async findLocks({ agents }: StageContext): Promise<boolean> {
    const folders = [...this.#signed.folders.values()].filter(
      ({ lock, isOptional }) => lock === LOCK && isOptional !== true,
    )
    if (this.#hasLookedForLocks || folders.length === 0 || agents.length === 1) return false
    this.#hasLookedForLocks = true

    let found = 0
    const look = async (folder: Folder): Promise<void> => {
      if (await this.#signed.finds(folder, LOCK)) found++
    }
    await this.#signed.waitForOptional(forEachFolder(folders, look))
    return found === folders.length
  }

  /** Writes this agent's marker into these folders, and gives the neighbours whose markers are in all of them. An error proves nothing. */
  async findNeighbours(marks: readonly Mark[], context: StageContext): Promise<string[]> {
    const signed = this.#signed
    if (marks.length === 0 || marks.some(({ folder }) => kindOf(folder) === 'nothing' || signed.isKept(folder)))
      return []

    const look = async (): Promise<string[]> => {
      const folders = new Set<Folder>()
      for (const { folder: base, store } of marks) folders.add(await signed.open({ base, store }, context))
      const own = markerOf(context.agent)
      for (const folder of folders) if (!folder.own.has(own)) await signed.write(folder, own)

      const seen = new Set(neighboursOf(context))
      for (const folder of folders) {
        for (const other of seen) if (!(await signed.finds(folder, markerOf(other)))) seen.delete(other)
      }
      return [...seen]
    }
    return await signed.whileAnswered(look(), FOUND_MS).catch(() => [])
  }

  /**
   * Groups the URIs that are one folder: a marker that is written to one of them shows in the others. Throws if it can't tell.
   * Unlike a lock, a marker that stays does no harm, so it is also written to a storage that keeps everything.
   */
  async findSame(
    bases: readonly string[],
    store: StoreOptions | undefined,
    context: StageContext,
  ): Promise<string[][]> {
    const usable = bases.filter((base) => kindOf(base) !== 'nothing')
    if (usable.length < 2) return []

    const look = async (): Promise<string[][]> => {
      const ungrouped = new Set<Folder>()
      for (const base of usable) {
        try {
          ungrouped.add(await this.#signed.open({ base, store }, context))
        } catch (error) {
          // A cleanup also names folders that don't exist yet.
          if (codeOf(error) !== 'ENOENT') throw error
        }
      }

      if (ungrouped.size < 2) return []

      // A forbidden read looks like a missing marker. So even the last folder gets a marker, to prove that it can be read.
      const groups: string[][] = []
      for (const first of ungrouped) {
        ungrouped.delete(first)
        const same = await this.#sameAs(first, ungrouped, context)
        for (const folder of same) ungrouped.delete(folder)
        if (same.length > 1) groups.push(same.map(({ base }) => base))
      }
      return groups
    }
    return await this.#signed.whileAnswered(look(), FOUND_MS)
  }

  /** The folders that show a marker of this one, including itself. */
  async #sameAs(folder: Folder, others: Iterable<Folder>, { agent }: StageContext): Promise<Folder[]> {
    // The agent's usual marker may already be in each of the folders, so this one is named after the folder too.
    const marker = markerOf(`${agent} ${folder.base}`)
    let current = folder
    try {
      await this.#signed.write(folder, marker)

      const same: Folder[] = []
      for (current of [folder, ...others]) {
        const text = (await current.files.read(marker))?.text
        if (text === this.#signed.signature) same.push(current)
        else if (text === null || current === folder) throw new IoError('FAILED', "it can't be read")
      }
      return same
    } catch (error) {
      throw new IoError('FAILED', `${current.base}${LOCK}-*: ${messageOf(error)}`, { cause: error })
    } finally {
      // It goes now, because an agent that takes over wouldn't know its name. If this fails, the end of the plan tries again.
      await this.#signed.remove(folder, marker).catch(() => {})
    }
  }
}

function notShared({ base }: Folder, { agent }: StageContext): IoError {
  const what = `${agent} doesn't find the files of the other agents in ${base}`
  const advice =
    'If each host has its own storage, add "distributed: { shared_filesystem: false }" to the plan, or --not-shared to paceline load'
  return new IoError('NOT_SHARED', `${what}. ${advice}`)
}
