/**
 * Finds streaks: times whose failures may all belong to one outage. Pure.
 *
 * An outage needs evidence that its failures belong together, so chance can shorten it. If a fifth of 6 puts a second fail, ten may
 * succeed in a row. A streak needs evidence that its failures don't belong together. It is in no figure, but a limit must be above it.
 */

import { type Calm, cutAt, WAVE_GAP_MAX } from './calms.ts'
import { longest, PAUSE_MS_MIN, PAUSES_MAX, type Pause } from './spans.ts'

/** Fewer failures are no streak. */
const FAILURES_MIN = 3
/** A score may lose this much by luck: 30 successes in a row have a chance of 0.1 % if a fifth of the operations fail. */
const LUCK = 30
/** A streak is given up once its score is this far below its best. Until then, later failures can continue it. */
const LOSS_MAX = 200
/** A calm divides a streak if luck would leave it somewhere in that streak with less than this chance. */
const CHANCE_MAX = 0.01
/** If some broken objects come back before the others, that looks like random errors once. Really random errors do so again and again. */
const RANDOM_MAX = 2

interface Streak extends Pause {
  failures: number
}

interface OpenStreak extends Streak {
  /** Each failure adds WAVE_GAP_MAX, and each success takes 1. So it rises while over a tenth of the operations fail. */
  score: number
  bestScore: number
  /** Of this kind of operation, at the last failure. */
  successes: number
  timesRandom: number
}

/** Times are ms from the start of the stage. */
export class Streaks {
  readonly #open = new Map<string, OpenStreak>()
  #ended: Streak[] = []

  /** `successes`: of this kind of operation, so far. */
  failed(op: string, fromMs: number, untilMs: number, successes: number): void {
    const known = this.#open.get(op)
    if (known !== undefined) {
      known.score -= successes - known.successes
      if (known.score < Math.max(-LUCK, known.bestScore - LOSS_MAX)) this.end(op)
    }

    const fresh = { op, fromMs, ms: 0, failures: 0, score: 0, bestScore: 0, successes, timesRandom: 0 }
    const streak = this.#open.get(op) ?? fresh
    this.#open.set(op, streak)
    streak.failures++
    streak.successes = successes
    streak.score += WAVE_GAP_MAX
    streak.bestScore = Math.max(streak.bestScore, streak.score)

    const isDense = streak.score >= Math.max(0, streak.bestScore - LUCK)
    if (isDense && streak.failures >= FAILURES_MIN) streak.ms = Math.max(streak.ms, untilMs - streak.fromMs)
  }

  /** Failed objects have worked at their next turn more often than they have failed again. */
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

  /** All so far, the longest first. `calms`: by kind of operation. */
  dividedBy(calms: ReadonlyMap<string, readonly Calm[]>): Pause[] {
    const parts = [...this.#ended, ...this.#open.values()].flatMap((streak) => {
      const { op, failures } = streak
      const sure = (calms.get(op) ?? []).filter(({ ownChance }) => ownChance * failures < CHANCE_MAX)
      return cutAt(streak, sure).map((part) => ({ op, ...part }))
    })
    return longest(parts.filter(({ ms }) => ms > PAUSE_MS_MIN))
  }
}
