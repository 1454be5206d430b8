/** When the thread that looks after lanes on files collects their counters, unless a lane calls it earlier. Pure. */

import { READING_MS } from '../shared/limits.ts'
import type { LaneWork } from './jobs.ts'
import { isWorkload } from './lane-plan.ts'

const BEAT_MS = 20
/** A beat comes this many ms before the engine reads the counters, so that all samples cover the same time. */
const LEAD_MS = 3

/**
 * The time until the next beat, ms. `sinceStart`: of the stage. `isFlowing`: every kind of operation succeeds, so nobody looks for the end
 * of a pause. Then only the last two beats before each reading are left: the first one serves if the second is late.
 */
export function untilBeat(sinceStart: number, work: LaneWork, isFlowing: boolean): number {
  const at = Math.max(0, sinceStart + LEAD_MS)
  const samplesAtReadings =
    !isWorkload(work) || (work.warmupMs % READING_MS === 0 && work.perfLogIntervalMs % READING_MS === 0)
  const untilLastTwo = isFlowing && samplesAtReadings ? READING_MS - BEAT_MS - (at % READING_MS) : 0
  return Math.max(untilLastTwo, BEAT_MS - (at % BEAT_MS))
}
