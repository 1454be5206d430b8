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
 * Returns the part with its fastest step as the chosen one, if it is a sweep with a knee; `judged` then has the step that `expect` judges.
 * Other parts are returned unchanged.
 */
export function withLeadingStep(part: ChartedPart): ChartedPart {
  const chosen = fastestAmong(part.points, part) ?? part.chosen
  if (chosen === part.chosen) return part

  const led = { ...part, chosen, judged: part.chosen }
  const headline = headlineOf(chosen, part.main, limitsOfHeadline(led))
  return { ...led, headline, isExpected: part.isExpected && headline?.name === part.headline?.name }
}

/**
 * Returns the plan's limits if the first of them may choose the headline's metric, and otherwise none. The latency of a sweep's fastest
 * step isn't judged, so as a headline it would look like a broken limit.
 */
export function limitsOfHeadline({ expect, judged, chosen }: ChartedPart): readonly MetricExpectation[] {
  const first = firstExpected(expect)
  return judged === undefined || isAlongSizes(chosen) || (first !== undefined && demandsRate(first)) ? expect : []
}

/** The fastest of these steps that wasn't overloaded. Undefined if there is none, or if the part keeps its answer as its headline. */
export function fastestAmong(steps: readonly Point[], { points, chosen, main }: ChartedPart): Point | undefined {
  // Curves with a latency limit, peaks and accelerators have no knee.
  if (!points.some(({ isKnee }) => isKnee) || turnsIn(chosen.steps).length > 0) return undefined

  const carried = steps.filter(
    ({ repeat, isWhole, outside, results }) =>
      repeat === chosen.repeat && isWhole && outside === undefined && !wasOverloaded(results),
  )
  return carried.toSorted((a, b) => rateOf(b, main) - rateOf(a, main))[0]
}

/** The knee of the curve that `step` is on, if the rate has levelled off there. `main`: the metrics of the answer. */
export function shownKnee<P extends AnswerPoint>(
  step: AnswerPoint,
  points: readonly P[],
  main: readonly string[],
): P | undefined {
  if (isAlongSizes(step)) return undefined

  const curve = points.filter(
    ({ part, repeat, steps }) =>
      part === step.part &&
      repeat === step.repeat &&
      steps.every(({ value }, at) => at === 0 || value === step.steps[at]?.value),
  )
  const knee = curve.find(({ isKnee }) => isKnee)
  if (knee === undefined) return undefined

  const later = curve.slice(curve.indexOf(knee) + 1)
  return later.some((one) => rateOf(one, main) > LEVEL_MAX * rateOf(knee, main)) ? undefined : knee
}

/** A larger size isn't more load, but another one. */
function isAlongSizes({ steps: [first] }: AnswerPoint): boolean {
  return first !== undefined && isSize(first)
}

/** By the metric that has chosen the knee. */
function rateOf({ metrics }: AnswerPoint, [metric = 'ops']: readonly string[]): number {
  return readingIn(metrics, metric)?.value ?? 0
}
