/** Shows on a lane's board how far its unfinished operation is. */

import type { CallProgress } from '../stores/types.ts'
import type { RequestQueue } from '../system/queue.ts'
import { MARK_TIME } from '../system/queue-layout.ts'
import { FILE_CALL, HEAD } from './counters/board.ts'
import type { LaneContext } from './lane.ts'

/**
 * Copies the progress of a lane's unfinished operation on files from its queue to its board: the bytes so far, and when it last advanced.
 */
export function showFileProgress(lane: LaneContext, queue: RequestQueue): void {
  const { recorder, timing } = lane
  const busy = queue.time(MARK_TIME.BUSY)
  if (busy === 0) {
    clearProgress(lane)
    return
  }

  const moved = queue.time(MARK_TIME.MOVED)
  recorder.set(HEAD.FILE_CALL, queue.time(MARK_TIME.LONG_CALL) === 0 ? FILE_CALL.USUAL : FILE_CALL.LONG)
  recorder.set(HEAD.MOVED_AT, Math.max(busy, moved) + timing.toEngineClock)
  recorder.set(HEAD.UNFINISHED, moved > busy ? queue.time(MARK_TIME.UNFINISHED) : 0)
}

/** Clears the progress of the unfinished operation on the lane's board. */
export function clearProgress({ recorder }: LaneContext): void {
  recorder.set(HEAD.FILE_CALL, FILE_CALL.NONE)
  recorder.set(HEAD.MOVED_AT, 0)
  recorder.set(HEAD.UNFINISHED, 0)
}

/** Shows on a lane's board how far its operation on object storage is, one attempt at a time. Times are by the thread's clock, ms. */
export class HttpProgress implements CallProgress {
  readonly #lane: LaneContext
  #begunAt = 0
  #movedAt = 0
  #silenceMs = 0

  constructor(lane: LaneContext) {
    this.#lane = lane
  }

  begin(at: number): void {
    this.#begunAt = at
    this.#movedAt = at
    this.#silenceMs = 0
  }

  addBytes(bytes: number): void {
    this.#lane.recorder.add(HEAD.UNFINISHED, bytes)
  }

  note(): void {
    const at = performance.now()
    this.#silenceMs = Math.max(this.#silenceMs, at - this.#movedAt)
    this.#movedAt = at
    this.#lane.recorder.set(HEAD.MOVED_AT, at + this.#lane.timing.toEngineClock)
  }

  /** Returns the time of the attempt without its longest silence. */
  end(at: number): number {
    clearProgress(this.#lane)
    return Math.max(0, at - this.#begunAt - Math.max(this.#silenceMs, at - this.#movedAt))
  }
}
