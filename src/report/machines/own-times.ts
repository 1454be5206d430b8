/** Finds the time in which an iteration measured: without its warm-up, and without the wait at its barriers. Pure. */

import type { TimedStage } from '../window/run-times.ts'
import type { Span } from '../window/types.ts'

/** A time for which the readings of machines are added up. */
export interface OwnTime extends Span {
  /** The time around it in which nothing else worked. A reading that reaches beyond this contains other work, such as a warm-up. */
  readonly clear: Span
}

/** Returns the measured time of each iteration that has one, by its sequence. */
export function ownTimesOf(stages: readonly TimedStage[]): Map<number, OwnTime> {
  const times = new Map<number, OwnTime>()

  for (const [at, stage] of stages.entries()) {
    const own = measuredSpanOf(stage)
    if (own.until <= own.from) continue

    const clear = {
      from: own.from > stage.from ? own.from : (stages[at - 1]?.until ?? Number.NEGATIVE_INFINITY),
      until: stages[at + 1]?.from ?? Number.POSITIVE_INFINITY,
    }
    times.set(stage.summary.sequence, { ...own, clear })
  }
  return times
}

/** Agents never start at the same instant, so a shorter time before the measurement isn't a warm-up, ms. */
const WARMUP_MS_MIN = 50

/** A measurement ends with its stage. Only fio reports other times, because it needs a moment to end. */
function measuredSpanOf({ summary, from, until, shiftMs }: TimedStage): Span {
  const partEnds = summary.agents.flatMap(({ parts = [], startedAt, offsetMs, isOffsetUnknown }) =>
    isOffsetUnknown === true ? [] : parts.map(({ afterMs, ms }) => startedAt + offsetMs + shiftMs + afterMs + ms),
  )
  const end = partEnds.length === 0 ? until : Math.min(until, Math.max(...partEnds))
  const start = end - 1000 * summary.seconds
  return { from: start - from < WARMUP_MS_MIN ? from : start, until: end }
}
