/**
 * Lets connections send their large bodies one after another, a burst each.
 *
 * TLS encrypts into a buffer of the connection, and reports a write only after the other connections have made theirs. So connections
 * that send side by side push each other's buffers out of the CPU's cache, which costs a quarter more CPU time.
 */

/** Lets connections send their large bodies one after another, a burst each, which saves CPU time with TLS. */
export class SendOrder {
  /** The bursts of this round that haven't started. The next one is last. */
  #round: (() => void)[] = []
  #nextRound: (() => void)[] = []
  /** How many bursts the next turn of the event loop starts. */
  #atOnce = 1
  #isScheduled = false

  /** Calls `start` in the next round. The event loop turns between two rounds, so that answers are read. */
  add(start: () => void): void {
    this.#nextRound.push(start)
    this.#schedule()
  }

  /** Starts the next burst of this round. Call it when a burst has ended. The other bursts also start if it never ends. */
  startNext(): void {
    this.#round.pop()?.()
  }

  #schedule(): void {
    if (this.#isScheduled) return

    this.#isScheduled = true
    setImmediate(() => this.#onTurn())
  }

  #onTurn(): void {
    this.#isScheduled = false
    if (this.#round.length === 0) {
      this.#round = this.#nextRound.reverse()
      this.#nextRound = []
      this.#atOnce = 1
    }

    for (let started = 0; started < this.#atOnce; started++) this.startNext()
    // A round only outlasts this turn if sockets are full or closed. A thousand of those then delay the others by ten turns.
    this.#atOnce *= 2
    if (this.#round.length > 0 || this.#nextRound.length > 0) this.#schedule()
  }
}
