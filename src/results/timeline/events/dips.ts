/** Finds the dips of a rate in a stream of rows, in linear time and bounded memory. Pure. */

import { type Happening, longestIn } from './happenings.ts'
import { Level } from './level.ts'
import { depthOf, Noise } from './noise.ts'
import { RecentTallies, rateBetween, type Tally, toKeep } from './tallies.ts'

/** A dip begins with this many rows below this share of the usual rate. */
const ROWS_MIN = 3
const LOW_SHARE = 0.75
/** Noise lifts some rows of a shallow dip. So among its first 10 rows, the low ones may have others between them that are below 87 %. */
const ONSET = { rows: 10, share: 0.87 }
/** The rate is back after 2 good rows. A long dip needs one for each 10 of its own rows, and at most 10. */
const BACK_ROWS = { least: 2, share: 0.1, most: 10 }
/** The operations of a dip must be this many standard deviations of random arrivals fewer than usual. */
const COUNT_DEVIATIONS = 5.5
/** The bytes must fall below this share too. Otherwise the load has only come to larger objects. */
const BYTES_SHARE = 0.9
/** A rate that never comes back has changed, and gets a sentence. It is only a dip if it is this short, compared with the time before it. */
const UNENDED_SHARE = 0.25
/** A rate may fall this many times without coming back, and dips are still found at its new level. */
const LEVELS_MAX = 8
/** A dip follows a command if it begins within a row and this time of it, ms. */
const COMMAND_MS = 3000
/** An agent is only named as a slow one if it would have done this many operations in the dip. */
const AGENT_OPS_MIN = 20

export interface Dip extends Happening {
  readonly rowMs: number
  /** Of its lowest three rows: see `depthOf`. */
  readonly depth: number
  /** How many operations fewer than usual succeeded in it. */
  readonly lostOps: number
  /** The usual rate before it, ops/s. */
  readonly usualRate: number
  /** Where the time before it begins, and then both ends of its first and of its last row. */
  readonly tallies: readonly [before: Tally, ...Tally[]]
}

/** One row, as the tallies at its ends. */
interface Row {
  readonly start: Tally
  readonly end: Tally
  readonly rate: number
  /** The mean rate of this row and the two before it. */
  readonly rateOfThree: number
  /** Where the time before this row begins. */
  readonly before: Tally
  /** A known disturbance overlaps it, so it doesn't show how the rate varies by itself. */
  readonly isExplained: boolean
}

/** Rows below the level, which may become a dip. */
interface Fall {
  readonly first: Row
  /** The last low row. */
  last: Row
  /** Its rows, until enough of them are low. */
  onset: Row[] | undefined
  rows: number
  lowestRate: number
  /** The good rows since `last`. */
  back: Row[]
  /** Looks for dips below the new level, in case that the rate stays there. */
  readonly below: Watch | undefined
}

/** The load of a time in which the agents ask for the same work. */
export interface EvenLoad {
  /** The mean number of operations that run at once. */
  readonly inFlight: number
  /** The names for `opsOfAgents`. */
  readonly agents: readonly string[]
}

/** Finds the dips in rows of one length. It keeps the `most` longest, and counts the others. */
export class DipFinder {
  leftOut = 0
  readonly #most: number
  readonly #slowFromMs: readonly number[]
  readonly #noise = new Noise()
  #found: Dip[] = []
  #recent = new RecentTallies()
  #watch: Watch | undefined

  /** `slowFromMs`: the starts of the commands after which the load is known to have got slower. */
  constructor(most: number, slowFromMs: readonly number[]) {
    this.#most = most
    this.#slowFromMs = slowFromMs
  }

  /** Begins a time with another load, which has its own level. `start`: the tally before its first row. */
  begin(start: Tally, load: EvenLoad): void {
    this.end()
    this.#recent = new RecentTallies()
    this.#recent.add(start)
    this.#watch = new Watch(load, this.#noise, (dip) => this.#keep(dip), LEVELS_MAX)
  }

