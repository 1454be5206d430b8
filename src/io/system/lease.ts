/** Until when an agent may begin operations. Lanes read that time from shared memory, so it holds even if the main thread stands still. */

import { now, sleep } from './clock.ts'

/** Work without a lease looks for a new one this often, ms. */
export const LEASE_LOOK_MS = 20

/** A lease for any thread: shared memory with its end by the engine's clock, ms. Infinite for work that needs none. */
export type SharedLease = Float64Array

/** Tells whether the agent's lease, its permission to use the storage, has run out by now. */
export function hasLapsed(lease: SharedLease): boolean {
  return now() >= (lease[0] as number)
}

const neverWoken = new Int32Array(new SharedArrayBuffer(4))

/**
 * Blocks the thread as long as `isHeld` returns true, and calls `beat` at each look. `beat` must show progress, so that the wait doesn't
 * count as silence of the storage.
 */
export function blockWhile(isHeld: () => boolean, beat: () => void): void {
  while (isHeld()) {
    beat()
    Atomics.wait(neverWoken, 0, 0, LEASE_LOOK_MS)
  }
}

/** Keeps the time until which this agent may use the storage, in memory that all threads can read, and adds up the time without a lease. */
export class Lease {
  readonly end: SharedLease = new Float64Array(new SharedArrayBuffer(8)).fill(Number.POSITIVE_INFINITY)
  #renewedAt = 0
  #lapsedMs = 0

  /** Sets the end of the lease to `until`, which may have passed. */
  renew(until: number): void {
    this.#lapsedMs = this.lapsedMs
    this.#renewedAt = now()
    this.end[0] = until
  }

  get hasLapsed(): boolean {
    return hasLapsed(this.end)
  }

  /** All time without a lease so far. */
  get lapsedMs(): number {
    return this.#lapsedMs + Math.max(0, now() - Math.max(this.#renewedAt, this.end[0] as number))
  }

  /** Waits until the agent has a lease. Also resolves at the signal. */
  async untilValid(signal: AbortSignal): Promise<void> {
    while (this.hasLapsed && !signal.aborted) await sleep(LEASE_LOOK_MS)
  }
}
