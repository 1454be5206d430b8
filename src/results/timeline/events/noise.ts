/**
 * How much the rate of a load varies by itself. A dip must stand out from that, also if chance has 600,000 tries.
 * test/results/timeline/events.compute.test.ts counts the false alarms and the misses of these limits. Pure.
 */

/** Depths are counted in steps of this size, up to that of a rate of 1 / 400 of its level. */
const DEPTH_STEP = 0.01
const STEPS = 600
/** A dip must be this many standard deviations deep. Normal noise gets there once in a billion tries. */
const DEVIATIONS = 6.5
/** Few rows say little about the noise, so a dip needs this many more deviations, divided by their number. */
const DEVIATIONS_OF_FEW = 60
/**
 * In normal noise, this share of the rows is less than one standard deviation below the level. Rows above it don't count as noise: the
 * level lags behind a rate that rises.
 */
const ONE_DEVIATION_SHARE = 0.84
/**
 * That is a little too low for a rate that wanders, and from this many rows on, chance would find it out. Then the median distance to
 * either side counts too. A standard deviation is 1.48 times that.
 */
const BOTH_SIDES = { rows: 500, factor: 1.48 }
/** Lows are a habit of the storage if they come at least 6 times, and once in 150 rows. */
const HABIT = { times: 6, rows: 150 }
/** Longer lows are a habit if four of them fill a fifth of the time. */
const LONG_HABIT = { times: 4, share: 0.2 }
/** A dip must be this many times as deep as the habit: if the rate often falls to a half, a dip falls to a quarter. */
const HABIT_FACTOR = 2
/** A low lasts while the rate is at least 5 % below its level. */
const LOW_DEPTH = 0.05

/** Returns how far a rate is below its level: 0.69 for a half, 1.39 for a quarter. It is negative above the level. */
export function depthOf(rate: number, level: number): number {
  return Math.min(STEPS * DEPTH_STEP, Math.log(level / rate))
}

function stepOf(depth: number): number {
  return Math.min(STEPS, Math.round(Math.max(0, depth) / DEPTH_STEP))
}

/** Returns the depth that this many of the counted rows don't exceed. */
function depthAt(counts: readonly number[], rows: number): number {
  let seen = 0
  const step = counts.findIndex((count) => {
    seen += count
    return seen >= rows
  })
  return step * DEPTH_STEP
}

/** Collects the variation of a rate in constant memory. */
export class Noise {
  /** By depth: how often three rows outside a dip were that far below their level. */
  readonly #depths = new Array<number>(STEPS + 1).fill(0)
  /** The same for both sides of the level. */
  readonly #distances = new Array<number>(STEPS + 1).fill(0)
  #calmRows = 0
  /** By the depth of its lowest row: how many lows had each number of rows. */
  readonly #lows = new Map<number, Map<number, number>>()
  #low = { depth: 0, rows: 0 }
  #rows = 0

  /** Takes the depth of each row that no known disturbance explains, in order. */
  addRow(depth: number): void {
    this.#rows++
    if (depth > LOW_DEPTH) {
      this.#low = { depth: Math.max(this.#low.depth, depth), rows: this.#low.rows + 1 }
      return
    }
    if (this.#low.rows === 0) return

    const step = stepOf(this.#low.depth)
    const lengths = this.#lows.get(step) ?? new Map<number, number>()
    // Two digits keep the number of different lengths small.
    const rows = Number(this.#low.rows.toPrecision(2))
    this.#lows.set(step, lengths.set(rows, (lengths.get(rows) ?? 0) + 1))
    this.#low = { depth: 0, rows: 0 }
  }

  /** Takes the depth of the mean of three rows outside a dip. */
  addCalm(depth: number): void {
    const [below, away] = [stepOf(depth), stepOf(Math.abs(depth))]
    this.#depths[below] = (this.#depths[below] ?? 0) + 1
    this.#distances[away] = (this.#distances[away] ?? 0) + 1
    this.#calmRows++
  }

  /** The depth that the lowest three rows of a dip must exceed. */
  get depthNeeded(): number {
    const deviations = DEVIATIONS + DEVIATIONS_OF_FEW / Math.max(1, this.#calmRows)
    return Math.max(deviations * this.#deviation(), HABIT_FACTOR * this.#habitDepth())
  }

  #deviation(): number {
    const below = depthAt(this.#depths, ONE_DEVIATION_SHARE * this.#calmRows)
    if (this.#calmRows < BOTH_SIDES.rows) return below

    return Math.max(below, BOTH_SIDES.factor * depthAt(this.#distances, this.#calmRows / 2))
  }

  /** The greatest depth that lows reach all the time. 0 if there is none. */
  #habitDepth(): number {
    const timesNeeded = Math.max(HABIT.times, this.#rows / HABIT.rows)
    const rowsNeeded = LONG_HABIT.share * this.#rows
    let times = 0
    let rows = 0
    for (const [step, lengths] of [...this.#lows].sort(([a], [b]) => b - a)) {
      for (const [length, count] of lengths) {
        times += count
        rows += count * Math.min(length, rowsNeeded / LONG_HABIT.times)
      }
      if (times >= timesNeeded || rows >= rowsNeeded) return step * DEPTH_STEP
    }
    return 0
  }
}
