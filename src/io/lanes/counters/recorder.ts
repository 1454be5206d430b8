/** Writes to a lane's board. board.ts has the layout, and explains rows, buckets and slots. */

import { BUCKETS, bucketOf } from '../../../work/objects/sizes.ts'
import { COARSE_LENGTH, HISTOGRAM_LENGTH, HISTOGRAM_MAX_NS, histogramIndex } from '../../../work/results/histogram.ts'
import { type Board, GROUP_OF, HEAD, type ResultRow, SUM, WARM } from './board.ts'

/** Stands for the warm-up, which has no slot: it only counts in `warm` and in the coarse histograms. */
const WARM_SLOT = -1

/** Successes that a lane of the C module has counted. */
export interface Counted {
  readonly count: number
  readonly bytes: number
  readonly ns: number
}

/** Counts the operations of one lane, up to a million a second. Elements are cast because their index is always valid. */
export class Recorder {
  readonly #board: Board
  readonly #slots: number

  constructor(board: Board, slots: number) {
    this.#board = board
    this.#slots = slots
  }

  /** Counts a successful, measured operation that took `ns`. `row`: a position in the board's rows, which begin with OPS. */
  success(row: number, bytes: number, ns: number): void {
    const slot = this.#slot(row * BUCKETS + bucketOf(bytes))
    this.#addLatencies(this.#board.coarse, row, slot, histogramIndex(Math.min(ns, HISTOGRAM_MAX_NS)), 1)
    this.#addSums(row, slot, 1, bytes, ns)
  }

  /** Counts an operation of the warm-up. */
  warm(row: number, bytes: number, ns: number): void {
    this.#addLatencies(this.#board.coarse, row, WARM_SLOT, histogramIndex(Math.min(ns, HISTOGRAM_MAX_NS)), 1)
    this.#addSums(row, WARM_SLOT, 1, bytes, ns)
  }

  /** Adds successes that the C module has counted, without their latencies. `bucket`: their size bucket; null for the warm-up. */
  addCounted(row: number, bucket: number | null, { count, bytes, ns }: Counted): void {
    this.#addSums(row, bucket === null ? WARM_SLOT : this.#slot(row * BUCKETS + bucket), count, bytes, ns)
  }

  /** Adds latencies that the C module has counted for any `load` of the thread. `pairs`: a counter of the histogram, and its increase. */
  addCounters(load: number, row: number, bucket: number | null, pairs: Float64Array): void {
    const coarse = this.#board.coarseOfLoads[load] as Float64Array
    const slot = bucket === null ? WARM_SLOT : this.#slot(row * BUCKETS + bucket)
    for (let at = 0; at < pairs.length; at += 2) {
      this.#addLatencies(coarse, row, slot, (pairs[at] as number) | 0, pairs[at + 1] as number)
    }
  }

  /** Counts the names that measured listings have found. Listings move no data, so they are all in the first size bucket. */
  addNames(row: number, names: number): void {
    const at = this.#slot(row * BUCKETS) * SUM.LENGTH + SUM.NAMES
    this.#board.sums[at] = (this.#board.sums[at] as number) + names
  }

  #opOf(row: number): number {
    return (this.#board.rows[row] as ResultRow).op
  }

  #addLatencies(coarse: Float64Array, row: number, slot: number, index: number, count: number): void {
    const { fine } = this.#board
    // A coarse counter stands for eight fine ones.
    const step = (GROUP_OF[this.#opOf(row)] as number) * COARSE_LENGTH + (index >> 3)
    coarse[step] = (coarse[step] as number) + count
    const counter = slot * HISTOGRAM_LENGTH + index
    if (slot !== WARM_SLOT) fine[counter] = (fine[counter] as number) + count
  }

  #addSums(row: number, slot: number, count: number, bytes: number, ns: number): void {
    const op = this.#opOf(row)
    this.add(HEAD.SUCCEEDED + op, count)
    this.add(HEAD.BYTES + op, bytes)
    const isWarm = slot === WARM_SLOT
    const sums = isWarm ? this.#board.warm : this.#board.sums
    const at = isWarm ? (GROUP_OF[op] as number) * WARM.LENGTH : slot * SUM.LENGTH
    const nsAt = at + (isWarm ? WARM.NS : SUM.NS)
    // Both kinds of sums begin with operations and bytes.
    sums[at] = (sums[at] as number) + count
    sums[at + SUM.BYTES] = (sums[at + SUM.BYTES] as number) + bytes
    sums[nsAt] = (sums[nsAt] as number) + ns
  }

  /** Counts a failed, measured operation. `bytes`: what it would have transferred, or 0. That only selects the size bucket. */
  failure(row: number, bytes: number): void {
    const at = this.#slot(row * BUCKETS + bucketOf(bytes)) * SUM.LENGTH + SUM.ERRORS
    this.#board.sums[at] = (this.#board.sums[at] as number) + 1
    this.add(HEAD.FAILED + this.#opOf(row), 1)
  }

  /** An operation has waited for `ns` without an answer. That is a latency, but no success. `bytes`: as for `failure`. */
  unanswered(row: number, bytes: number, ns: number): void {
    const { sums, fine } = this.#board
    const slot = this.#slot(row * BUCKETS + bucketOf(bytes))
    const at = slot * SUM.LENGTH
    const counter = slot * HISTOGRAM_LENGTH + histogramIndex(Math.min(ns, HISTOGRAM_MAX_NS))
    fine[counter] = (fine[counter] as number) + 1
    sums[at + SUM.UNANSWERED] = (sums[at + SUM.UNANSWERED] as number) + 1
    sums[at + SUM.WAITED_NS] = (sums[at + SUM.WAITED_NS] as number) + ns
  }

  warmFailure(row: number): void {
    this.add(HEAD.WARM_ERRORS, 1)
    this.add(HEAD.FAILED + this.#opOf(row), 1)
  }

  /** Notes the operation in progress. `since`: by the engine's clock, ms; 0 if there is none. `dueAt`: its intended start. */
  begin(op: number, since: number, dueAt: number = since): void {
    this.set(HEAD.BUSY_DUE, dueAt)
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

  /** Returns the slot for `row * BUCKETS + bucket`. `| 0` keeps it a small integer for the runtime. */
  #slot(key: number): number {
    const slot = this.#board.slotOf[key] as number
    return slot > 0 ? (slot - 1) | 0 : this.#addSlot(key)
  }

  #addSlot(key: number): number {
    const { slotOf } = this.#board
    const slot = slotOf.filter((taken) => taken > 0).length
    if (slot === this.#slots) throw new RangeError(`Lanes can only count ${this.#slots} combinations of op and size`)
    slotOf[key] = slot + 1
    return slot
  }
}
