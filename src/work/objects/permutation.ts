/** A random order of the numbers below `count`, without a list of them: a Feistel network. The same on every agent. Pure. */

import { mix32 } from '../random.ts'

const ROUNDS = 6

/** Shuffles the numbers below `count` without keeping a list of them. The same seed gives the same order on every agent. */
export class Permutation {
  readonly #count: number
  readonly #side: number
  readonly #seed: number

  constructor(count: number, seed: number) {
    this.#count = count
    this.#side = Math.ceil(Math.sqrt(count))
    this.#seed = seed
  }

  /** Returns the number at this position of the order. 0 <= index < count. */
  at(index: number): number {
    const side = this.#side
    let value = index
    // The network mixes a square of numbers. Those beyond `count` are mixed again.
    do {
      let [left, right] = [Math.floor(value / side), value % side]
      for (let round = 0; round < ROUNDS; round++) {
        ;[left, right] = [right, (left + mix32(right ^ mix32(this.#seed + round))) % side]
      }
      value = left * side + right
    } while (value >= this.#count)
    return value
  }
}
