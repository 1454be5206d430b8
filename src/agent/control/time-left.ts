/** Estimates when an agent will have done a fixed amount of work. Pure. */

import type { StageProgress } from '../../io/mod.ts'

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

export function withReading({ seconds, done }: StageProgress, readings: Readings = NONE): Readings {
  if (done === null || done <= readings.last.done) return readings
  const last = { seconds, done }
  if (seconds - readings.newer.seconds < Math.max(APART_SECONDS, seconds / 10)) return { ...readings, last }
  return { older: readings.newer, newer: last, last }
}

/** Null while unknown, and once the work has stood still for longer than its speed explains. */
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
