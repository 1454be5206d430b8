/** What the probe's readings say about a span of time. Pure. */

import { sum } from '../../../src/shared/numbers.ts'
import type { Reading } from './probe.ts'
import { coveredMs, lengthOf, overlapMs, type Span } from './spans.ts'

/** Shorter waits within a reading of 100 ms are usual: on an idle machine, agents with one schedule wake at the same moments. */
const USUAL_WAIT_MS = 25
/** Paceline calls CPUs saturated from 0.95 on. The probe's readings begin and end at other moments. */
export const SATURATED_SHARE = 0.85
/** A calm machine starves no process for longer within any second. The least that causes a doubt is 5 % of a load of 6 s. */
const CALM_MS = 250

/**
 * Returns the times in which a process was ready to run and got no CPU. Linux only counts a wait when it is over, so each span ends with
 * its reading, and may begin long before it.
 */
export function starvationOf(name: string, readings: readonly Reading[]): Span[] {
  return readings.flatMap(({ until, waitedMs, stolenMs }) => {
    const ms = (waitedMs[name] ?? 0) + stolenMs
    return ms > USUAL_WAIT_MS ? { from: until - ms, until } : []
  })
}

/** Returns the share of the machine's CPU time that wasn't idle during a span. */
export function busyShareIn(span: Span, readings: readonly Reading[]): number {
  return sum(readings, (reading) => reading.busy * overlapMs(reading, span)) / Math.max(1, lengthOf(span))
}

/** Tells whether the machine had CPU time to spare during a span, and gave it to these processes. Without readings, that is unknown. */
export function wasCalm(span: Span, names: readonly string[], readings: readonly Reading[]): boolean {
  if (coveredMs(readings, span) < 0.99 * lengthOf(span) || busyShareIn(span, readings) >= SATURATED_SHARE) return false

  return names.every((name) => {
    const starved = starvationOf(name, readings).filter((one) => overlapMs(one, span) > 0)
    return starved.every(({ until }) => coveredMs(starved, { from: until - 1000, until }) <= CALM_MS)
  })
}
