/** Keeps the links that the barrier core will need, so that neither an election nor a proposal has to wait for handshakes. */

import { barrierLimits, type Output, type PeerId } from '../../barrier/mod.ts'
import type { KeptLinks } from './kept-links.ts'

/**
 * Watches the core's outputs, and keeps links open to the leader, its successors, and the members that this peer passes proposals on to.
 */
export class CoreLinks {
  readonly #kept: KeptLinks
  readonly #successors: () => readonly PeerId[]
  #isInPlan = false
  /** The successors at the last look. */
  #seen = ''

  constructor(kept: KeptLinks, successors: () => readonly PeerId[]) {
    this.#kept = kept
    this.#successors = successors
  }

  hear(output: Output): void {
    if (output.type === 'send' && output.message.type === 'relay') {
      const others = this.#kept.of('relays').filter((peer) => peer !== output.to)
      this.#kept.keep('relays', [...others, output.to].slice(-barrierLimits.spreadCopies))
    }
    if (output.type === 'leader_elected') this.#kept.keep('leader', [output.ballot.peer])
    if (output.type === 'plan_proposed' || output.type === 'plan_started') {
      this.#isInPlan = true
      this.keepSuccessors()
    }
    if (output.type === 'plan_finished' || output.type === 'plan_withdrawn') {
      this.#isInPlan = false
      this.#kept.keep('relays', [])
      this.#kept.keep('witnesses', [])
    }
  }

  /**
   * Keeps links to the leader's successors. Outside a plan it waits until they are the same twice in a row: while peers still join, they
   * change again and again, and each change would cost every peer a handshake.
   */
  look(): void {
    const successors = this.#successors()
    if (this.#isInPlan || successors.join() === this.#seen) this.#kept.keep('successors', successors)
    this.#seen = successors.join()
  }

  keepSuccessors(): void {
    this.#kept.keep('successors', this.#successors())
  }
}
