/** Memory for request bodies. It is reused, so there is only as much as operations need at the same time. */

import { CHUNK_BYTES, PAGE_BYTES } from '../../../work/limits.ts'

/** A pool of buffers for request bodies. They are reused, so there are only as many as operations need at the same time. */
export class BodyBuffers {
  readonly #free: Buffer[] = []

  /** Returns at least `bytes`, which must not exceed CHUNK_BYTES. */
  take(bytes: number): Buffer {
    const free = this.#free.pop()
    if (free !== undefined && free.length >= bytes) return free
    // The objects of a stage have similar sizes, so powers of two soon fit all of them.
    const length = Math.min(CHUNK_BYTES, Math.max(PAGE_BYTES, 2 ** Math.ceil(Math.log2(Math.max(1, bytes)))))
    return Buffer.allocUnsafeSlow(length)
  }

  giveBack(buffer: Buffer): void {
    this.#free.push(buffer)
  }
}
