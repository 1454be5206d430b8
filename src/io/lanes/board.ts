/**
 * Shared memory in which a lane counts its operations and the engine reads them at any time. Progress needs no messages, and the
 * results of a lane that hangs aren't lost.
 */

import { COARSE_LENGTH, HISTOGRAM_LENGTH, HISTOGRAM_MAX_NS, histogramIndex } from '../shared/histogram.ts'
import { BUCKETS, bucketOf } from '../shared/sizes.ts'
import type { OpName } from '../shared/types.ts'

export const OPS: readonly OpName[] = ['get', 'put', 'stat', 'list', 'delete', 'copy', 'tag', 'versions']

/** Samples are kept for gets, for puts, and for all other ops together. */
export const GROUPS = ['get', 'put', 'meta'] as const
export const GROUP_META = 2

/** Positions in `warm`, which has one row per group. */
export const WARM = { OPS: 0, BYTES: 1, NS: 2, LENGTH: 3 } as const

/** Positions in `control`, which all lanes of a stage share. */
export const CONTROL = {
  /** 0: wait. 1: start at `clock[0]`. 2: don't start. */
  GO: 0,
  /** If not 0: stop before the next operation. GIVE_UP: don't wait for lanes that hang. */
  STOP: 1,
  /** Operations started, for the limit of a hybrid stage. */
  TAKEN: 2,
  /** 1 once the first lane has ended. */
  DONE: 3,
  /** For `ErrorLimits`: all errors, errors in the current time window, and the number of that window. */
  ERRORS: 4,
  WINDOW_ERRORS: 5,
  ERROR_WINDOW: 6,
  LENGTH: 16,
} as const

export const GIVE_UP = 2

/** Positions in `head`, which each lane has. Times are by the engine's clock, ms. */
export const HEAD = {
  STARTED_AT: 0,
  MEASURED_AT: 1,
  ENDED_AT: 2,
  WARM_ERRORS: 3,
  CREATED: 4,
  EXISTED: 5,
  DELETED: 6,
  MISSING: 7,
  /** With a fixed rate: the longest delay of an operation after its intended start, ms. */
  LAG_MS: 8,
  /** Repeated requests, and how many of them because the storage was too busy. */
  REPEATED: 9,
  THROTTLED: 10,
  TIMED_OUT: 11,
  /** What this lane had done when the first lane ended: 1 once it is known, then operations and bytes. */
  FIRST_DONE: 12,
  FIRST_DONE_OPS: 13,
  FIRST_DONE_BYTES: 14,
  /** End of the lane's measured time. 0: it ran out of work before the stage ended. */
  MEASURED_UNTIL: 15,
  /** How long the lane has waited for its next operation, ms. */
  TURN_MS: 16,
  /** With a fixed rate: operations that should have started in the measured time. */
  PLANNED: 17,
  /** The part (0..1) of the lane's last operation that was after the measured time. */
  LATE_SHARE: 18,
  /** If the last operation ended long after the stage's time: how long it took, ms, and its position in OPS. */
  LATE_MS: 19,
  LATE_OP: 20,
  /** When the operation in progress began (0: there is none), and its position in OPS (-1: in a prepare or cleanup). */
  BUSY_SINCE: 21,
  BUSY_OP: 22,
  /** Measured reads whose data was compared and right, and their bytes. */
  VERIFIED: 23,
  VERIFIED_BYTES: 24,
  /** From here on, for each of OPS: successes, failures and bytes. All include the warm-up. */
  SUCCEEDED: 25,
  FAILED: 25 + OPS.length,
  BYTES: 25 + 2 * OPS.length,
  LENGTH: 25 + 3 * OPS.length,
} as const

/** Positions in a slot of `sums`. */
export const SUM = { COUNT: 0, BYTES: 1, ERRORS: 2, NS: 3, LENGTH: 4 } as const

const KEYS = OPS.length * BUCKETS

/** Memory of a lane, and what all lanes of its thread count together: histograms are too large for one per lane. */
export interface BoardMemory {
  readonly board: SharedArrayBuffer
  readonly counts: SharedArrayBuffer
}

