/** What pages and comparisons need of the rows of all agents together. Pure. */

import { type RateRange, RateRanges } from '../../work/results/rate-range.ts'
import { RowJoiner } from '../../work/results/row-cuts.ts'
import { kindLinesOf, type Line, loadLinesOf } from '../../work/results/row-lines.ts'
import { type Row, sumOfSamples } from '../../work/results/rows.ts'

/** The rows of one iteration, for all agents together. */
export interface StageTotal {
  readonly sequence: number
  /** With the warm-up. Those of a large log are joined. */
  readonly rows: readonly Row[]
  /** The seconds after the warm-up, from the finest rows. Null if there are fewer than two. */
  readonly range: RateRange | null
  /** The same for each load, and for each kind of operation in a mix. */
  readonly lines: readonly (Line & { readonly range: RateRange | null })[]
}

/** Makes the total of one iteration from a stream of its rows. */
export class TotalReader {
  readonly #sequence: number
  readonly #rows: Row[] = []
  readonly #joiner: RowJoiner | undefined
  readonly #ranges = new RateRanges()

  /** `secondsMin`: rows are joined until they are this long. */
  constructor(sequence: number, secondsMin = 0) {
    this.#sequence = sequence
    this.#joiner = secondsMin === 0 ? undefined : new RowJoiner(secondsMin)
  }

  add(row: Row): void {
    if (!row.warm) this.#ranges.add(row)
    this.#keep(this.#joiner === undefined ? row : this.#joiner.add(row))
  }

  finish(): StageTotal {
    this.#keep(this.#joiner?.finish())
    const whole = sumOfSamples(this.#rows)
    const loads = loadLinesOf(whole).flatMap((line) => [line, ...kindLinesOf(whole, line.load)])
    const lines = (loads.length > 0 ? loads : kindLinesOf(whole)).map((line) => ({
      ...line,
      range: this.#ranges.of(line),
    }))
    return { sequence: this.#sequence, rows: this.#rows, range: this.#ranges.of(), lines }
  }

  #keep(row: Row | undefined): void {
    if (row !== undefined) this.#rows.push(row)
  }
}

/** Returns the total of an iteration with all its rows. */
export function stageTotalOf(sequence: number, rows: Iterable<Row>): StageTotal {
  const reader = new TotalReader(sequence)
  for (const row of rows) reader.add(row)
  return reader.finish()
}
