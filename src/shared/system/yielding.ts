/** Splits long work into short parts, so that a peer keeps answering others while it writes results. */

import { setImmediate } from 'node:timers/promises'

/** Maximum duration of a part, ms. Peers that answer more slowly may be considered lost. */
const SLICE_MS = 10

/** Lets the event loop run after every 10 ms of long work, so that a peer keeps answering other peers. */
export class Yielder {
  #since = performance.now()

  get isDue(): boolean {
    return performance.now() - this.#since >= SLICE_MS
  }

  /** Lets waiting events run if the work has gone on for 10 ms. Await it between pieces of work that take a few milliseconds each. */
  async yieldIfDue(): Promise<void> {
    if (!this.isDue) return
    await setImmediate()
    this.#since = performance.now()
  }
}