/** A slot belongs to one op and size bucket. The last three arrays belong to all lanes of the thread. */
export interface Board {
  readonly head: Float64Array
  readonly sums: Float64Array
  /** Sums of the warm-up by group. They aren't in any slot. */
  readonly warm: Float64Array
  /** Slot + 1 of each op and bucket; 0 if it has none yet. */
  readonly slotOf: Int32Array
  /** Coarse histograms by group, including the warm-up. */
  readonly coarse: Uint32Array
  readonly fine: Uint32Array
}

export function newBoard(slots: number): SharedArrayBuffer {
  return new SharedArrayBuffer(8 * (HEAD.LENGTH + SUM.LENGTH * slots + WARM.LENGTH * GROUPS.length))
}

export function newCounts(slots: number): SharedArrayBuffer {
  return new SharedArrayBuffer(4 * (KEYS + COARSE_LENGTH * GROUPS.length + HISTOGRAM_LENGTH * slots))
}

export function openBoard({ board, counts }: BoardMemory, slots: number): Board {
  const head = new Float64Array(board, 0, HEAD.LENGTH)
  const sums = new Float64Array(board, head.byteLength, SUM.LENGTH * slots)
  const warm = new Float64Array(board, head.byteLength + sums.byteLength)
  const slotOf = new Int32Array(counts, 0, KEYS)
  const coarse = new Uint32Array(counts, slotOf.byteLength, COARSE_LENGTH * GROUPS.length)
  return { head, sums, warm, slotOf, coarse, fine: new Uint32Array(counts, slotOf.byteLength + coarse.byteLength) }
}

/** One board of each thread, for what its lanes count together. */
export function onePerThread(boards: readonly Board[]): Iterable<Board> {
  return new Map(boards.map((board) => [board.fine.buffer, board])).values()
}

/** What a series has done so far. */
export interface Ended {
  /** A ring, ns; the first one is at `from`. */
  readonly latencies: Uint32Array
  readonly from: number
  readonly count: number
  /** Objects that were there already, see `keeps`. */
  readonly kept: number
}

/**
 * Counts the operations of one lane. Elements are cast because their index is always valid, and this code runs a million times a
 * second.
 */
export class Recorder {
  readonly #board: Board
  readonly #slots: number

  constructor(board: Board, slots: number) {
    this.#board = board
    this.#slots = slots
  }

  success(op: number, bytes: number, ns: number): void {
    const { sums, fine, coarse } = this.#board
    this.add(HEAD.SUCCEEDED + op, 1)
    this.add(HEAD.BYTES + op, bytes)
    const slot = this.#slot(op * BUCKETS + bucketOf(bytes))
    const index = histogramIndex(Math.min(ns, HISTOGRAM_MAX_NS))
    const counter = slot * HISTOGRAM_LENGTH + index
    fine[counter] = (fine[counter] as number) + 1
    const step = Math.min(op, GROUP_META) * COARSE_LENGTH + (index >> 3)
    coarse[step] = (coarse[step] as number) + 1
    const at = slot * SUM.LENGTH
    sums[at] = (sums[at] as number) + 1
    sums[at + SUM.BYTES] = (sums[at + SUM.BYTES] as number) + bytes
    sums[at + SUM.NS] = (sums[at + SUM.NS] as number) + ns
  }

  /** Counts operations of a series, each of which transferred `bytes`. */
  successes(op: number, bytes: number, ended: Ended): void {
    this.add(HEAD.BYTES + op, ended.count * bytes)
    const { sums } = this.#board
    const slot = this.#slot(op * BUCKETS + bucketOf(bytes))
    const at = slot * SUM.LENGTH
    sums[at + SUM.NS] = (sums[at + SUM.NS] as number) + this.#countLatencies(op, slot, 1, ended)
    sums[at] = (sums[at] as number) + ended.count
    sums[at + SUM.BYTES] = (sums[at + SUM.BYTES] as number) + ended.count * bytes
  }

