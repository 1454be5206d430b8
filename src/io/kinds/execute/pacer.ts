/** Computes when the operations of a lane should start at a fixed rate. Slow answers don't delay these times, so they show. */

import type { Random } from '../../shared/random.ts'
import type { RateSpec } from '../../shared/types.ts'

export class Pacer {
  /** Average time between two operations of this lane, ms. */
  readonly #intervalMs: number
  readonly #arrivals: RateSpec['arrivals']
  readonly #random: Random
  /** When the next operation should start, by the lane's clock, ms. */
  nextStart: number

  /** Each of `lanes` gets the same share of the rate. `phase` (0..1) spreads them over the first interval. */
  constructor(
    rate: RateSpec & { opsPerSecond: number },
    lanes: number,
    phase: number,
    startAt: number,
    random: Random,
  ) {
    this.#intervalMs = (1000 * lanes) / rate.opsPerSecond
    this.#arrivals = rate.arrivals
    this.#random = random
    this.nextStart = startAt + (rate.arrivals === 'fixed' ? this.#intervalMs * phase : this.#gap())
  }

  /** How many operations should start from now on, until `end`, on average. */
  countUntil(end: number): number {
    return Math.max(0, (end - this.nextStart) / this.#intervalMs)
  }

  /** Takes the next start. */
  next(): number {
    const at = this.nextStart
    this.nextStart += this.#arrivals === 'fixed' ? this.#intervalMs : this.#gap()
    return at
  }

  #gap(): number {
    const u = this.#random.fraction()
    if (this.#arrivals === 'uniform') return 2 * u * this.#intervalMs
    return -Math.log(1 - u) * this.#intervalMs
  }
}
