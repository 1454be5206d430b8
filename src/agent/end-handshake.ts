/**
 * Tells a client that waits for the end of a plan how far this agent has come. The agent goes through these steps:
 *
 * 1. It completes its results, and the engine begins to remove its lock files: `noteReleasing`. Without lock files, this step may be missing.
 * 2. The engine has stopped, and all is written: `noteWritten`.
 * 3. If lock files stay, it waits until a client has been told so: `untilClientHasHeard`.
 *
 * A client's question (`answerClient`) waits for step 1, and then for a short time for step 2.
 */

import { atMost } from '../shared/system/at-most.ts'
import type { Closing } from './control/client-protocol.ts'
import { RELEASING_MS } from './control/members-written.ts'

/** An agent whose lock files stay waits this long for a client to ask, ms. */
const ASKED_MS = 10_000

export class EndHandshake {
  readonly #releasingOrWritten = Promise.withResolvers<void>()
  readonly #written = Promise.withResolvers<Closing>()
  readonly #clientHasHeard = Promise.withResolvers<void>()

  noteReleasing(): void {
    this.#releasingOrWritten.resolve()
  }

  noteWritten(closing: Closing): void {
    this.#written.resolve(closing)
    this.#releasingOrWritten.resolve()
  }

  /** Resolves to `written`, or to `releasing` if the lock files take longer to remove. */
  async answerClient(): Promise<Closing> {
    await this.#releasingOrWritten.promise
    const closing = await atMost(RELEASING_MS, this.#written.promise)
    if (closing === 'late') return { type: 'releasing' }

    this.#clientHasHeard.resolve()
    return closing
  }

  /** Resolves when a client has got the answer `written`, or after `ASKED_MS`. */
  untilClientHasHeard(): Promise<unknown> {
    return atMost(ASKED_MS, this.#clientHasHeard.promise)
  }
}