  /** Returns their sum. The warm-up has the `weight` 0 in its slot: it runs the same code, which is then compiled when measuring begins. */
  #countLatencies(op: number, slot: number, weight: 0 | 1, { latencies, from, count }: Ended): number {
    const { fine, coarse } = this.#board
    const first = slot * HISTOGRAM_LENGTH
    const firstStep = Math.min(op, GROUP_META) * COARSE_LENGTH
    const mask = latencies.length - 1
    let sum = 0
    this.add(HEAD.SUCCEEDED + op, count)
    for (let i = from; i < from + count; i++) {
      const ns = latencies[i & mask] as number
      const index = histogramIndex(ns)
      fine[first + index] = (fine[first + index] as number) + weight
      const step = firstStep + (index >> 3)
      coarse[step] = (coarse[step] as number) + 1
      sum += ns
    }
    return sum
  }

  /** Counts an operation of the warm-up. */
  warm(op: number, bytes: number, ns: number): void {
    const { warm, coarse } = this.#board
    this.add(HEAD.SUCCEEDED + op, 1)
    this.add(HEAD.BYTES + op, bytes)
    const group = Math.min(op, GROUP_META)
    const step = group * COARSE_LENGTH + (histogramIndex(Math.min(ns, HISTOGRAM_MAX_NS)) >> 3)
    coarse[step] = (coarse[step] as number) + 1
    const at = group * WARM.LENGTH
    warm[at] = (warm[at] as number) + 1
    warm[at + WARM.BYTES] = (warm[at + WARM.BYTES] as number) + bytes
    warm[at + WARM.NS] = (warm[at + WARM.NS] as number) + ns
  }

  warmSeries(op: number, bytes: number, ended: Ended): void {
    this.add(HEAD.BYTES + op, ended.count * bytes)
    const { warm } = this.#board
    const at = Math.min(op, GROUP_META) * WARM.LENGTH
    warm[at + WARM.NS] = (warm[at + WARM.NS] as number) + this.#countLatencies(op, 0, 0, ended)
    warm[at] = (warm[at] as number) + ended.count
    warm[at + WARM.BYTES] = (warm[at + WARM.BYTES] as number) + ended.count * bytes
  }

  /** `bytes`: what the operation would have transferred, or 0. It only selects the size bucket. */
  failure(op: number, bytes: number): void {
    const at = this.#slot(op * BUCKETS + bucketOf(bytes)) * SUM.LENGTH + SUM.ERRORS
    this.#board.sums[at] = (this.#board.sums[at] as number) + 1
  }

  /** Notes the operation in progress. `since`: by the engine's clock, ms; 0 if there is none. */
  begin(op: number, since: number): void {
    this.set(HEAD.BUSY_OP, op)
    this.set(HEAD.BUSY_SINCE, since)
  }

  verified(reads: number, bytes: number): void {
    this.add(HEAD.VERIFIED, reads)
    this.add(HEAD.VERIFIED_BYTES, bytes)
  }

  add(position: number, amount: number): void {
    const { head } = this.#board
    head[position] = (head[position] as number) + amount
  }

  set(position: number, value: number): void {
    this.#board.head[position] = value
  }

  raise(position: number, value: number): void {
    if (value > (this.#board.head[position] as number)) this.#board.head[position] = value
  }

  /** Stores what this lane has done so far, the first time it is called: when the first lane has ended. */
  noteFirstDone(): void {
    const { head, sums } = this.#board
    if (head[HEAD.FIRST_DONE] !== 0) return
    head[HEAD.FIRST_DONE] = 1
    for (let at = 0; at < sums.length; at += SUM.LENGTH) {
      this.add(HEAD.FIRST_DONE_OPS, sums[at + SUM.COUNT] as number)
      this.add(HEAD.FIRST_DONE_BYTES, sums[at + SUM.BYTES] as number)
    }
  }

  #slot(key: number): number {
    const slot = this.#board.slotOf[key] as number
    return slot > 0 ? slot - 1 : this.#addSlot(key)
  }

  #addSlot(key: number): number {
    const { slotOf } = this.#board
    const slot = slotOf.filter((taken) => taken > 0).length
    if (slot === this.#slots) throw new RangeError(`Lanes can only count ${this.#slots} combinations of op and size`)
    slotOf[key] = slot + 1
    return slot
  }
}
