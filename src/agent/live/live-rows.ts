/** The rows over time of the running stage. Their number is bounded, however long it runs. No clock. */

import { rowsBetween, type Track } from '../../work/results/row-cuts.ts'
import { EMPTY_SAMPLE, joinSamples, type PerfSample, type Row, sumOfSamples } from '../../work/results/rows.ts'

/** Timers jitter by less than this, seconds. */
export const JITTER = 0.05

/** Keeps rows of equal length from the start of the load, for several lines. When they are too many, each two become one. */
export class LiveRows {
  /** The length of a row, seconds. */
  step = 1
  readonly #rowsMax: number
  readonly #lines = new Map<string, PerfSample[]>()

  constructor(rowsMax: number) {
    this.#rowsMax = rowsMax
  }

  get names(): string[] {
    return [...this.#lines.keys()]
  }

  /** Makes room for a line up to this second. */
  reach(line: string, second: number): PerfSample[] {
    while (second / this.step > this.#rowsMax) this.#halve()
    return this.#lines.getOrInsert(line, [])
  }

  /** Adds what a track has done between two seconds, and returns its sum. */
  add(line: string, track: Track, from: number, until: number): PerfSample {
    const rows = this.reach(line, until)
    const first = Math.floor(Math.min(from + JITTER, (from + until) / 2) / this.step)
    const inner = Math.max(0, Math.ceil((until - JITTER) / this.step) - first - 1)
    const edges = [from, ...Array.from({ length: inner }, (_, at) => (first + at + 1) * this.step), until]

    const parts = rowsBetween(edges, [track])
    for (const [at, part] of parts.entries()) rows[first + at] = joinSamples(rows[first + at] ?? EMPTY_SAMPLE, part)
    return sumOfSamples(parts)
  }

  /**
   * Returns the rows of these lines together, with `gaps` spread over their time. The last one ends at `until`, and has all that was added
   * to it, so no line should have work beyond that time unless `until` is the end of a row.
   */
  rows(lines: readonly string[], gaps: readonly Row[], until: number): Row[] {
    const count = Math.ceil(until / this.step - 1e-9)
    const edges = Array.from({ length: count + 1 }, (_, at) => Math.min(until, at * this.step))
    const all = [...lines.map((line) => this.#lines.get(line) ?? []), rowsBetween(edges, this.#tracksOf(gaps))]
    return Array.from({ length: count }, (_, at) => ({
      ...sumOfSamples(all.flatMap((rows) => rows[at] ?? [])),
      from: edges[at] as number,
      second: edges[at + 1] as number,
    }))
  }

  /** After `--attach`, each of 1,000 agents has a gap. Those that begin and end in the same rows are cut together. */
  #tracksOf(gaps: readonly Row[]): Track[] {
    const rowOf = (second: number): number => Math.round(second / this.step)
    return [...Map.groupBy(gaps, ({ from, second }) => `${rowOf(from)} ${rowOf(second)}`).values()].map((same) => ({
      start: 0,
      samples: [{ ...sumOfSamples(same), from: same.at(-1)?.from ?? 0 }],
    }))
  }

  #halve(): void {
    for (const [line, rows] of this.#lines) {
      const pairAt = (at: number): PerfSample =>
        joinSamples(rows[2 * at] ?? EMPTY_SAMPLE, rows[2 * at + 1] ?? EMPTY_SAMPLE)
      this.#lines.set(
        line,
        Array.from({ length: Math.ceil(rows.length / 2) }, (_, at) => pairAt(at)),
      )
    }
    this.step *= 2
  }
}
