/** Counts how long the operations of one lane have waited for it, at a fixed rate. As `note_wait` in native/lane.c. */

import { HEAD } from './board.ts'
import type { Recorder } from './recorder.ts'

/** `startAt`: when the operation was due. All are ms. */
interface Times {
  readonly startAt: number
  readonly begunAt: number
  readonly endedAt: number
}

/** Counts on a lane's board how late its operations began at a fixed rate, and how long they queued because the lane was busy. */
export class LaneWaits {
  /** In a replay, an operation has kept the lane until then, while it waited for its object. More lanes only help those behind it. */
  blockedUntil = 0
  readonly #recorder: Recorder
  /**
   * When the lane would be free if it always woke up on time. A late timer or a busy CPU delays operations too, but more lanes wouldn't
   * help against that.
   */
  #freeAt = 0

  constructor(recorder: Recorder) {
    this.#recorder = recorder
  }

  /** Counts the wait of one operation; call it once for each. `wasHeld`: it has also waited because its entry has a `concurrency`. */
  note({ startAt, begunAt, endedAt }: Times, measuredFrom: number, wasHeld = false): void {
    const readyAt = wasHeld ? begunAt : Math.max(startAt, this.#freeAt)
    this.#freeAt = Math.max(readyAt, this.blockedUntil) + endedAt - begunAt
    this.#recorder.raise(HEAD.LAG_MS, begunAt - startAt)
    if (startAt < measuredFrom) return

    this.#recorder.add(HEAD.PLANNED, 1)
    if (readyAt <= startAt) return
    this.#recorder.add(HEAD.QUEUED, 1)
    this.#recorder.add(HEAD.QUEUED_MS, readyAt - startAt)
  }
}
