/** Remembers the sizes that the answers to ranged gets have told. */

import type { ObjectRef } from '../types.ts'

/** With more objects than this, it starts again, so that a long run needs no more memory than a short one. */
const OBJECTS_MAX = 200_000

/** The latest known size of each object of one store. A size may be out of date, because puts replace objects. */
export class SeenSizes {
  readonly #sizes = new Map<string, number>()

  /** 0 if it isn't known. */
  get(ref: ObjectRef): number {
    return this.#sizes.get(ref.dir + ref.file) ?? 0
  }

  set(ref: ObjectRef, size: number): void {
    if (this.#sizes.size === OBJECTS_MAX) this.#sizes.clear()
    this.#sizes.set(ref.dir + ref.file, size)
  }
}
