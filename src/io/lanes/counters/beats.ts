/** When the thread that looks after lanes on files collects their counters, unless a lane calls it earlier. Pure. */

import type { LaneWork } from '../../../work/lanes/lane-plan.ts'
import { isWorkload, UNTIMED } from '../../../work/lanes/lane-plan.ts'
import { READING_MS } from '../../../work/limits.ts'

const BEAT_MS = 20
/** A beat comes this many ms before the engine reads the counters, so that all samples cover the same time. */
const LEAD_MS = 3

/**
 * Returns the ms until the counters of lanes on files are next collected (a beat), usually at the next multiple of BEAT_MS. `sinceStart`:
 * ms since the start of the stage.
 * `isFlowing`: every kind of operation succeeds, so nobody looks for the end of a pause. If samples coincide with the engine's readings,
 * there is then only one beat well before each reading, and one just before each sample.
 */
export function untilBeat(sinceStart: number, work: LaneWork, isFlowing: boolean): number {
  const at = Math.max(0, sinceStart + LEAD_MS)
  const until = (from: number, every: number): number => every - ((at - from) % every)
  const { warmupMs, perfLogIntervalMs } = isWorkload(work) ? work : UNTIMED
  const samplesAtReadings = warmupMs % READING_MS === 0 && perfLogIntervalMs % READING_MS === 0 && perfLogIntervalMs > 0
  if (!isFlowing || !samplesAtReadings) return until(0, BEAT_MS)
  // Samples are counted anew from the end of the warm-up.
  const untilSample =
    at < warmupMs ? Math.min(warmupMs - at, until(0, perfLogIntervalMs)) : until(warmupMs, perfLogIntervalMs)
  return Math.min(until(-BEAT_MS, READING_MS), untilSample)
}
