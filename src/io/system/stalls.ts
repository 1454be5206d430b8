/** Detects that this process was stalled: it was suspended, or got no CPU time. Its lanes were stalled too. Pure. */

/** On a busy host, timers are late by less than this, ms. */
const STALL_MIN_MS = 1500

/** Adds up the time in which this process stood still, from long gaps between the calls of `tick`. */
export class StallMeter {
  #last: number
  #total = 0

  constructor(startedAt: number) {
    this.#last = startedAt
  }

  /** Notes that the process runs at the time `at`, ms. Must be called often. */
  tick(at: number): void {
    const gap = at - this.#last
    if (gap > STALL_MIN_MS) this.#total += gap
    this.#last = at
  }

  get totalMs(): number {
    return this.#total
  }
}
