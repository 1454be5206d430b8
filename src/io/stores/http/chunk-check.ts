/** Verifies a body, which arrives in any pieces, chunk by chunk. */

import { PAGE_BYTES } from '../../../work/limits.ts'
import type { Expected } from '../../contents/content.ts'
import type { Verify } from '../types.ts'

/** The start of a chunk that tells which contents to expect. */
const START_BYTES = 2 * PAGE_BYTES
/** Smaller chunks are cheaper to copy than to compare in two steps, bytes. */
const IN_PLACE_BYTES_MIN = 64 * 1024

/**
 * Verifies a response body in chunks of the buffer's size. After the start of a chunk, it compares pieces where they are, as long as they
 * are as expected. Otherwise it collects the chunk for `verify`. So the outcome doesn't depend on how the network divides the body.
 */
export class ChunkCheck {
  readonly buffer: Buffer
  readonly #verify: Verify
  /** Of the current chunk: where it begins, and how many bytes have arrived. */
  #offset: number
  #filled = 0
  /** All of them have matched this. Null: they are in the buffer. */
  #expected: Expected | null = null

  constructor(buffer: Buffer, offset: number, verify: Verify) {
    this.buffer = buffer
    this.#offset = offset
    this.#verify = verify
  }

  add(data: Buffer): void {
    const { buffer } = this
    for (let at = 0; at < data.length;) {
      const isInStart = this.#filled < START_BYTES && buffer.length >= IN_PLACE_BYTES_MIN
      const piece = data.subarray(at, at + (isInStart ? START_BYTES : buffer.length) - this.#filled)
      this.#take(piece)
      at += piece.length

      if (this.#filled === buffer.length) this.end()
      else if (isInStart && this.#filled === START_BYTES)
        this.#expected = this.#verify.expect?.(this.#offset, buffer.subarray(0, START_BYTES)) ?? null
    }
  }

  #take(piece: Buffer): void {
    if (this.#expected?.matches(this.#offset + this.#filled, piece) === false) {
      // These are the bytes that have arrived so far.
      this.#expected.write(this.#offset, this.buffer.subarray(0, this.#filled))
      this.#expected = null
    }
    if (this.#expected === null) this.buffer.set(piece, this.#filled)
    this.#filled += piece.length
  }

  end(): void {
    if (this.#filled === 0) return
    if (this.#expected === null) this.#verify(this.#offset, this.buffer.subarray(0, this.#filled))
    this.#expected = null
    this.#offset += this.#filled
    this.#filled = 0
  }
}
