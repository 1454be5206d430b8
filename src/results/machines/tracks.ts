/** The figures of many machines over time. Its memory is bounded, however long the run is. Pure. */

import { firstIndexWhere } from '../../shared/numbers.ts'
import { type FigureValue, figuresOf, type MachineFigure } from '../../work/machines/figures.ts'
import type { MachineRow } from '../../work/machines/sample.ts'

/** The mean of a figure over some time. */
export class FigureMean {
  /** For how long the figure had a value. */
  ms = 0
  value = 0
  /** The disk or the interface that accounts for most of the mean, if one does. */
  device: string | undefined
  /** By how much `device` outweighs the others: a majority vote, which needs no list of all devices. */
  #lead = 0

  add({ value, device }: FigureValue | FigureMean, ms: number): this {
    this.ms += ms
    this.value += ((value - this.value) * ms) / this.ms
    this.#lead += (device === this.device ? value : -value) * ms
    if (this.#lead <= 0) [this.#lead, this.device] = [-this.#lead, device]
    return this
  }
}

/** One or more rows of a machine. Times are Unix ms. */
export interface JoinedRows {
  from: number
  until: number
  /** How much of that time has a reading. */
  readMs: number
  readonly figures: Map<MachineFigure, FigureMean>
}

/** The most rows of one machine, and of all together. A page has at most 1,200 intervals, and a row takes about 1 KB of memory. */
const ROWS_MAX = 2400
const ROWS_OF_ALL_MAX = 60_000
/** Even 10,000 machines keep this many. */
const ROWS_MIN = 30
/** Rows whose middles are closer than this may be joined from the start. */
const FIRST_STEP_MS = 64

/** Keeps the rows of each machine, in any order. When they are too many, neighbours are joined. */
export class MachineTracks {
  /** By machine, and by the time at which the row's step begins. */
  readonly #tracks = new Map<string, Map<number, JoinedRows>>()
  /** In order. */
  readonly #cuts: number[] = []
  #stepMs = FIRST_STEP_MS

  get names(): string[] {
    return [...this.#tracks.keys()]
  }

  /** How many rows each machine may have, and one more for each cut. */
  get rowsMax(): number {
    return Math.max(ROWS_MIN, Math.min(ROWS_MAX, ROWS_OF_ALL_MAX / this.#tracks.size))
  }

  /** Makes these machines count, even if they never get a row. */
  expect(names: readonly string[]): void {
    for (const name of names) this.#trackOf(name)
  }

  /** From now on, no row before this time is joined with one after it. So a short stage doesn't show the figures of its long neighbour. */
  cutAt(time: number): void {
    const at = firstIndexWhere(this.#cuts, (cut) => cut >= time)
    if (this.#cuts[at] !== time) this.#cuts.splice(at, 0, time)
  }

  add({ name, endedAt, sample }: MachineRow): void {
    const ms = 1000 * sample.seconds
    if (!(ms > 0 && Number.isFinite(endedAt - ms))) return

    const row = this.#rowFor(this.#trackOf(name), { from: endedAt - ms, until: endedAt, readMs: ms })
    for (const [figure, value] of Object.entries(figuresOf(sample))) addMean(row, figure as MachineFigure, value, ms)
    while (this.#trackOf(name).size > this.rowsMax + this.#cuts.length) this.#halve()
  }

  rowsOf(name: string): Iterable<Readonly<JoinedRows>> {
    return this.#tracks.get(name)?.values() ?? []
  }

  #trackOf(name: string): Map<number, JoinedRows> {
    return this.#tracks.getOrInsertComputed(name, () => new Map<number, JoinedRows>())
  }

  /** Returns the row of the track in whose step the middle of this time lies, and adds the time to it. */
  #rowFor(track: Map<number, JoinedRows>, { from, until, readMs }: Omit<JoinedRows, 'figures'>): JoinedRows {
    const middle = (from + until) / 2
    const cut = this.#cuts[firstIndexWhere(this.#cuts, (time) => time > middle) - 1] ?? 0
    const key = cut + this.#stepMs * Math.floor((middle - cut) / this.#stepMs)
    const row = track.getOrInsertComputed(key, () => ({ from, until, readMs: 0, figures: new Map() }))

    row.from = Math.min(row.from, from)
    row.until = Math.max(row.until, until)
    // Each agent on a host tells the same time.
    row.readMs = Math.min(row.readMs + readMs, row.until - row.from)
    return row
  }

  #halve(): void {
    this.#stepMs *= 2
    for (const [name, track] of this.#tracks) {
      const joined = new Map<number, JoinedRows>()
      for (const one of track.values()) {
        const row = this.#rowFor(joined, one)
        for (const [figure, mean] of one.figures) addMean(row, figure, mean, mean.ms)
      }
      this.#tracks.set(name, joined)
    }
  }
}

/** Adds a value that has lasted for `ms` to the mean of its figure. */
export function addMean(
  { figures }: Pick<JoinedRows, 'figures'>,
  figure: MachineFigure,
  value: FigureValue | FigureMean,
  ms: number,
): void {
  const mean = figures.get(figure)
  if (mean === undefined) figures.set(figure, new FigureMean().add(value, ms))
  else mean.add(value, ms)
}
