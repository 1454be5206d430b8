/** Seeded random numbers and hashes: the same on every agent and runtime. Pure. */

const TWO_POW_32 = 4294967296

/** Scrambles 32 bits with the finalizer of MurmurHash3: every input bit changes about half of the output bits. The result is unsigned. */
export function mix32(value: number): number {
  let h = value | 0
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}

/** Hashes numbers; their order matters. Unsigned 32 bits. Both halves of values above 2^32 are used. */
export function hashNumbers(...values: readonly number[]): number {
  let h = 0x9e3779b9
  for (const value of values) {
    h = mix32(h ^ (value | 0))
    const high = Math.floor(value / TWO_POW_32)
    if (high !== 0) h = mix32(h ^ high)
    h = (Math.imul(h, 5) + 0xe6546b64) | 0
  }
  return h >>> 0
}

/** FNV-1a of UTF-16 units with a final mix. Unsigned 32 bits. */
export function hashText(text: string, seed = 0): number {
  let h = 0x811c9dc5 ^ seed
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193)
  return mix32(h)
}

/** Returns `hashText` of a text as 8 hexadecimal digits. */
export function hashHex(text: string): string {
  return hashText(text).toString(16).padStart(8, '0')
}

/** A seeded generator of random numbers (xoshiro128**): fast, and good enough to choose objects and fill buffers. */
export class Random {
  #a: number
  #b: number
  #c: number
  #d: number

  constructor(seed: number) {
    // A state of four zeros would only produce zeros.
    this.#a = mix32(seed ^ 0x243f6a88) | 0
    this.#b = mix32(seed ^ 0x85a308d3) | 0
    this.#c = mix32(seed ^ 0x13198a2e) | 0
    this.#d = mix32(seed ^ 0x03707344) | 1
  }

  /** Unsigned 32 bits. */
  next(): number {
    const product = Math.imul(this.#b, 5)
    const result = Math.imul((product << 7) | (product >>> 25), 9) >>> 0
    const shifted = this.#b << 9
    this.#c ^= this.#a
    this.#d ^= this.#b
    this.#b ^= this.#c
    this.#a ^= this.#d
    this.#c ^= shifted
    this.#d = (this.#d << 11) | (this.#d >>> 21)
    return result
  }

  /** Writes what `next` would return to the bytes `from` until `to`, little-endian. With the state in variables, it is three times as fast. */
  fill(view: DataView, from: number, to: number): void {
    let a = this.#a | 0
    let b = this.#b | 0
    let c = this.#c | 0
    let d = this.#d | 0
    for (let at = from; at < to; at += 4) {
      const product = Math.imul(b, 5)
      view.setInt32(at, Math.imul((product << 7) | (product >>> 25), 9), true)
      const shifted = b << 9
      c ^= a
      d ^= b
      b ^= c
      a ^= d
      c ^= shifted
      d = (d << 11) | (d >>> 21)
    }
    this.#a = a
    this.#b = b
    this.#c = c
    this.#d = d
  }

  /** 0 <= x < 1. */
  fraction(): number {
    return this.next() / TWO_POW_32
  }

  /** Returns 0 <= x < 1 with 53 random bits, instead of the 32 of `fraction`. */
  fineFraction(): number {
    return (this.next() * 2097152 + (this.next() >>> 11)) / 9007199254740992
  }

  /** 0 <= i < n, for n up to 2^53. The bias is at most n / 2^32 for n up to 2^32. */
  below(n: number): number {
    if (n <= TWO_POW_32) return Math.floor((this.next() / TWO_POW_32) * n)
    return Math.floor(this.fineFraction() * n)
  }
}
