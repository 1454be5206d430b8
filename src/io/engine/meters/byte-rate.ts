/** The rate of bytes in progress reports, with those of unfinished operations. Pure. */

interface Reading {
  readonly seconds: number
  readonly bytes: number
}

/** Computes the current bytes per second for progress reports, from successive readings of a byte total. */
export class ByteRate {
  /** The last two readings that had new bytes, or nothing to wait for. */
  #before: Reading = { seconds: 0, bytes: 0 }
  #last: Reading = this.#before

  /**
   * Bytes per second. `isMoving`: more bytes are on their way. Slow operations tell them in steps, so the last step is spread over the
   * time since the one before: 1 MiB after 2 s gives 0.5 MiB/s, and 2 s later without another step 0.25 MiB/s.
   */
  read(seconds: number, bytes: number, isMoving: boolean): number {
    const added = bytes - this.#last.bytes
    if (added > 0 || !isMoving) {
      this.#before = this.#last
      this.#last = { seconds, bytes }
    } else if (added < 0) {
      // An operation that has failed takes its bytes with it.
      this.#before = { ...this.#before, bytes: this.#before.bytes + added }
      this.#last = { ...this.#last, bytes }
    }

    return Math.max(0, bytes - this.#before.bytes) / (seconds - this.#before.seconds)
  }
}
