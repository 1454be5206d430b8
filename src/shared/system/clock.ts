/**
 * The clock of this process, in ms since 1970 with fractions. It runs at the pace of the monotonic clock, and takes its date from the wall
 * clock when a plan starts. All threads read the same time: see io/system/thread-clock.ts.
 */

/** The two clocks are never read at the same instant. NTP only sets a clock that is further off than this, ms. */
const SAME_MS = 100

/** What another thread needs to read the same time. */
export interface SharedClock {
  /** `steadyNow()` minus `performance.now()` of the thread that uses it. */
  readonly origin: number
  /** Shared memory. Its only element is `now()` minus `steadyNow()`. */
  readonly dateAhead: Float64Array
}

let adoptedOrigin: number | undefined
let dateAhead: Float64Array = new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT))

/** Returns the time. It never jumps during a plan, whatever happens to the wall clock. */
export function now(): number {
  return clockOrigin() + performance.now()
}

/** Returns the time without the dates of plans, for what outlives a plan, such as connections and elections. It never jumps. */
export function steadyNow(): number {
  return steadyOrigin() + performance.now()
}

function steadyOrigin(): number {
  return adoptedOrigin ?? performance.timeOrigin
}

/** Returns `now()` minus this thread's `performance.now()`. */
export function clockOrigin(): number {
  return steadyOrigin() + dateAheadMs()
}

/** Returns `now()` minus `steadyNow()`. */
export function dateAheadMs(): number {
  return dateAhead[0] as number
}

/** Returns the wall clock minus `steadyNow()`. That is `dateAheadMs()`, unless the wall clock was set or the machine has slept since `readDate`. */
export function wallAheadMs(): number {
  // The thread may be interrupted between two readings, so they only give a range.
  const [before, wall, after] = [steadyNow(), Date.now(), steadyNow()]
  const [least, most] = [wall - after, wall - before]
  if (dateAheadMs() >= least - SAME_MS && dateAheadMs() <= most + SAME_MS) return dateAheadMs()
  return Math.round((least + most) / 2)
}

/** Sets `now()` to the wall clock. Only call it before a plan. */
export function readDate(): void {
  dateAhead[0] = wallAheadMs()
}

/** Returns this thread's clock, for `adoptClock`. */
export function shareClock(): SharedClock {
  return { origin: steadyOrigin(), dateAhead }
}

/** Makes this thread use the clock of another one. */
export function adoptClock(clock: SharedClock): void {
  adoptedOrigin = clock.origin
  dateAhead = clock.dateAhead
}
