/** Limits what one peer can cost: budgets that refill, and a count of refused messages. */

import { steadyNow } from '../../shared/system/clock.ts'
import { limits } from '../limits.ts'

/** Limits a rate with a token bucket that refills by `perSecond`, up to `burst`. */
export class Budget {
  readonly #perSecond: number
  readonly #burst: number
  #left: number
  #filledAt = steadyNow()

  constructor(perSecond: number, burst: number) {
    this.#perSecond = perSecond
    this.#burst = burst
    this.#left = burst
  }

  /** Takes `amount` tokens. Returns false, and takes nothing, if too few are left. A negative amount is given back. */
  take(amount = 1): boolean {
    const at = steadyNow()
    this.#left = Math.min(this.#burst, this.#left + ((at - this.#filledAt) / 1000) * this.#perSecond)
    this.#filledAt = at
    if (this.#left < amount) return false
    this.#left -= amount
    return true
  }
}

/** Keeps the rate limits of one peer, and bans that peer for a while after too many refused messages. */
export class Guard {
  /** Everything that the peer sends, including what it passes on for others. */
  readonly messages = new Budget(limits.messagesPerSecond, limits.messageBurst)
  readonly bytes = new Budget(limits.bytesPerSecond, limits.bytesBurst)
  readonly posts = new Budget(limits.postFramesPerSecond, limits.postFrameBurst)
  /** Its own gossip. */
  readonly gossip = new Budget(limits.gossipPerSecond, limits.gossipBurst)
  readonly #refusals = new Budget(limits.refusalsForgivenPerSecond, limits.refusalsMax)
  #bannedUntil = 0

  /** Counts a refused message of `bytes`. Returns true if that was one too many. */
  refuse(bytes = 0): boolean {
    if (this.#refusals.take(1 + bytes / limits.refusedBytesPerRefusal)) return false
    this.#bannedUntil = steadyNow() + limits.banMs
    return true
  }

  get banned(): boolean {
    return steadyNow() < this.#bannedUntil
  }
}
