/** The rows over time of the running stage. Their number is bounded, however long it runs. No clock. */

import {
  type FineHistogram,
  GOLDEN_RATIO,
  HistogramSum,
  partOfHistogram,
  type Shares,
} from '../../work/results/fine-histogram.ts'

export const COUNTS = ['ops', 'bytes', 'errors'] as const
export type Counts = Readonly<Record<(typeof COUNTS)[number], number>>

/** What was done between two seconds of the load. */
export interface TimedWork extends Counts {
  readonly from: number
  readonly second: number
  readonly maxNs?: number | undefined
  readonly histogram?: FineHistogram | undefined
  /** The share of the histogram that belongs to this time. Default: all of it. */
  readonly shares?: Shares
}

/** Timers jitter by less than this, seconds. */
export const JITTER = 0.05

class Row {
  ops = 0
  bytes = 0
  errors = 0
  maxNs = 0
  readonly latencies = new HistogramSum()

  take(other: Row | undefined): this {
    if (other === undefined) return this
    for (const key of COUNTS) this[key] += other[key]
    this.maxNs = Math.max(this.maxNs, other.maxNs)
    this.latencies.add(other.latencies.histogram)
    return this
  }
}

/** Keeps rows of equal length from the start of the load, for several lines. When they are too many, each two become one. */
export class LiveRows {
  /** The length of a row, seconds. */
  step = 1
  readonly #rowsMax: number
  readonly #lines = new Map<string, (Row | undefined)[]>()
  /** Differs for each addition. Otherwise the rare latencies of all agents would fall into the same row. */
  #rounding = 0.5

  constructor(rowsMax: number) {
    this.#rowsMax = rowsMax
  }

  get names(): string[] {
    return [...this.#lines.keys()]
  }

  /** Spreads work evenly over its time. Negative counts take back an earlier addition. */
  add(line: string, work: TimedWork): void {
    const { from, second, maxNs = 0, histogram, shares = { from: 0, until: 1 } } = work
    while (second / this.step > this.#rowsMax) this.#halve()
    const rows = this.#lines.getOrInsert(line, [])
    this.#rounding = (this.#rounding + GOLDEN_RATIO) % 1

    // A row that the work only touches gets none of its latencies: one slow second must not look like two.
    const first = Math.floor(Math.min(from + JITTER, second) / this.step)
    const last = Math.max(first, Math.floor((second - JITTER) / this.step))
    const shareUpTo = (time: number): number => Math.min(1, Math.max(0, (time - from) / (second - from)))
    const latenciesBefore = (at: number): number => {
      const share = at <= first ? 0 : at > last ? 1 : shareUpTo(at * this.step)
      return shares.from + share * (shares.until - shares.from)
    }

    for (let at = Math.floor(from / this.step); at * this.step <= second; at++) {
      const row = rows[at] ?? new Row()
      rows[at] = row
      const share = second > from ? shareUpTo((at + 1) * this.step) - shareUpTo(at * this.step) : 1
      for (const key of COUNTS) row[key] += share * work[key]
      if (at < first || at > last) continue

      row.maxNs = Math.max(row.maxNs, maxNs)
      const part = { from: latenciesBefore(at), until: latenciesBefore(at + 1) }
      row.latencies.add(partOfHistogram(histogram, part, this.#rounding))
    }
  }

  /**
   * Returns the rows of these lines together. The last one ends at `until`, and has all that was added to it, so no line should have work
   * beyond that time unless `until` is the end of a row.
   */
  rows(lines: readonly string[], until: number): TimedWork[] {
    const all = lines.map((line) => this.#lines.get(line) ?? [])
    return Array.from({ length: Math.ceil(until / this.step - 1e-9) }, (_, at) => {
      const row = all.reduce((sum, rows) => sum.take(rows[at]), new Row())
      // What was taken back may leave a rounding error.
      const [ops = 0, bytes = 0, errors = 0] = COUNTS.map((key) => (row[key] < 1e-3 ? 0 : row[key]))
      const times = { from: at * this.step, second: Math.min(until, (at + 1) * this.step) }
      return { ...times, ops, bytes, errors, maxNs: row.maxNs, histogram: row.latencies.histogram }
    })
  }

  #halve(): void {
    for (const [line, rows] of this.#lines) {
      const length = Math.ceil(rows.length / 2)
      this.#lines.set(
        line,
        Array.from({ length }, (_, at) => (rows[2 * at] ?? new Row()).take(rows[2 * at + 1])),
      )
    }
    this.step *= 2
  }
}
