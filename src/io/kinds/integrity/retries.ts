/**
 * Chooses which retired object is written next. Fresh objects soon avoid a shard that only refuses writes, so only the retired ones
 * show how long that lasts, and whether it happens again. Pure.
 */

/** Time from one try of an object to the next, ms. */
const AGAIN_MS = 100
/** Time between two probes, ms. */
const PROBE_MS = 250
/** More objects would delay the turn of each. */
const PROBED_MAX = 16

/** Queues the objects whose write has failed, and says which one to retry next. Objects that failed for a while are probed again later. */
export class Retries<T> {
  /** Oldest first. The first one is tried until it succeeds. */
  readonly #failing: T[] = []
  /** This many of them were waiting when a retry failed, so more than a single error has hit them. */
  #suspects = 0
  /** Former suspects. They take turns while no object is failing. */
  readonly #probed: T[] = []
  #triedAt = Number.NEGATIVE_INFINITY
  #isTaken = false

  /** Queues an object whose write has failed. `beganAt`: the start of that write. */
  add(object: T, beganAt: number): void {
    if (this.#failing.push(object) === 1) this.#triedAt = beganAt
  }

  /** Returns the object to write again, or undefined if none is due. Call `giveBack` after that write. */
  take(now: number): T | undefined {
    if (this.#isTaken || now - this.#triedAt < (this.#failing.length > 0 ? AGAIN_MS : PROBE_MS)) return undefined
    if (this.#failing.length === 0) {
      const probed = this.#probed.shift()
      if (probed === undefined) return undefined
      this.#failing.push(probed)
      this.#suspects = 1
    }
    this.#isTaken = true
    this.#triedAt = now
    return this.#failing[0]
  }

  /** Reports how the write of the object from `take` has ended. */
  giveBack(outcome: 'done' | 'failed'): void {
    this.#isTaken = false
    if (outcome === 'failed') {
      this.#suspects = this.#failing.length
      return
    }
    const object = this.#failing.shift()
    if (this.#failing.length > 0) this.#triedAt = Number.NEGATIVE_INFINITY
    if (object === undefined || this.#suspects === 0) return
    this.#suspects--
    this.#probed.push(object)
    // The first half stays, so that the objects of one outage don't replace all of an earlier one.
    if (this.#probed.length > PROBED_MAX) this.#probed.splice(PROBED_MAX / 2, 1)
  }
}