  /** Takes the tally at the end of the next row. */
  add(end: Tally, isExplained: boolean): void {
    const start = this.#recent.back(0)
    if (this.#watch === undefined || start === undefined || end.coveredMs <= start.coveredMs) return

    this.#recent.add(end)
    const rate = rateBetween(start, end)
    const rateOfThree = rateBetween(this.#recent.back(ROWS_MIN) ?? start, end)
    const usualRate = this.#watch.usualRate
    if (usualRate > 0 && !isExplained) this.#noise.addRow(depthOf(rate, usualRate))
    this.#watch.add({ start, end, rate, rateOfThree, before: this.#recent.before ?? start, isExplained })
  }

  /** Ends the time that `begin` has begun. */
  end(): void {
    this.#watch?.end()
    this.#watch = undefined
  }

  /** Returns the dips that stand out from the noise of all rows. */
  finish(): Dip[] {
    this.end()
    this.#prune()
    return this.#found
  }

  #keep(dip: Dip): void {
    if (this.#found.push(dip) >= 1.5 * this.#most) this.#prune()
  }

  #prune(): void {
    const { depthNeeded } = this.#noise
    // Chance has only one try to begin a dip just as a command does, so that one needn't stand out from all the noise.
    const followsCommand = ({ fromMs, rowMs }: Dip): boolean =>
      this.#slowFromMs.some((ms) => Math.abs(fromMs - ms) <= rowMs + COMMAND_MS)
    const deep = this.#found.filter((dip) => dip.depth > depthNeeded || followsCommand(dip))
    this.#found = longestIn(deep, this.#most, ({ ms }) => ms)
    this.leftOut += deep.length - this.#found.length
  }
}

/** Compares rows with one level. The level stands still while the rate is below it. */
class Watch {
  readonly #load: EvenLoad
  readonly #noise: Noise
  readonly #onDip: (dip: Dip) => void
  readonly #levels: number
  readonly #level = new Level()
  #fall: Fall | undefined
  #startMs: number | undefined
  /** The rows since the last dip. The first two means of three rows still have a part of it. */
  #rowsSinceDip = Number.POSITIVE_INFINITY

  /** `levels`: how many lower levels it may follow. */
  constructor(load: EvenLoad, noise: Noise, onDip: (dip: Dip) => void, levels: number) {
    this.#load = load
    this.#noise = noise
    this.#onDip = onDip
    this.#levels = levels
  }

  get usualRate(): number {
    return this.#level.rate
  }

  add(row: Row): void {
    this.#startMs ??= row.start.atMs
    const fall = this.#fall

    if (fall === undefined) {
      if (this.#isLow(row)) this.#beginFall(row)
      else this.#addCalm(row)
    } else if (fall.onset === undefined) this.#follow(fall, row)
    else this.#addToOnset(fall, fall.onset, row)
  }

  /** Ends a fall that is going on, because no more rows come. */
  end(): void {
    const fall = this.#fall
    if (fall === undefined || fall.onset !== undefined) return

    const { first, last, back, below } = fall
    const isShort = last.end.atMs - first.start.atMs <= UNENDED_SHARE * (first.start.atMs - (this.#startMs ?? 0))
    if (back.length >= BACK_ROWS.least) this.#report(fall, false)
    else if (isShort) this.#report(fall, true)
    else below?.end()
  }

  #isLow({ rate }: Row): boolean {
    return rate < LOW_SHARE * this.#level.rate
  }

  #addToOnset(fall: Fall, onset: Row[], row: Row): void {
    onset.push(row)
    if (row.rate >= ONSET.share * this.#level.rate || onset.length > ONSET.rows) {
      this.#fall = undefined
      for (const one of onset) this.#addCalm(one)
      return
    }

    this.#extend(fall, row)
    if (onset.filter((one) => this.#isLow(one)).length >= ROWS_MIN) fall.onset = undefined
  }

  #addCalm(row: Row): void {
    const { rate } = this.#level
    const isClear = ++this.#rowsSinceDip >= ROWS_MIN && !row.isExplained
    if (rate > 0 && isClear) this.#noise.addCalm(depthOf(row.rateOfThree, rate))
    this.#level.add(row.rate)
  }

  #beginFall(row: Row): void {
    const below = this.#levels > 1 ? new Watch(this.#load, this.#noise, this.#onDip, this.#levels - 1) : undefined
    this.#fall = { first: row, last: row, onset: [row], rows: 1, lowestRate: Number.POSITIVE_INFINITY, back: [], below }
  }

  #extend(fall: Fall, row: Row): void {
    for (const one of [...fall.back.splice(0), row]) {
      fall.below?.add(one)
      fall.rows++
      if (fall.rows >= ROWS_MIN) fall.lowestRate = Math.min(fall.lowestRate, one.rateOfThree)
    }
    fall.last = row
  }

