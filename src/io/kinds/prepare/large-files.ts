/**
 * Lets all lanes of an agent write a few large files together. One lane creates a file, all write its pieces, and the last page comes
 * last: only a complete file has the size by which a later prepare recognizes it. In a data set, the page before it
 * is written with a sync, so that this also holds after a power cut.
 */

import { sum } from '../../../shared/numbers.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { PAGE_BYTES } from '../../../work/limits.ts'
import type { Job } from '../../lanes/jobs.ts'
import type { Next } from '../../lanes/lane.ts'
import { type OwnPart, pointIn } from '../../lanes/load/parts.ts'
import { Operation } from '../../stores/operation.ts'

const PIECE_BYTES = 8 * 1024 * 1024
const LARGE_BYTES = 64 * 1024 * 1024

/**
 * Tells whether all lanes should write an agent's files together, because some would be idle otherwise: there are fewer files than lanes,
 * of one fixed size of at least 64 MiB. False for sparse files and for object storage.
 */
export function isLarge({ collection, count }: Pick<OwnPart, 'collection' | 'count'>, lanes: number): boolean {
  const { size, bases, isSparse } = collection
  const areFiles = bases.every((base) => kindOf(base) === 'files')
  return areFiles && !isSparse && size.kind === 'fixed' && size.bytes >= LARGE_BYTES && count < lanes
}

interface LargeFile {
  /** The put that it counts as. */
  readonly put: Operation
  /** Where its last page begins. */
  readonly tail: number
  /** Lanes write at the same time up to here. Each page after it waits for all before it. */
  readonly alone: number
  state: 'new' | 'creating' | 'filling' | 'finishing' | 'done'
  /** Bytes that lanes have taken, and pieces that they are writing. */
  taken: number
  running: number
  /** Bytes in the pieces that are written. */
  written: number
}

/** Hands out the pieces of a few large files to the lanes of one thread, which share it, and tracks when each file is complete. */
export class LargeFiles {
  readonly #files: readonly LargeFile[]
  /** Those that it has tried to take. */
  #pieces = 0

  constructor(parts: readonly OwnPart[], keeps: boolean, { variant = 0, syncsFiles = false }: Job) {
    const length = parts.reduce((sum, { count }) => sum + count, 0)
    this.#files = Array.from({ length }, (_, item) => {
      const put = new Operation()
      const store = pointIn(parts, item, put.ref)
      const { size, collection } = put.ref
      const data = collection?.data ?? null
      Object.assign(put, { store, step: 'put', size, keeps, syncs: syncsFiles, variant, data })

      const tail = Math.floor((size - 1) / PAGE_BYTES) * PAGE_BYTES
      const alone = collection?.isKept === true ? tail - PAGE_BYTES : tail
      return { put, tail, alone, state: 'new', taken: 0, running: 0, written: 0 }
    })
  }

  /**
   * Fills in the creation of a file, or the write of its next piece. Files take turns, because many file systems let only one write into a
   * file at a time.
   */
  next(op: Operation): Next {
    for (const _ of this.#files) {
      const item = this.#pieces++ % this.#files.length
      if (this.#take(item, op)) return 'ready'
    }
    return this.#files.every(({ state }) => state === 'finishing' || state === 'done') ? 'over' : 'later'
  }

  #take(item: number, op: Operation): boolean {
    const file = this.#files[item]
    const isWaiting = file?.state === 'filling' && file.taken >= file.alone && file.running > 0
    if (file === undefined || isWaiting || (file.state !== 'new' && file.state !== 'filling')) return false
    const { store, size, keeps, data, variant, ref } = file.put
    op.renew()
    op.ref.copy(ref)
    Object.assign(op, { store, size, keeps, data, variant, item, action: null, isPiece: true })
    file.running++
    if (file.state === 'new') {
      file.state = 'creating'
      Object.assign(op, { step: 'put', sparseBytes: file.tail, range: 0, syncs: false })
      return true
    }
    if (file.taken === file.tail) file.state = 'finishing'
    const isAlone = file.taken >= file.alone
    const end = isAlone ? Math.min(size, file.taken + PAGE_BYTES) : Math.min(file.alone, file.taken + PIECE_BYTES)
    Object.assign(op, { step: 'write', offset: file.taken, range: end - file.taken })
    op.syncs = (file.state === 'finishing' ? file.put.syncs : isAlone) && 'end'
    file.taken = end
    return true
  }

  /** Notes that a piece has ended for good. Returns the put of the whole file if that has ended with it, else null. */
  end(op: Operation): Operation | null {
    const file = this.#files[op.item]
    if (file === undefined || file.state === 'done') return null
    const { put } = file
    file.running--
    if (file.state === 'creating') put.begunAt = op.begunAt
    if (op.error === undefined && !op.isKept && file.state !== 'finishing') {
      file.state = 'filling'
      file.written += op.range
      return null
    }
    file.state = 'done'
    return Object.assign(put, { endedAt: op.endedAt, error: op.error, isKept: op.isKept, answer: put.size })
  }

  /** What is written of the files whose put hasn't ended. */
  get writtenBytes(): number {
    return sum(this.#files, ({ state, written }) => (state === 'done' ? 0 : written))
  }

  /** Files that were created and not completed. */
  get incomplete(): Operation[] {
    const isComplete = ({ put }: LargeFile): boolean => put.endedAt > 0 && put.error === undefined
    return this.#files.filter((file) => file.taken > 0 && !isComplete(file)).map(({ put }) => put)
  }
}
