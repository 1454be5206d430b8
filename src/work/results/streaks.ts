/**
 * Finds streaks: times whose failures may all belong to one outage. Pure.
 *
 * An outage needs evidence that its failures belong together, so chance can shorten it. If a fifth of 6 puts a second fail, ten may
 * succeed in a row. A streak needs evidence that its failures don't belong together. It is in no figure, but a limit must be above it.
 */

import { type Calm, cutAt } from './calms.ts'
import { endOf, longest, PAUSE_MS_MIN, PAUSES_MAX, type Pause, type Span } from './spans.ts'

/** Fewer failures are no streak. */
const FAILURES_MIN = 3
/** A failure outweighs this many successes. If one server of 20 is away, each failure has 19 beside it, so the score clearly rises. */
const FAILURE_WEIGHT = 32
/** A score may lose this much by luck: 120 successes in a row have a chance of 0.2 % if one operation in 20 fails. */
const LUCK = 120
/** A streak is given up once its score is this far below its best. Until then, later failures can continue it. */
const LOSS_MAX = 22 * FAILURE_WEIGHT
/** A calm divides a streak if luck would leave it somewhere in that streak with less than this chance. */
const CHANCE_MAX = 0.01
/** If some broken objects come back before the others, that looks like random errors once. Really random errors do so again and again. */
const RANDOM_MAX = 2
/** A fault begins before its first failure, and ends after its last. So each end grows by some mean `gaps` of its nearest `failures`. */
const EDGE = { failures: 9, gaps: 3 }

interface Failure {
  readonly atMs: number
  /** Of its kind of operation, until then. */
  readonly successes: number
}

interface Streak extends Pause {
  failures: number
  /** The failures at its two ends. */
  readonly first: Failure[]
  last: readonly Failure[]
}

interface OpenStreak extends Streak {
  /** Each failure adds FAILURE_WEIGHT, and each success takes 1. So it rises while over 3 % of the operations fail. */
  score: number
  bestScore: number
  /** Of this kind of operation, at the last failure. */
  successes: number
  timesRandom: number
  /** They may be too rare to belong to it. */
  latest: readonly Failure[]
}

/** Streaks find an outage from this share of the operations on, if it causes this many failures. */
const COVERED = { percent: 5, failures: 20 }

/**
 * Returns the lowest percentage of failing operations at which an outage is reliably found, if one agent tries this many `operations` of
 * one kind during it. The fewer operations there are, the higher it is, up to 100.
 */
export function coveredPercent(operations: number): number {
  return Math.min(100, Math.max(COVERED.percent, Math.round((100 * COVERED.failures) / operations)))
}

/**
 * Finds streaks for each kind of operation: times whose failures may all belong to one outage, because nothing shows that they don't. Times
 * are ms from the start of the stage.
 */
export class Streaks {
  readonly #open = new Map<string, OpenStreak>()
  #ended: Streak[] = []

  /** Notes a failed operation. `successes`: how many of its kind have succeeded so far. */
  failed(op: string, fromMs: number, untilMs: number, successes: number): void {
    const known = this.#open.get(op)
    if (known !== undefined) {
      known.score -= successes - known.successes
      if (known.score < Math.max(-LUCK, known.bestScore - LOSS_MAX)) this.end(op)
    }

    const fresh = { op, fromMs, ms: 0, failures: 0, score: 0, bestScore: 0, successes, timesRandom: 0 }
    const streak: OpenStreak = this.#open.get(op) ?? { ...fresh, first: [], last: [], latest: [] }
    this.#open.set(op, streak)
    streak.failures++
    streak.successes = successes
    streak.score += FAILURE_WEIGHT
    streak.bestScore = Math.max(streak.bestScore, streak.score)

    const failure = { atMs: untilMs, successes }
    if (streak.first.length < EDGE.failures) streak.first.push(failure)
    streak.latest = [...streak.latest.slice(1 - EDGE.failures), failure]

    const isDense = streak.score >= Math.max(0, streak.bestScore - LUCK)
    if (!isDense || streak.failures < FAILURES_MIN) return

    streak.ms = Math.max(streak.ms, untilMs - streak.fromMs)
    streak.last = streak.latest
  }

  /**
   * Notes that failed objects have worked at their next attempt more often than they have failed again. The second time ends the streak.
   */
  lookedRandom(op: string): void {
    const streak = this.#open.get(op)
    if (streak === undefined) return

    streak.timesRandom++
    if (streak.timesRandom >= RANDOM_MAX) this.end(op)
  }

  end(op: string): void {
    const streak = this.#open.get(op)
    this.#open.delete(op)
    if (streak !== undefined && streak.ms > PAUSE_MS_MIN) this.#ended.push(streak)
    if (this.#ended.length > 2 * PAUSES_MAX) this.#ended = longest(this.#ended)
  }

  /** Returns all streaks until `atMs`, cut at the calms that can't be luck, the longest first. `calms`: by kind of operation. */
  dividedBy(calms: ReadonlyMap<string, readonly Calm[]>, atMs: number): Pause[] {
    const parts = [...this.#ended, ...this.#open.values()].flatMap((streak) => {
      const { op, failures } = streak
      const sure = (calms.get(op) ?? []).filter(({ ownChance }) => ownChance * failures < CHANCE_MAX)
      return cutAt(streak, sure)
        .filter(({ ms }) => ms > PAUSE_MS_MIN)
        .map((part) => ({ op, ...widened(part, streak, atMs) }))
    })
    return longest(parts)
  }
}

/** A part of a streak, with the time before and after it in which the load may just not have met the fault. */
function widened(part: Span, { first, last }: Streak, loadMs: number): Span {
  const isInPart = ({ atMs }: Failure): boolean => atMs >= part.fromMs && atMs <= endOf(part) + 1
  const before = marginOf(first.filter(isInPart))
  const after = marginOf(last.filter(isInPart))

  // An end at a calm has no failures of its own here, so it grows like the other end.
  const fromMs = Math.max(0, part.fromMs - (before ?? after ?? 0))
  const untilMs = Math.min(loadMs, endOf(part) + (after ?? before ?? 0))
  return { fromMs, ms: untilMs - fromMs }
}

/** In ms; null without a gap. Only the successes' share of a gap counts: if all operations fail, the first success ends the fault. */
function marginOf(failures: readonly Failure[]): number | null {
  const [first, ...later] = failures
  const last = later.at(-1)
  if (first === undefined || last === undefined) return null

  const successes = last.successes - first.successes
  const gapMs = Math.max(0, last.atMs - first.atMs) / later.length
  return (EDGE.gaps * gapMs * successes) / (successes + later.length)
}
