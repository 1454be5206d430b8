/** A run judges a curve at its best step. A contract that lists steps means each of them. Pure. */

import {
  type AnswerPoint,
  type Cause,
  type Check,
  checksFrom,
  type MetricExpectation,
  type RunSummary,
  readingIn,
  type StageOutline,
  type StageSummary,
} from '../../criteria/mod.ts'
import { appliesToEachStep, type Chosen, judgeLimitAtStep, keyOf } from '../checks/expectations.ts'

/** A point of a stage's answer, with its iterations. */
export type MeasuredPoint = AnswerPoint &
  Chosen & {
    /** What its interrupted iterations had found before the run was resumed. */
    readonly standing: readonly Cause[]
  }

/**
 * Returns the points (figures of one step) that `run.answers` has for a stage, chosen or not, each with its iterations. It leaves out the
 * rounds that only come before the runs. `iterations`: those of the stage.
 */
export function pointsOf(stage: StageOutline, iterations: readonly StageSummary[], run: RunSummary): MeasuredPoint[] {
  const answering = new Set(stage.iterations.filter(({ role }) => role === 'answer').map(({ sequence }) => sequence))
  const among = (sequences: readonly number[]): StageSummary[] =>
    iterations.filter(({ sequence }) => sequences.includes(sequence))
  const standing = (run.resumed ?? []).flatMap(({ causes }) => causes)

  return run.answers
    .flatMap(({ points }) => points)
    .filter(({ sequences }) => sequences.some((one) => answering.has(one)))
    .map((point) => ({
      ...point,
      results: among(point.counted),
      all: among(point.sequences),
      standing: standing.filter(({ sequence }) => point.sequences.includes(sequence)),
    }))
}

/**
 * Tells whether a limit applies to a point. It doesn't if a complete point lacks its operation, as with a limit on gets at a step or in a
 * part that has only puts.
 */
export function isAbout({ op }: MetricExpectation, { metrics, isWhole }: MeasuredPoint): boolean {
  if (op === null || !isWhole || metrics.length === 0) return true
  return readingIn(metrics, 'errors', op) !== undefined
}

/**
 * Tells whether a step of a fixed list must meet the limit, even if it isn't the best step. That is so for upper limits on latency, errors
 * and watched pauses, unless the step lacks the limit's operation.
 */
export function mustMeet(step: MeasuredPoint, limit: MetricExpectation): boolean {
  const limitsItsPauses =
    limit.metric === 'pause' && limit.side === 'below' && step.all.some((one) => one.watchesPauses)
  return (appliesToEachStep(limit) || limitsItsPauses) && isAbout(limit, step)
}

/** Judges one limit at one step, together with what that step's interrupted attempts had found, and returns the check. */
export function checkOfStep(stage: StageOutline, limit: MetricExpectation, step: MeasuredPoint): Check | undefined {
  const standing = step.standing.filter(({ check }) => check === keyOf(limit))
  return checksFrom(stage.name, [...judgeLimitAtStep(limit, step, stage.iterations), ...standing])[0]
}
