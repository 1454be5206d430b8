/**
 * The load of any time is the difference of two running totals. So one pass over the rows is enough for the figures of all events: it
 * only keeps the totals at their edges. Pure.
 */

import type { EventLoad } from '../../../criteria/mod.ts'
import { firstIndexWhere } from '../../../shared/numbers.ts'
import type { TotalRow } from '../../../work/results/row-cuts.ts'
import { type Row, worksOf } from '../../../work/results/rows.ts'
import { isTimed, type SummedWork, sumOfWork, workSince } from '../../../work/results/work-sum.ts'
import type { Period } from './happenings.ts'

/** A row of all agents together. The live view doesn't know the operations of each. */
export type EventRow = Row & Partial<TotalRow>

/** The sum of all rows up to the end of one. */
export interface Tally extends SummedWork {
  /** When that row ends, after the start of the load. */
  readonly atMs: number
  /** The time that the rows cover. It is less than `atMs` if some are missing. */
  readonly coveredMs: number
  readonly opsOfAgents?: readonly number[] | undefined
}

/** The load before an event is that of the last 30 s, and of at least 8 rows. Very short rows reach the 32 that are remembered. */
export const BEFORE_EVENT = { ms: 30_000, rowsMin: 8, rowsMax: 32 }
/** Timers fire a little late. A row still lies within a time if it sticks out by this much, ms. */
const JITTER_MS = 50
/** An event without a whole row gets the load of the rows around it, if these are at most this much longer than it, ms. */
const AROUND_MS = 2100

export function emptyTally(atMs: number): Tally {
  return { ...sumOfWork([]), atMs, coveredMs: 0 }
}

export function tallyAfter(last: Tally, row: EventRow): Tally {
  return Object.assign(sumOfWork([last, ...worksOf(row)]), {
    atMs: 1000 * row.second,
    coveredMs: last.coveredMs + 1000 * (row.second - row.from),
    opsOfAgents: row.opsOfTracks?.map((ops, agent) => ops + (last.opsOfAgents?.[agent] ?? 0)),
  })
}

/** Returns the tally without the counts of single agents, which would take too much memory to keep. */
export function toKeep({ opsOfAgents: _, ...tally }: Tally): Tally {
  return tally
}

/** Returns the operations or bytes per second between two tallies. */
export function rateBetween(first: Tally, last: Tally, key: 'ops' | 'bytes' = 'ops'): number {
  return (1000 * (last[key] - first[key])) / (last.coveredMs - first.coveredMs)
}

/** Remembers the last few tallies. */
export class RecentTallies {
  readonly #all: Tally[] = []

  add(tally: Tally): void {
    if (this.#all.push(tally) > BEFORE_EVENT.rowsMax + 2) this.#all.shift()
  }

  /** Returns the tally at the start of the last `rows` rows; that at the end of the last row for 0. */
  back(rows: number): Tally | undefined {
    return this.#all.at(-1 - rows)
  }

  /** Returns the tally at which the time begins that stands for the load before the last row. */
  get before(): Tally | undefined {
    const untilMs = (this.back(1)?.atMs ?? 0) - BEFORE_EVENT.ms + JITTER_MS
    let at = Math.max(0, this.#all.length - 2 - BEFORE_EVENT.rowsMin)
    while (at > 0 && (this.#all[at] as Tally).atMs > untilMs) at--
    return this.#all[at]
  }
}

/** Gives the load of the times at whose edges tallies were kept. */
export class KeptTallies {
  readonly #all: readonly Tally[]

  constructor(tallies: readonly Tally[]) {
    this.#all = tallies.toSorted((a, b) => a.atMs - b.atMs)
  }

  /** Returns the load of the whole rows within a time. Null if there are none. */
  within(fromMs: number, untilMs: number): EventLoad | null {
    return loadBetween(this.#firstFrom(fromMs), this.#lastUntil(untilMs))
  }

  /** Returns the load of the rows that are surely within a period. A row at a blurred edge may be half normal. Null if there are none. */
  surelyWithin({ from, until }: Period): EventLoad | null {
    return this.within(from.ms + from.blurMs, until.ms - until.blurMs) ?? this.within(from.ms, until.ms)
  }

  /** Returns the load of the rows that a short period touches. Null if they are far longer, and so say nothing about it. */
  around({ from, until }: Period): EventLoad | null {
    const first = this.#lastUntil(from.ms)
    const last = this.#firstFrom(Math.max(until.ms, (first?.atMs ?? 0) + 2 * JITTER_MS))
    if (first === undefined || last === undefined) return null

    return last.atMs - first.atMs <= until.ms - from.ms + AROUND_MS ? loadBetween(first, last) : null
  }

  #firstFrom(ms: number): Tally | undefined {
    return this.#all[this.#countBefore(ms - JITTER_MS)]
  }

  #lastUntil(ms: number): Tally | undefined {
    return this.#all[this.#countBefore(ms + JITTER_MS) - 1]
  }

  #countBefore(ms: number): number {
    return firstIndexWhere(this.#all, ({ atMs }) => atMs >= ms)
  }
}

function loadBetween(first: Tally | undefined, last: Tally | undefined): EventLoad | null {
  if (first === undefined || last === undefined || last.coveredMs <= first.coveredMs) return null

  const work = workSince(first, last)
  return {
    opsPerSecond: rounded(rateBetween(first, last)),
    mibPerSecond: rounded(rateBetween(first, last, 'bytes') / 2 ** 20),
    p99Us: work.histogram !== undefined && isTimed(work) ? rounded(work.p99Ns / 1000) : null,
  }
}

function rounded(value: number): number {
  return Number(value.toPrecision(5))
}
