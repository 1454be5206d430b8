/** The JavaScript side of a lane's queue: see native/lanes.h. */

import { encodeName } from './names.ts'
import {
  HALT,
  KIND,
  MARK,
  MARK_TIME,
  MARKS_BYTES,
  NAME_BYTES,
  queueBytes,
  ROW,
  ROW_BYTES,
  ROW_WORD,
  UPPER_HALF,
} from './rows.ts'
import { systemError } from './system-error.ts'

const SLASH = 47
const EINVAL = 22
const ENAMETOOLONG = 36

/** Numbers of an object: see ObjectRef. */
interface Numbered {
  readonly collectionIndex: number
  readonly number: number
}

/** See Series in operation.ts. */
interface Repetition {
  readonly count: number
  readonly first: number
  readonly stride: number
  readonly choices: number
  readonly digits: { readonly at: number; readonly length: number }
}

/** Which file is at which position of those that the lane keeps open. */
interface KeptFiles {
  readonly mask: number
  readonly owners: Float64Array
  readonly numbers: Float64Array
}

/** Listings have negative indexes, collections count from 0. */
const COLLECTIONS_MAX = 2 ** 20

export class RowQueue {
  /** The whole memory, as words of 4 bytes, and of 8 bytes. */
  readonly words: Int32Array
  readonly times: Float64Array
  /** A row after the ring, for repeating another one. */
  readonly extra: number
  readonly mask: number
  /** Of the operations in series, ns: a ring. Null if the lane can't do series. */
  readonly latencies: Uint32Array | null
  readonly #bytes: Uint8Array
  readonly #kept: KeptFiles
  /** Bytes for each name. */
  readonly #nameBytes: number

  /** `rows` and `files`: powers of two. `nameBytes`: with more than NAME_BYTES, whole paths are written instead of names. */
  constructor(memory: ArrayBuffer | SharedArrayBuffer, rows: number, files: number, nameBytes = NAME_BYTES) {
    this.#nameBytes = nameBytes
    this.words = new Int32Array(memory)
    this.times = new Float64Array(memory)
    this.#bytes = new Uint8Array(memory)
    this.extra = rows
    this.mask = rows - 1
    const end = queueBytes(rows, nameBytes)
    this.latencies = memory.byteLength > end ? new Uint32Array(memory, end) : null
    this.#kept = { mask: files - 1, owners: new Float64Array(files).fill(-1), numbers: new Float64Array(files) }
  }

  /** Where a row begins in `times`; twice that in `words`. */
  at(slot: number): number {
    return (MARKS_BYTES + slot * ROW_BYTES) / 8
  }

  /** Lets the lane begin. Times are ms. */
  begin(start: number, deadline: number): void {
    this.times[MARK_TIME.START] = start
    this.times[MARK_TIME.DEADLINE] = deadline
    this.resume(HALT.RUNS, 0)
  }

  get finished(): number {
    return Atomics.load(this.words, MARK.TAIL)
  }

  get isHalted(): boolean {
    return Atomics.load(this.words, MARK.HALT) === HALT.HALTED
  }

  /** How long the lane had no operation to do, ms. */
  get waitedMs(): number {
    return this.times[MARK_TIME.WAITED] as number
  }

  resume(halt: number, at: number): void {
    this.times[MARK_TIME.RESUME] = at
    Atomics.store(this.words, MARK.HALT, halt)
  }

  stop(): void {
    Atomics.store(this.words, MARK.STOP, 1)
  }

  /** When the lane began, ms; 0 if it hasn't. */
  get begun(): number {
    return this.times[MARK_TIME.BEGUN] as number
  }

  /** Hands over all rows up to `written`. */
  offer(written: number): void {
    Atomics.store(this.words, MARK.HEAD, written)
  }

  /**
   * Position of the object's file among those that stay open. Negative if another one is there: `~position` is the one to replace.
   * `store`: its number.
   */
  findFile(store: number, { collectionIndex, number }: Numbered): number {
    const { mask, owners, numbers } = this.#kept
    const at = number & mask
    const isThere = owners[at] === ownerOf(store, collectionIndex) && numbers[at] === number
    return isThere ? at : ~at
  }

