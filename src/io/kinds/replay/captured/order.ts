/** Finds which calls of other threads a call must wait for. A thread keeps its own order anyway. Pure. */

import type { Rehearsed } from './rehearsal.ts'
import { type Entry, parentOf } from './tree.ts'

/** What threads may share: a name, an open file, or the contents of a file. Calls are named by their positions; -1 is none. */
interface Shared {
  changedBy: number
  grownBy: number
  /** By thread: its last call that has used it since that change. */
  readonly usedBy: Map<number, number>
}

/** Hears the calls of a log in their order. */
export class Order {
  readonly #shared = new Map<string | number | Entry, Shared>()

  /**
   * Returns the earlier calls that must have ended before this one. A change of a name waits for all that has used it, also as a folder, and
   * each use waits for the change before. A truncation is such a change of the contents. A read also waits for the write that has
   * made its file long enough.
   */
  waitsOf({ op, file, to, place, changesName, contents, size }: Rehearsed, position: number, thread: number): number[] {
    const waits: number[] = []
    const take = (key: string | number | Entry, changes: boolean): Shared => {
      const shared = this.#shared.getOrInsertComputed(key, newShared)
      waits.push(shared.changedBy)
      if (!changes) shared.usedBy.set(thread, position)
      else {
        for (const used of shared.usedBy.values()) waits.push(used)
        shared.usedBy.clear()
        shared.changedBy = position
      }
      return shared
    }

    if (place >= 0) take(place, op === 'open' || op === 'close')
    take(file, changesName)
    if (contents !== undefined) {
      const shared = take(contents, size === 'set')
      if (op === 'read') waits.push(shared.grownBy)
      if (size === 'grows') shared.grownBy = position
    }
    if (to !== undefined) take(to, true)

    const isByName = place < 0 || op === 'open'
    for (const path of isByName ? [file, to ?? ''] : []) {
      for (let folder = parentOf(path); folder !== ''; folder = parentOf(folder)) take(folder, false)
    }
    return waits.filter((earlier) => earlier >= 0 && earlier !== position)
  }
}

function newShared(): Shared {
  return { changedBy: -1, grownBy: -1, usedBy: new Map() }
}
