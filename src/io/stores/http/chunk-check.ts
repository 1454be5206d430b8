/** Collects a body, which arrives in any pieces, into chunks for `verify`. */

import type { Verify } from '../types.ts'

/** Collects a response body, which arrives in any pieces, into chunks of the buffer's size, and passes each chunk to `verify`. */
export class ChunkCheck {
  readonly buffer: Buffer
  readonly #verify: Verify
  #offset: number
  #filled = 0

  constructor(buffer: Buffer, offset: number, verify: Verify) {
    this.buffer = buffer
    this.#offset = offset
    this.#verify = verify
  }

  add(data: Buffer): void {
    for (let at = 0; at < data.length;) {
      const copied = data.copy(this.buffer, this.#filled, at)
      at += copied
      this.#filled += copied
      if (this.#filled === this.buffer.length) this.end()
    }
  }

  end(): void {
    if (this.#filled === 0) return
    this.#verify(this.#offset, this.buffer.subarray(0, this.#filled))
    this.#offset += this.#filled
    this.#filled = 0
  }
}
