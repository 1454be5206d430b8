/** Reads what a lane of the C module has done with its load: its counters, and the few operations that JavaScript must look at. */

import type { Operation } from '../../stores/operation.ts'
import type { RowQueue } from '../../system/queue.ts'
import { MARK_TIME, ROW, ROW_WORD } from '../../system/rows.ts'
import { HEAD } from '../counters/board.ts'
import type { LaneContext, LoadEnd } from '../lane.ts'
import { Picker } from './picker.ts'
import type { RunningLoad } from './running-load.ts'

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
    this.#load.collectSums(this.#lane)
    const kept = this.#queue.time(MARK_TIME.KEPT)
    this.#lane.recorder.add(HEAD.EXISTED, kept - this.#kept)
    this.#kept = kept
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
