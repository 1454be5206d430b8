/** Estimates when an agent will have done a fixed amount of work. Pure. */

import type { StageProgress } from '../../io/mod.ts'

interface Reading {
  readonly seconds: number
  readonly done: number
}

/**
 * Two earlier readings of an agent's progress. The estimate uses the speed since the older one, because speeds change: a prepare that
 * finds 90 % of its objects in a minute may need an hour for the rest.
 */
export interface Readings {
  readonly older: Reading
  readonly newer: Reading
}

const START: Reading = { seconds: 0, done: 0 }
const NONE: Readings = { older: START, newer: START }

/** Readings are at least this far apart, and a tenth of the time so far. */
const APART_SECONDS = 5
/** Work that is this far gets an estimate sooner than that. */
const EARLY_SHARE = 0.05

export function withReading({ seconds, done }: StageProgress, readings: Readings = NONE): Readings {
  const { newer } = readings
  if (done === null || done <= newer.done) return readings
  if (seconds - newer.seconds < Math.max(APART_SECONDS, seconds / 10)) return readings
  return { older: newer, newer: { seconds, done } }
}

/** Null while unknown. */
export function secondsLeftOf({ seconds, done }: StageProgress, { older }: Readings = NONE): number | null {
  if (done === null || done <= older.done) return null
  if (done < EARLY_SHARE && seconds < APART_SECONDS) return null
  return ((1 - done) * (seconds - older.seconds)) / (done - older.done)
}
