/** Tells a large message that arrives slowly from one that is stuck. */

import { limits } from '../limits.ts'

/** Watches the unfinished frames of one peer, over all its streams. */
export class SlowFrames {
  /** The stream of the unfinished frame, and the bytes that have come of it. */
  #stream: object | undefined
  #held = 0
  /** When that frame began, or its progress was last reported. */
  #toldAt = 0
  #isSlow = false
  /** The frames that have broken off since a slow one was complete: how many, the most bytes of one, and when the last did. */
  #broken = { count: 0, bytes: 0, at: 0 }

  /**
   * Notes that bytes have come on `stream` at the time `at`, which leave `held` bytes of a frame unfinished. Returns true if that is progress
   * to report, at most twice a second. After a few frames have broken off, the next must get further than they did: new connections that
   * carry the same beginning again and again are no progress.
   */
  grows(stream: object, held: number, at: number): boolean {
    const isNewStream = stream !== this.#stream
    if (isNewStream && this.#held > 0) this.#noteBroken(at)
    else if (held < this.#held && this.#isSlow) this.#broken = { count: 0, bytes: 0, at }
    if (isNewStream || this.#held === 0 || held < this.#held) {
      this.#toldAt = at
      this.#isSlow = false
    }
    this.#stream = stream
    this.#held = held
    if (at - this.#toldAt < limits.slowFrameMs) return false

    this.#toldAt = at
    this.#isSlow = true
    return this.#broken.count < limits.brokenFramesMax || held > this.#broken.bytes || this.#isForgotten(at)
  }

  #noteBroken(at: number): void {
    const { count, bytes } = this.#isForgotten(at) ? { count: 0, bytes: 0 } : this.#broken
    this.#broken = { count: count + 1, bytes: Math.max(bytes, this.#held), at }
  }

  #isForgotten(at: number): boolean {
    return at - this.#broken.at > limits.dropoutsForgottenMs
  }
}
