/** What a lane of a workload does after an error: it retries after a pause, and slows down or stops the load if there are too many. */

import type { Random } from '../../../work/random.ts'
import type { ErrorLimitSpec, RetrySpec } from '../../../work/types.ts'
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

/** Pause after attempt number `attempt` (from 1), ms. Null if there are no more attempts. */
export function retryPause(spec: RetrySpec, attempt: number, random: Random): number | null {
  if (attempt > spec.max) return null
  const spread = 1 + spec.jitter * (2 * random.fraction() - 1)
  // Must be finite, because 0 * Infinity is NaN.
  const growth = Math.min(spec.factor ** (attempt - 1), Number.MAX_VALUE)
  return Math.min(spec.longestMs, spec.firstMs * growth * spread)
}