  keepFile(at: number, store: number, { collectionIndex, number }: Numbered): void {
    this.#kept.owners[at] = ownerOf(store, collectionIndex)
    this.#kept.numbers[at] = number
  }

  forgetFile(at: number): void {
    if (at >= 0) this.#kept.owners[at] = -1
  }

  /** Writes a file name. Throws a system error if it can't be one: slashes could lead out of the folder. */
  writeName(slot: number, folder: string, name: string): void {
    const bytes = this.#bytes
    let start = MARKS_BYTES + (this.extra + 1) * ROW_BYTES + slot * this.#nameBytes
    if (this.#nameBytes > NAME_BYTES) {
      const before = encodeName(folder)
      if (before.length + NAME_BYTES > this.#nameBytes) throw systemError(ENAMETOOLONG, 'open', folder)
      bytes.set(before, start)
      start += before.length
    }
    const { length } = name
    if (length >= NAME_BYTES) throw systemError(ENAMETOOLONG, 'open', name)
    for (let i = 0; i < length; i++) {
      const unit = name.charCodeAt(i)
      if (unit === 0 || unit === SLASH) throw systemError(EINVAL, 'open', name)
      if (unit > 0x7f) {
        this.#writeOther(start, name)
        return
      }
      bytes[start + i] = unit
    }
    bytes[start + length] = 0
  }

  #writeOther(start: number, name: string): void {
    const encoded = encodeName(name)
    if (encoded.length >= NAME_BYTES) throw systemError(ENAMETOOLONG, 'open', name)
    if (encoded.includes(0) || encoded.includes(SLASH)) throw systemError(EINVAL, 'open', name)
    this.#bytes.set(encoded, start)
    this.#bytes[start + encoded.length] = 0
  }

  /** What `writeName` has written. */
  nameAt(slot: number): Buffer {
    const start = MARKS_BYTES + (this.extra + 1) * ROW_BYTES + slot * this.#nameBytes
    const end = this.#bytes.indexOf(0, start)
    return Buffer.from(this.#bytes.slice(start, end))
  }

  /** Makes a row do what it does for many files. `seed`: for choosing them. */
  repeat(slot: number, { count, first, stride, choices, digits }: Repetition, seed: number): void {
    const { words } = this
    const word = 2 * this.at(slot)
    words[word + ROW_WORD.COUNT] = count
    words[word + ROW_WORD.FIRST] = first
    words[word + ROW_WORD.STRIDE] = stride
    words[word + ROW_WORD.CHOICES] = choices
    words[word + ROW_WORD.SEED] = seed
    words[word + ROW_WORD.KEPT] = (digits.at | (digits.length << 8)) << UPPER_HALF
  }

  /** Writes a row for an operation that can't be done, so that it fails in its turn. `number`: that of the object, in a series. */
  refuse(slot: number, number = 0): void {
    const word = 2 * this.at(slot)
    this.words[word + ROW_WORD.KIND] = KIND.REFUSED
    this.words[word + ROW_WORD.DONE] = 0
    this.words[word + ROW_WORD.KEPT] = 0
    this.words[word + ROW_WORD.NUMBER] = number
    this.times[this.at(slot) + ROW.START] = 0
  }
}

function ownerOf(store: number, collectionIndex: number): number {
  return store * 2 * COLLECTIONS_MAX + COLLECTIONS_MAX + collectionIndex
}

export interface LaneThreads {
  readonly queues: readonly RowQueue[]
  /** Wakes lanes that have something to do, and waits until one needs this thread, at most `ms`. */
  turn(ms: number): void
  /** Ends the threads. Don't touch the queues afterwards. */
  close(): void
}

export interface LaneSizes {
  readonly lanes: number
  /** Rows of each queue, and files that each lane keeps open: powers of two. */
  readonly rows: number
  readonly files: number
  /** Threads that lanes share through io_uring; 0: each lane has its own. */
  readonly shared: number
}
