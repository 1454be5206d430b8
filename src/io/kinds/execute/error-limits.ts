/** Counts the errors of all lanes of a stage on this agent, and stops or slows down the workload if there are too many. */

import type { ErrorLimitSpec } from '../../../work/types.ts'
import { CONTROL } from '../../lanes/counters/board.ts'

/** Counts the errors of all lanes in shared memory, and says when a lane must pause or the stage must stop. */
export class ErrorLimits {
  readonly #spec: ErrorLimitSpec
  readonly #control: Int32Array
  readonly #startAt: number

  /** `startAt`: start of the stage, by the same clock as `at` in `count`, ms. */
  constructor(spec: ErrorLimitSpec, control: Int32Array, startAt: number) {
    this.#spec = spec
    this.#control = control
    this.#startAt = startAt
  }

  /** Counts an error at `at`. Returns how long the lane must pause, ms, or 'stop' if the stage must end. */
  count(at: number): number | 'stop' {
    const { total, perSecond, windowMs, backoffMs } = this.#spec
    if (total !== null && Atomics.add(this.#control, CONTROL.ERRORS, 1) + 1 >= total) return 'stop'
    if (perSecond === null) return 0
    const window = Math.floor((at - this.#startAt) / windowMs)
    const before = Atomics.exchange(this.#control, CONTROL.ERROR_WINDOW, window)
    if (before !== window) Atomics.store(this.#control, CONTROL.WINDOW_ERRORS, 0)
    const errors = Atomics.add(this.#control, CONTROL.WINDOW_ERRORS, 1) + 1
    return errors >= (perSecond * windowMs) / 1000 ? backoffMs : 0
  }
}
