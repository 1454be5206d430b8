/**
 * Learns how long the operations of one kind usually take. Latencies don't serve: at a fixed rate, a pause raises most of them. Pure.
 */

import { TOLERANCE_MS } from './spans.ts'

/** A pause is longer than this many usual operations. */
export const USUAL_TIMES = 5
/** "Usual" is the time that this share of the operations needs at most. */
export const USUAL_SHARE = 0.9
/** Times are counted in classes that grow by a quarter of a power of two, from 1 ms. */
const CLASSES_PER_DOUBLING = 4
/** Fewer operations don't say what is unusual. */
const KNOWN_MIN = 10
/** After this many unusually slow operations in a row, the storage has become slower, and nothing hangs. */
const SLOW_IN_ROW = 3

/** Learns how long the operations of one kind usually take, so that a pause or a hang can be told from slow storage. */
export class UsualTime {
  /** Operations by the class of their time. */
  readonly #counts: number[] = []
  #total = 0
  /** Since when there has always been an unusually old operation; null if there is none. */
  #unusualSince: number | null = null
  #isLearning = true

  /** The time that 90 % of the operations need at most, rounded up by as much as a fifth. */
  get ms(): number {
    let index = 0
    for (let seen = 0; index < this.#counts.length; index++) {
      seen += this.#counts[index] ?? 0
      if (seen >= this.#total * USUAL_SHARE) break
    }
    return 2 ** (index / CLASSES_PER_DOUBLING)
  }

  /** Whether an operation that has waited this long stands out. */
  isUnusual(ms: number): boolean {
    return ms > TOLERANCE_MS && this.#total >= KNOWN_MIN && ms > USUAL_TIMES * this.ms
  }

  /**
   * Takes the age of the oldest waiting operation at each reading, because nothing may be learned while operations hang. If 100 lanes
   * wait for a dead gateway while the other one answers 25 times a second, each operation seems to take 4 s. Five times that would
   * hide a hang of 19 s.
   */
  noteOldest(ageMs: number, clock: number): void {
    this.#unusualSince = this.isUnusual(ageMs) ? (this.#unusualSince ?? clock - ageMs) : null
    this.#isLearning = this.#unusualSince === null || clock - this.#unusualSince > SLOW_IN_ROW * ageMs
  }

  learn(ms: number, count: number): void {
    if (!this.#isLearning) return

    const index = Math.ceil(Math.log2(Math.max(1, ms)) * CLASSES_PER_DOUBLING)
    this.#counts[index] = (this.#counts[index] ?? 0) + count
    this.#total += count
  }
}
