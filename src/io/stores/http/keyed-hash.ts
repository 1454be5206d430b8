/** HMAC-SHA256 with one key. Two one-shot hashes take a tenth of the time of an `Hmac` object. */

import { hash } from 'node:crypto'

const BLOCK_BYTES = 64
const DIGEST_BYTES = 32

/** Computes HMAC-SHA256 of many texts with one key, faster than an `Hmac` object does. */
export class KeyedHash {
  #inner = Buffer.alloc(BLOCK_BYTES)
  /** The start of `#inner` that the last text has filled. The next one usually has the same length. */
  #filled = this.#inner
  readonly #outer = Buffer.alloc(BLOCK_BYTES + DIGEST_BYTES)

  constructor(secret: Buffer) {
    const key = secret.length > BLOCK_BYTES ? hash('sha256', secret, 'buffer') : secret
    for (let i = 0; i < BLOCK_BYTES; i++) {
      this.#inner[i] = 0x36 ^ (key[i] ?? 0)
      this.#outer[i] = 0x5c ^ (key[i] ?? 0)
    }
  }

  of(text: string, encoding: 'hex' | 'base64'): string {
    // In UTF-8, a character has up to three bytes.
    const most = BLOCK_BYTES + 3 * text.length
    if (most > this.#inner.length) this.#filled = this.#inner = Buffer.concat([this.#inner], most)
    const length = BLOCK_BYTES + this.#inner.write(text, BLOCK_BYTES)
    if (length !== this.#filled.length) this.#filled = this.#inner.subarray(0, length)
    // A digest as text is faster than a new buffer, and this loop is faster than a call into the runtime.
    const digest = hash('sha256', this.#filled, 'latin1')
    for (let i = 0; i < DIGEST_BYTES; i++) this.#outer[BLOCK_BYTES + i] = digest.charCodeAt(i)
    return hash('sha256', this.#outer, encoding)
  }
}