  /** A row is good if it is nearer to the level than to the mean of the dip. So noise doesn't cut a long, shallow dip into pieces. */
  #follow(fall: Fall, row: Row): void {
    const middle = (this.#level.rate + rateBetween(fall.first.start, fall.last.end)) / 2
    if (row.rate < middle) {
      this.#extend(fall, row)
      return
    }

    const needed = Math.min(BACK_ROWS.most, Math.max(BACK_ROWS.least, BACK_ROWS.share * fall.rows))
    if (fall.back.push(row) < needed) return

    this.#fall = undefined
    this.#rowsSinceDip = 0
    this.#report(fall, false)
    // These rows may still be low, and begin a shallower dip.
    for (const one of fall.back) this.add(one)
  }

  #report({ first, last, rows, lowestRate }: Fall, isOpen: boolean): void {
    const usualRate = this.#level.rate
    const ops = last.end.ops - first.start.ops
    const usualOps = (usualRate * (last.end.coveredMs - first.start.coveredMs)) / 1000
    // Lanes may end their operations together, so one such wave may be missing by chance.
    const deviations = 2 * (Math.sqrt(Math.max(0, usualOps - this.#load.inFlight)) - Math.sqrt(ops))
    if (deviations < COUNT_DEVIATIONS) return

    const usualBytes = rateBetween(first.before, first.start, 'bytes')
    if (usualBytes > 0 && rateBetween(first.start, last.end, 'bytes') > BYTES_SHARE * usualBytes) return

    const ms = last.end.atMs - first.start.atMs
    this.#onDip({
      kind: 'dip',
      fromMs: first.start.atMs,
      ms,
      rowMs: ms / rows,
      isOpen,
      agents: slowAgentsIn(first, last, this.#load.agents),
      depth: depthOf(lowestRate, usualRate),
      lostOps: usualOps - ops,
      usualRate,
      tallies: [toKeep(first.before), ...[first.start, first.end, last.start, last.end].map(toKeep)],
    })
  }
}

/** Returns the agents whose own rate fell at least half as far as that of all. Empty if they do too few operations to tell. */
function slowAgentsIn({ before, start }: Row, { end }: Row, names: readonly string[]): string[] {
  const opsOf = ({ opsOfAgents }: Tally, agent: number): number => opsOfAgents?.[agent] ?? 0
  const times = (end.coveredMs - start.coveredMs) / (start.coveredMs - before.coveredMs)
  const shareOfAll = rateBetween(start, end) / rateBetween(before, start)

  const working = names
    .map((name, agent) => ({
      name,
      usualOps: times * (opsOf(start, agent) - opsOf(before, agent)),
      ops: opsOf(end, agent) - opsOf(start, agent),
    }))
    .filter(({ usualOps }) => usualOps > 0)
  if (working.length > 1 && working.every(({ usualOps }) => usualOps < AGENT_OPS_MIN)) return []

  return working.filter(({ usualOps, ops }) => ops < (usualOps * (1 + shareOfAll)) / 2).map(({ name }) => name)
}
