/**
 * A lower limit on the rate asks what the storage can do, so one step is enough for it. If the knee has 50 ops/s and a later step 80,
 * that step meets `ops_above: 65`, unless it breaks another limit. Pure.
 */

import { demandsRate, type MetricExpectation, readingIn, resultOf } from '../../criteria/mod.ts'
import { answerKeyOf, type Point } from '../figures/curves.ts'
import { type Gaps, isAbout, judgeExpectations } from './expectations.ts'

/**
 * For each chosen step that misses a lower limit on the rate, finds the first step of its curve that meets all limits, and sets
 * `provesRate` in that point. `headline`: the metric that chose the steps.
 */
export function markRateSteps(
  points: readonly Point[],
  limits: readonly MetricExpectation[],
  headline: string,
  gaps: Gaps,
): void {
  // Work that is missing elsewhere in the stage is the same for all steps, and counts when the limit is judged.
  const ofStep = { ...gaps, iterations: [], lacking: [] }
  const meets = (step: Point, own: readonly MetricExpectation[]): boolean =>
    judgeExpectations(own, [step], ofStep).every(({ cause }) => resultOf(cause) === 'held')

  for (const steps of Map.groupBy(points, answerKeyOf).values()) {
    const own = limits.filter((limit) => steps.some((step) => isAbout(limit, step)))
    const answer = steps.find(({ isChosen }) => isChosen)
    if (answer === undefined || meets(answer, own.filter(demandsRate))) continue

    const proof = steps.find((step) => couldAnswer(step, headline) && meets(step, own))
    if (proof !== undefined) proof.provesRate = true
  }
}

/** A headline of 0 says that the step has failed its purpose, as with accelerators that weren't fed. */
function couldAnswer({ role, isWhole, outsideBy, metrics }: Point, headline: string): boolean {
  return role === 'answer' && isWhole && outsideBy === undefined && readingIn(metrics, headline)?.value !== 0
}
