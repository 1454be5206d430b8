/** What the puts of earlier stages have written into each folder, which says how large the objects of a later get are. Pure. */

import { patternsOf } from '../../work/objects/glob.ts'
import type { DataSpec, SizeSpec, WorkloadOp } from '../../work/types.ts'

interface Written {
  readonly size: SizeSpec
  readonly data: DataSpec
}

/** Records the sizes and contents of the objects that earlier stages put into each folder, to tell what a later get will read. */
export class EarlierPuts {
  /** By folder, and then by their JSON: many stages and agents repeat the same put. */
  readonly #written = new Map<string, Map<string, Written>>()

  /** Records the puts among these ops. */
  add(ops: readonly WorkloadOp[]): void {
    for (const op of ops) {
      if (op.op !== 'put' || op.size === null) continue
      const written = { size: op.size, data: op.data }
      for (const { folder } of patternsOf(op)) {
        const known = this.#written.get(folder) ?? new Map<string, Written>()
        this.#written.set(folder, known.set(JSON.stringify(written), written))
      }
    }
  }

  /** Returns the sizes and contents of the recorded puts into the folders of `op`. */
  objectsFor(op: WorkloadOp): Written[] {
    return patternsOf(op).flatMap(({ folder }) => [...(this.#written.get(folder)?.values() ?? [])])
  }
}
