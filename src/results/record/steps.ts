/** A run judges a curve at its best step. A contract that lists steps means each of them. Pure. */

import {
  type Cause,
  type Check,
  checksFrom,
  type MetricExpectation,
  type RunSummary,
  readingIn,
  type StageOutline,
} from '../../criteria/mod.ts'
import { appliesToEachStep, judgeLimitAtStep, keyOf } from '../checks/expectations.ts'
import { type Measurement, measurementsOf } from '../figures/measurement.ts'

/** A measurement that a record judges. */
export interface RecordedStep extends Measurement {
  /** What its interrupted iterations had found before the run was resumed. */
  readonly standing: readonly Cause[]
}

/** Returns the measurements that answer for the stages of a run, chosen or not. It leaves out the rounds that only come before the runs. */
export function recordedSteps(run: RunSummary): RecordedStep[] {
  const standing = (run.resumed ?? []).flatMap(({ causes }) => causes)

  return measurementsOf(run)
    .filter(({ answer, role }) => answer !== null && role === 'answer')
    .map((step) => ({ ...step, standing: standing.filter(({ sequence }) => step.sequences.includes(sequence)) }))
}

/**
 * Tells whether a limit applies to a point. It doesn't if a complete point lacks its operation, as with a limit on gets at a step or in a
 * part that has only puts.
 */
export function isAbout({ op }: MetricExpectation, { metrics, isWhole }: RecordedStep): boolean {
  if (op === null || !isWhole || metrics.length === 0) return true
  return readingIn(metrics, 'errors', op) !== undefined
}

/**
 * Tells whether a step of a fixed list must meet the limit, even if it isn't the best step. That is so for upper limits on latency, errors
 * and watched pauses, unless the step lacks the limit's operation.
 */
export function mustMeet(step: RecordedStep, limit: MetricExpectation): boolean {
  const limitsItsPauses =
    limit.metric === 'pause' && limit.side === 'below' && step.all.some((one) => one.watchesPauses)
  return (appliesToEachStep(limit) || limitsItsPauses) && isAbout(limit, step)
}

/** Judges one limit at one step, together with what that step's interrupted attempts had found, and returns the check. */
export function checkOfStep(stage: StageOutline, limit: MetricExpectation, step: RecordedStep): Check | undefined {
  const standing = step.standing.filter(({ check }) => check === keyOf(limit))
  return checksFrom(stage.name, [...judgeLimitAtStep(limit, step, stage.iterations), ...standing])[0]
}
