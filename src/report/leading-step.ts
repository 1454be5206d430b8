/**
 * Which step of a sweep people see first, and whether they see its knee. The results only say which step `expect` judges: that is the
 * knee, which may have half of the rate that the sweep has reached. Pure.
 */

import {
  type AnswerPoint,
  demandsRate,
  firstExpected,
  headlineOf,
  type MetricExpectation,
  readingIn,
  turnsIn,
} from '../criteria/mod.ts'
import { wasOverloaded } from '../results/mod.ts'
import type { ChartedPart } from './charts.ts'

type Point = ChartedPart['chosen']

/** The rate hasn't levelled off if a later step is faster by more than this factor. */
const LEVEL_MAX = 1.25

/** Tells whether a step's setting is the size of objects or blocks. */
export function isSize({ setting }: AnswerPoint['steps'][number]): boolean {
  return setting === 'size' || setting === 'block_size'
}

/**
 * Returns a stage's results with the fastest step that wasn't overloaded as `chosen` and as the source of the headline, if the stage is a
 * sweep with a knee. `judged` then keeps the formerly chosen step, which `expect` judges. Other results are returned unchanged.
 */
export function withLeadingStep(part: ChartedPart): ChartedPart {
  const chosen = fastestAmong(part.points, part) ?? part.chosen
  if (chosen === part.chosen) return part

  const led = { ...part, chosen, judged: part.chosen }
  const headline = headlineOf(chosen, part.main, limitsOfHeadline(led))
  return { ...led, headline, isExpected: part.isExpected && headline?.name === part.headline?.name }
}

/**
 * Returns the stage's `expect` limits, of which the first chooses the headline's metric. Empty if the headline shows a sweep's fastest step
 * instead of the judged one, where a latency would look like a broken limit. A sweep of sizes, or a first limit that asks for a minimum
 * rate, keeps the limits even then.
 */
export function limitsOfHeadline({ expect, judged, chosen }: ChartedPart): readonly MetricExpectation[] {
  const first = firstExpected(expect)
  return judged === undefined || isAlongSizes(chosen) || (first !== undefined && demandsRate(first)) ? expect : []
}

/**
 * Returns the fastest of these steps that ran to its end and wasn't overloaded. Undefined if there is none, if the stage has no knee, or if
 * its steps let agents or endpoints take turns.
 */
export function fastestAmong(steps: readonly Point[], { points, chosen, main }: ChartedPart): Point | undefined {
  // Curves with a latency limit, peaks and accelerators have no knee.
  if (!points.some(({ isKnee }) => isKnee) || turnsIn(chosen.steps).length > 0) return undefined

  // A step that lacks an agent might have been the fastest.
  if (points.some(({ lacksAgents }) => lacksAgents !== undefined)) return undefined

  const carried = steps.filter(
    ({ repeat, isWhole, outside, results }) =>
      repeat === chosen.repeat && isWhole && outside === undefined && !wasOverloaded(results),
  )
  return carried.toSorted((a, b) => rateOf(b, main) - rateOf(a, main))[0]
}

/**
 * Returns the knee of the load curve that `step` is on. Undefined if the curve has none, if it steps through sizes, or if a later step is
 * more than 25 % faster, so that the rate hasn't levelled off. `main`: the stage's metrics, of which the first is that rate.
 */
export function shownKnee<P extends AnswerPoint>(
  step: AnswerPoint,
  points: readonly P[],
  main: readonly string[],
): P | undefined {
  if (isAlongSizes(step)) return undefined

  const curve = curveOf(step, points)
  const knee = curve.find(({ isKnee }) => isKnee)
  if (knee === undefined) return undefined

  const later = curve.slice(curve.indexOf(knee) + 1)
  return later.some((one) => rateOf(one, main) > LEVEL_MAX * rateOf(knee, main)) ? undefined : knee
}

/** The steps that differ from this one only in their first setting, in the order in which they ran. */
function curveOf<P extends AnswerPoint>(step: AnswerPoint, points: readonly P[]): P[] {
  return points.filter(
    ({ part, repeat, steps }) =>
      part === step.part &&
      repeat === step.repeat &&
      steps.every(({ value }, at) => at === 0 || value === step.steps[at]?.value),
  )
}

/** A larger size isn't more load, but another one. */
function isAlongSizes({ steps: [first] }: AnswerPoint): boolean {
  return first !== undefined && isSize(first)
}

/** By the metric that has chosen the knee. */
function rateOf({ metrics }: AnswerPoint, [metric = 'ops']: readonly string[]): number {
  return readingIn(metrics, metric)?.value ?? 0
}
