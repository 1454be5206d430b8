/** Limits repetitions like AWS's clients, so that overloaded storage doesn't get a multiple of the load. Pure. */

const TOKENS_MAX = 500
const COST = 5
const TIMEOUT_COST = 10
const REFUND = 1

export class RepeatBudget {
  #tokens = TOKENS_MAX

  /** Returns what the repetition costs; 0 if nothing may be repeated now. */
  take(isTimeout: boolean): number {
    const cost = isTimeout ? TIMEOUT_COST : COST
    if (this.#tokens < cost) return 0
    this.#tokens -= cost
    return cost
  }

  /** Call it after each success. `cost`: of the repetition that succeeded; 0 for a first attempt. */
  give(cost: number): void {
    this.#tokens = Math.min(TOKENS_MAX, this.#tokens + (cost === 0 ? REFUND : cost))
  }
}
