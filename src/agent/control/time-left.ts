/** Estimates when an agent will have done a fixed amount of work, and when the whole plan will end. Pure. */

import { formatSeconds, listed } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import type { StageProgress } from '../../work/types.ts'

interface Reading {
  readonly seconds: number
  readonly done: number
}

/**
 * The moments at which an agent's share rose: the last one, and two earlier ones. The estimate uses the speed since the older one, because
 * speeds change: a prepare that finds 90 % of its objects in a minute may need an hour for the rest.
 */
export interface Readings {
  readonly older: Reading
  readonly newer: Reading
  readonly last: Reading
}

const START: Reading = { seconds: 0, done: 0 }
const NONE: Readings = { older: START, newer: START, last: START }

/** The two earlier readings are at least this far apart, and a tenth of the time so far. */
const APART_SECONDS = 2
/** Work that is this far gets an estimate sooner than that. */
const EARLY_SHARE = 0.05

/**
 * Returns `readings`, the few points (seconds, fraction done) from which `secondsLeftOf` takes an agent's recent speed, updated with a
 * progress report. They stay as they are unless the fraction has risen.
 */
export function withReading({ seconds, done }: StageProgress, readings: Readings = NONE): Readings {
  if (done === null || done <= readings.last.done) return readings
  const last = { seconds, done }
  if (seconds - readings.newer.seconds < Math.max(APART_SECONDS, seconds / 10)) return { ...readings, last }
  return { older: readings.newer, newer: last, last }
}

/**
 * Estimates from an agent's recent speed how many seconds it needs for the rest of its work. Null while unknown, and once the work has
 * stood still for longer than its speed explains.
 */
export function secondsLeftOf(
  progress: StageProgress,
  { older, last }: Readings = withReading(progress),
): number | null {
  if (progress.done === null || last.done <= older.done) return null
  if (last.done < EARLY_SHARE && last.seconds < APART_SECONDS) return null

  const measuredSeconds = last.seconds - older.seconds
  const stillSeconds = progress.seconds - last.seconds
  const left = ((1 - last.done) * measuredSeconds) / (last.done - older.done) - stillSeconds
  return left < 0 || stillSeconds > 2 * measuredSeconds ? null : left
}

/** What the plan says about the time of an iteration. */
export interface PlannedTime {
  readonly name: string
  /** Null if the plan doesn't say. */
  readonly expectedSeconds: number | null
  /** It only sets up or cleans up. */
  readonly isChore?: boolean
  /** It may be left out, as the last steps of a search are, or end before its time. */
  readonly mayBeShorter?: boolean
}

export interface PlanLeft {
  readonly seconds: number
  /** Some of these seconds may not be needed. */
  readonly isAtMost: boolean
  /** Names of the set-ups and cleanups that come on top, because nobody knows how long they take. */
  readonly untimed: readonly string[]
}

/**
 * Adds up the seconds that the running iteration and the later ones need. The `expectedSeconds` of `running` must be those that it still
 * needs. Chores of unknown length, such as a cleanup, are only named. Null if any other iteration has an unknown length, or if all have.
 */
export function planLeftOf(running: PlannedTime, later: readonly PlannedTime[]): PlanLeft | null {
  const all = [running, ...later]
  const { timed = [], untimed = [] } = Object.groupBy(all, (one) =>
    one.expectedSeconds === null ? 'untimed' : 'timed',
  )
  if (timed.length === 0 || untimed.some(({ isChore }) => !isChore)) return null

  return {
    seconds: sum(timed, ({ expectedSeconds }) => expectedSeconds ?? 0),
    isAtMost: later.some(({ mayBeShorter }) => mayBeShorter),
    untimed: untimed.map(({ name }) => name),
  }
}

/** Formats the time that a plan still needs: "up to 7h 58m left, plus cleanup". */
export function describePlanLeft({ seconds, isAtMost, untimed }: PlanLeft): string {
  const more = untimed.length === 0 ? '' : `, plus ${listed(untimed, 3)}`
  return `${isAtMost ? 'up to ' : ''}${formatSeconds(seconds)} left${more}`
}
