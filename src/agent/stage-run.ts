/** Runs one stage from its start, and tells how far it is. */

import { cancelledBeforeStart, NOT_BEGUN, now } from '../io/mod.ts'
import { failedStage } from '../results/reports/stage-result.ts'
import { unlessAborted } from '../shared/system/at-most.ts'
import type { Edition } from '../work/results/editions.ts'
import type { Row } from '../work/results/rows.ts'
import type { StageResult } from '../work/types.ts'
import { PROGRESS_INTERVAL_SECONDS } from './control/feed.ts'
import type { ReleasedStage, Start } from './stage-start.ts'

interface Listeners {
  /** Gets the time at which this process began to work, own clock, ms. */
  readonly onStarted: (at: number) => void
  readonly onEdition: (edition: Edition) => void
  /** Only if the plan keeps every sample. */
  readonly onSample: ((sample: Row) => void) | undefined
}

/**
 * Runs a released stage from `start`, after arming it if needed, and returns its result. Never rejects: an error or a cancellation gives a
 * failed result.
 */
export async function runFrom(
  start: Start,
  stage: ReleasedStage,
  { onStarted, onEdition, onSample }: Listeners,
): Promise<StageResult> {
  const { runtime, signal, onProgress } = stage
  const { sequence, members } = stage.event
  try {
    // The submitter's commands count from the load, and the first regular report comes too late for a command at 0 s.
    const hasCommands = runtime.submitterCommands(sequence).length > 0
    const tellsStart = hasCommands && runtime.waitsUntilArmed(sequence) && !runtime.planned(sequence)?.isDelayed

    const armed = await unlessAborted(signal, runtime.armer.arm(sequence, members, start.lateByMs))
    return await armed.run({
      startAt: start.startAt,
      offsetMs: start.offsetMs,
      hasMissedStart: start.isMissed === true,
      excusedMs: start.excusedMs ?? 0,
      signal,
      onStarted: (at) => {
        onStarted(start.isMissed === true ? now() : at + (start.lateByMs ?? 0))
        if (tellsStart) onProgress({ ...NOT_BEGUN, seconds: Math.max(1, now() - at) / 1000 })
      },
      onDelayed: () => onProgress(NOT_BEGUN),
      onProgress,
      onEdition,
      onSample,
      progressIntervalMs: PROGRESS_INTERVAL_SECONDS * 1000,
    })
  } catch (error) {
    const reason = signal.aborted ? cancelledBeforeStart() : error
    return failedStage(reason, now())
  }
}
