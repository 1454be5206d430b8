/** The slowest, the median and the fastest second of a load, from a stream of its rows. Pure. */

import { namedLoads } from './load-samples.ts'
import { RowJoiner, stepOf } from './row-cuts.ts'
import type { Line } from './row-lines.ts'
import { loadsOf, type Row } from './rows.ts'
import type { Work } from './work-sum.ts'

export const RANKS = ['slowest', 'median', 'fastest'] as const
export type Ranked = Readonly<Record<(typeof RANKS)[number], number>>

/** Operations and bytes are ranked by themselves, so they may be those of different seconds. */
export interface RateRange {
  readonly opsPerSecond: Ranked
  readonly mibPerSecond: Ranked
  /** The length of the rows that were ranked. It is above 1 if the results have no single seconds. */
  readonly rowSeconds: number
}

/** Shorter rows are joined into seconds. */
const SECOND_MIN = 0.75
/** A shorter rest isn't ranked, because single operations would distort its rate. */
const REST_SECONDS_MIN = 0.5
/** Rates are counted with this many bits, so the median is within 0.01 %, and a week needs little memory. */
const RATE_BITS = 13

/** Counts how often each rate has occurred. */
class Rates {
  readonly #counts = new Map<number, number>()
  #count = 0
  #lowest = Number.POSITIVE_INFINITY
  #highest = 0

  add(rate: number): void {
    if (rate === 0) return
    const unit = 2 ** (Math.floor(Math.log2(rate)) - RATE_BITS)
    const key = Math.round(rate / unit) * unit
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1)
    this.#count++
    this.#lowest = Math.min(this.#lowest, rate)
    this.#highest = Math.max(this.#highest, rate)
  }

  /** `rows`: all that were ranked. The others had the rate 0. */
  ranked(rows: number): Ranked {
    const [slowest, fastest] = [rows > this.#count ? 0 : this.#lowest, this.#highest]
    const sorted = [[0, rows - this.#count] as const, ...[...this.#counts].sort(([a], [b]) => a - b)]
    const rateAt = (position: number): number => {
      let seen = 0
      for (const [rate, count] of sorted) {
        seen += count
        if (position < seen) return rate
      }
      return 0
    }
    const median = (rateAt((rows - 1) >> 1) + rateAt(rows >> 1)) / 2
    return { slowest, median: Math.min(fastest, Math.max(slowest, median)), fastest }
  }
}

type Operations = Omit<Line, 'name'>

const keyOf = ({ load, kind }: Operations): string => `${kind ?? ''} ${load ?? ''}`

/** Ranks the seconds of all operations, of each load, and of each kind of operation in a load. */
export class RateRanges {
  readonly #rates = new Map<string, Record<'ops' | 'mib', Rates>>()
  readonly #joiner = new RowJoiner(1)
  #rows = 0
  #seconds = 0

  /** Takes the next row of all agents together. */
  add(row: Row): void {
    if (row.second - row.from < SECOND_MIN) {
      this.#rank(this.#joiner.add(row))
      return
    }
    this.#rank(this.#joiner.finish())
    this.#rank(row)
  }

  /** Call it after the last row. Null with fewer than two seconds. Default: all operations. */
  of(operations: Operations = {}): RateRange | null {
    this.#rank(this.#joiner.finish())
    if (this.#rows < 2) return null

    const { ops, mib } = this.#ratesOf(operations)
    const rowSeconds = stepOf(this.#seconds / this.#rows, 1)
    return { opsPerSecond: ops.ranked(this.#rows), mibPerSecond: mib.ranked(this.#rows), rowSeconds }
  }

  #rank(row: Row | undefined): void {
    if (row === undefined || row.second - row.from < REST_SECONDS_MIN) return

    const seconds = row.second - row.from
    this.#rows++
    this.#seconds += seconds
    const add = (operations: Operations, { ops, bytes }: Work): void => {
      const rates = this.#ratesOf(operations)
      rates.ops.add(ops / seconds)
      rates.mib.add(bytes / 2 ** 20 / seconds)
    }

    add({}, row)
    for (const load of loadsOf(row)) if (load.kind !== undefined) add({ load: load.name, kind: load.kind }, load)
    for (const load of namedLoads(row.loads ?? [])) add({ load: load.name }, load)
  }

  #ratesOf(operations: Operations): Record<'ops' | 'mib', Rates> {
    const key = keyOf(operations)
    const rates = this.#rates.get(key) ?? { ops: new Rates(), mib: new Rates() }
    this.#rates.set(key, rates)
    return rates
  }
}
