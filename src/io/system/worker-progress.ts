/** How a worker tells that its request still moves, like native/progress.c. */

import { PROGRESS_BYTES } from '../../work/progress.ts'
import type { RequestQueue } from './queue.ts'
import { MARK_TIME } from './queue-layout.ts'

/** Writes the progress of a worker's current request into its queue's memory, so that a slow request can be told from one that hangs. */
export class WorkerProgress {
  readonly #queue: RequestQueue
  readonly #clock: () => number
  /** The request's longest time without progress so far. */
  #silenceMs = 0

  constructor(queue: RequestQueue, clock: () => number) {
    this.#queue = queue
    this.#clock = clock
  }

  begin(at: number): void {
    this.#silenceMs = 0
    this.#queue.times[MARK_TIME.UNFINISHED] = 0
    this.#queue.times[MARK_TIME.BUSY] = at
  }

  /** Notes that the storage has done a part of the request. */
  note(): void {
    const queue = this.#queue
    const at = this.#clock()
    const since = Math.max(queue.time(MARK_TIME.BUSY), queue.time(MARK_TIME.MOVED))

    this.#silenceMs = Math.max(this.#silenceMs, at - since)
    queue.times[MARK_TIME.MOVED] = at
  }

  /** Notes that the request has transferred `total` bytes so far. */
  noteBytes(total: number): void {
    if (total < this.#queue.time(MARK_TIME.UNFINISHED) + PROGRESS_BYTES) return

    this.#queue.times[MARK_TIME.UNFINISHED] = total
    this.note()
  }

  /**
   * Makes a system call, and returns its result. `isLong`: the call works on so much data that it may take minutes. Then its time doesn't
   * count as silence.
   */
  call<T>(isLong: boolean, perform: () => T): T {
    if (!isLong) return perform()

    const { times } = this.#queue
    this.note()
    times[MARK_TIME.LONG_CALL] = 1
    try {
      return perform()
    } finally {
      times[MARK_TIME.MOVED] = this.#clock()
      times[MARK_TIME.LONG_CALL] = 0
    }
  }

  /** Returns the request's time without its longest silence, and without `apartMs`, which it spent on contents. */
  end(apartMs = 0): number {
    const queue = this.#queue
    this.note()
    const ms = queue.time(MARK_TIME.MOVED) - queue.time(MARK_TIME.BUSY) - apartMs

    queue.times[MARK_TIME.BUSY] = 0
    return Math.max(0, ms - this.#silenceMs)
  }
}
