/** The memory that all lanes of a cleanup share (`cursors`). Slot 0 counts the prepared objects that lanes have taken: see `takeNext`. */

import type { LaneContext } from '../../lanes/lane.ts'
import type { PutRange, PutShare } from './put-share.ts'

/** The slot that counts the subtrees which lanes have taken. */
export const SUBTREES_TAKEN = 1
/** From this slot on, each PutRange has a flag: whether its listing has found puts of the run. */
const FOUND = 2

export function cursorsFor({ ids }: PutShare): SharedArrayBuffer {
  return new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT * (FOUND + ids))
}

export function noteFound({ cursors }: LaneContext, { id }: PutRange): void {
  Atomics.store(cursors, FOUND + id, 1)
}

export function wasFound({ cursors }: LaneContext, { id }: PutRange): boolean {
  return Atomics.load(cursors, FOUND + id) === 1
}
