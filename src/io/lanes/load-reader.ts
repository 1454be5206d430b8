/** Reads what a lane of the C module has done with its load: its counters, and the few operations that JavaScript must look at. */

import { BUCKETS } from '../shared/sizes.ts'
import type { Operation } from '../stores/operation.ts'
import type { RowQueue } from '../system/queue.ts'
import { MARK_TIME, ROW, ROW_WORD } from '../system/rows.ts'
import { type Counted, HEAD } from './board.ts'
import type { LaneContext, LoadEnd } from './lane.ts'
import type { LoadMemory } from './load-memory.ts'
import { Picker } from './picker.ts'

/** What the lanes of a job share. */
export interface RunningLoad {
  readonly memory: LoadMemory
  /** What is new in a tally of a lane: see `collect` in native/tally.h. Null after its last tally. */
  collect(lane: number, position: number): Float64Array | null
}

export class LoadReader {
  readonly #lane: LaneContext
  readonly #queue: RowQueue
  readonly #load: RunningLoad
  #picker: Picker | null = null
  #kept = 0

  constructor(lane: LaneContext, queue: RowQueue, load: RunningLoad) {
    this.#lane = lane
    this.#queue = queue
    this.#load = load
  }

  /** Adds what the lane has counted since the last call to its board. */
  collect(): void {
    for (let position = 0; ; position++) {
      const news = this.#load.collect(this.#lane.seat.index, position)
      if (news === null) break
      if (news.length > 0) this.#add(news)
    }
    const kept = this.#queue.time(MARK_TIME.KEPT)
    this.#lane.recorder.add(HEAD.EXISTED, kept - this.#kept)
    this.#kept = kept
  }

  #add(news: Float64Array): void {
    const { recorder, endpoints } = this.#lane
    const { memory } = this.#load
    const [key = 0, count = 0, bytes = 0, ns = 0] = news
    const counted: Counted = { count, bytes, ns, counters: news.subarray(4) }
    // The warm-up comes after the size buckets.
    const [place, bucket] = [Math.floor(key / (BUCKETS + 1)), key % (BUCKETS + 1)]
    const places = memory.endpoints.length + 1
    const entry = memory.entries[Math.floor(place / places)]
    if (entry === undefined) throw new RangeError(`A lane has counted for the unknown key ${key}`)
    recorder.addCounted(entry.row, bucket === BUCKETS ? null : bucket, counted)
    if (entry.step === 'delete') recorder.add(HEAD.DELETED, count)
    if (entry.step === 'put' && entry.spec === null) recorder.add(HEAD.CREATED, count)
    if (bucket === BUCKETS) return
    if (entry.verifies) recorder.verified(count, bytes)
    endpoints?.addCounted(place % places, counted)
  }

  /** Fills in the operation of the row that begins at `at`. */
  recall(op: Operation, at: number): void {
    const { times, words } = this.#queue
    const part = this.#load.memory.parts[words[2 * at + ROW_WORD.PART] as number]
    if (part === undefined) throw new RangeError('A lane has reported an unknown part of its load')
    const read = (field: number): number => times[at + field] as number
    this.#picker ??= new Picker(this.#lane)
    this.#picker.recall(op, {
      entry: words[2 * at + ROW_WORD.ENTRY] as number,
      part,
      number: read(ROW.NUMBER),
      offset: read(ROW.OFFSET),
      pick: read(ROW.PICK),
    })
    if (op.step === 'put') op.size = read(ROW.SIZE) || read(ROW.LENGTH)
    op.startAt = read(ROW.START)
    op.begunAt = read(ROW.BEGUN)
  }

  /** Call it once the load has ended. */
  end(): LoadEnd {
    const queue = this.#queue
    const { index } = this.#lane.seat
    const { memory } = this.#load
    const ranOut = memory.progressOf(index, 'ran_out')
    return {
      lagMs: queue.time(MARK_TIME.LAG),
      planned: queue.time(MARK_TIME.PLANNED),
      nextStart: queue.time(MARK_TIME.NEXT_START),
      made: memory.progressOf(index, 'made'),
      ranOut: memory.entries.filter((_, at) => ranOut[at] === 1),
    }
  }
}
