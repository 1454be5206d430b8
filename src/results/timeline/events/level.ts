/** The usual rate of a load, from the rows so far. Pure. */

import { medianOf } from '../../../shared/numbers.ts'

/** Fewer rows don't show a level. */
const ROWS_MIN = 5
/** Rows are remembered as the medians of blocks of this many. */
const BLOCK_ROWS = 30
/** The level follows a falling rate within this many blocks, and a rising one within half of the second number. */
const BLOCKS = { recent: 3, all: 60 }

/**
 * Follows the rate of a load in constant memory. It rises slowly on purpose: a fixed rate makes up for a stall at twice its rate, and the
 * return to normal after that is no dip.
 */
export class Level {
  /** Operations per second. 0 while it is unknown. */
  rate = 0
  #block: number[] = []
  readonly #medians: number[] = []

  add(rate: number): void {
    this.#block.push(rate)
    if (this.#medians.length === 0 && this.#block.length >= ROWS_MIN) this.rate = medianOf(this.#block)
    if (this.#block.length < BLOCK_ROWS) return

    if (this.#medians.push(medianOf(this.#block)) > BLOCKS.all) this.#medians.shift()
    this.#block = []
    this.rate = Math.min(medianOf(this.#medians.slice(-BLOCKS.recent)), medianOf(this.#medians))
  }
}
