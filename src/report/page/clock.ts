/** Times of a run on the wall clock, in UTC. `origin` is in ms since 1970, and moments are seconds after it. Pure. */

/** A part of a run, in seconds after its origin. */
export interface Period {
  readonly from: number
  readonly to: number
}

export interface TimeTick {
  readonly at: number
  readonly text: string
}

/** Steps of time axes, seconds: people think in minutes and hours. */
export const TIME_STEPS = [
  ...[0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30],
  ...[1, 2, 5, 10, 15, 30].map((minutes) => minutes * 60),
  ...[1, 2, 3, 6, 12, 24, 48, 96, 192].map((hours) => hours * 3600),
]

const DAY_SECONDS = 86_400
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/** "2027-01-09T02:00:13.250" */
function isoOf(origin: number, at: number): string {
  return new Date(Math.round(origin + 1000 * at)).toISOString().slice(0, 23)
}

/** Returns the day of a moment: "2027-01-09". */
export function dayOf(origin: number, at: number): string {
  return isoOf(origin, at).slice(0, 10)
}

/** Returns the time of day of a moment: "02:00:13". It has milliseconds if `step`, the seconds between two such times, is below 1. */
export function timeOfDay(origin: number, at: number, step = 1): string {
  return isoOf(origin, at).slice(11, step < 1 ? 23 : 19)
}

/** Returns the day and the time of a moment: "2027-01-09 02:00:13". `step`: as for `timeOfDay`. */
export function dayAndTime(origin: number, at: number, step = 1): string {
  return `${dayOf(origin, at)} ${timeOfDay(origin, at, step)}`
}

/** Describes a period: "2027-01-09 02:00:00 to 03:00:00 UTC". The end has its own day if that is another one. */
export function describePeriod(origin: number, { from, to }: Period): string {
  const isOneDay = dayOf(origin, from) === dayOf(origin, to)
  const end = (isOneDay ? timeOfDay : dayAndTime)(origin, to, to - from)
  return `${dayAndTime(origin, from, to - from)} to ${end} UTC`
}

/** Returns the title of a time axis, with its days: "2027-01-08 to 2027-01-11, UTC". */
export function axisTitle(origin: number, { from, to }: Period): string {
  return `${[...new Set([dayOf(origin, from), dayOf(origin, to)])].join(' to ')}, UTC`
}

/** Returns at most about `most` marks for a time axis, at round times of the wall clock. The mark at midnight has the date: "Jan 9". */
export function timeTicks(origin: number, { from, to }: Period, most: number): TimeTick[] {
  const least = (to - from) / Math.max(1, most)
  const step = TIME_STEPS.find((one) => one >= least) ?? DAY_SECONDS * Math.ceil(least / DAY_SECONDS)
  const stepMs = Math.round(1000 * step)

  const ticks: TimeTick[] = []
  for (let ms = stepMs * Math.ceil((origin + 1000 * from) / stepMs); ms <= origin + 1000 * to; ms += stepMs) {
    ticks.push({ at: (ms - origin) / 1000, text: tickText(ms, step) })
  }
  return ticks
}

function tickText(ms: number, step: number): string {
  const date = new Date(ms)
  if (step >= 60 && ms % (1000 * DAY_SECONDS) === 0) return `${MONTHS[date.getUTCMonth()]} ${date.getUTCDate()}`
  const time = timeOfDay(ms, 0, step)
  return step >= 60 ? time.slice(0, 5) : time
}

/**
 * Returns the value of `report --window` for a period that begins and ends with rows of `step` seconds. That command widens a window to
 * whole rows, so both ends are rounded inwards: to whole seconds if rows and period are long enough for that.
 */
export function windowOf(origin: number, { from, to }: Period, step: number): string {
  const unitMs = step >= 1 && to - from >= 2 ? 1000 : 10
  const [first, last] = [Math.ceil((origin + 1000 * from) / unitMs), Math.floor((origin + 1000 * to) / unitMs)]
  const ends = first < last ? [first * unitMs, last * unitMs] : [origin + 1000 * from, origin + 1000 * to]
  return ends.map((ms) => isoOf(ms, 0).replace(/\.000$/, '')).join('..')
}
