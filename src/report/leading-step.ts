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
import { amountOf } from './study/varying.ts'

type Point = ChartedPart['chosen']

/** The rate hasn't levelled off if a later step is faster by more than this factor. */
const LEVEL_MAX = 1.25
/** A curve still rises if its last step has gained this share of what the added load would bring without any limit. */
const RISING_SHARE_MIN = 0.6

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

/**
 * Tells whether a higher step may reach more than `last`, the last of its curve: the rate has still grown nearly as much as the load. From
 * depth 8 to 64, twice the rate is no such sign, because the requests already queue somewhere.
 */
export function isStillRising(last: Point, { points, main }: ChartedPart): boolean {
  const before = curveOf(last, points).at(-2)
  if (before === undefined || !last.isWhole || wasOverloaded(last.results)) return false

  const moreLoad = loadOf(last) / loadOf(before)
  const moreRate = rateOf(last, main) / rateOf(before, main)
  return moreLoad > 1 && Number.isFinite(moreRate) && moreRate - 1 >= RISING_SHARE_MIN * (moreLoad - 1)
}

/**
 * Tells whether the highest load after a knee has raised the mean latency clearly, and by more than the rate. It hasn't if something else
 * holds the load back, such as a fixed rate or an entry's own concurrency.
 */
export function queuesAfter(knee: Point, { points, main }: ChartedPart): boolean {
  const last = curveOf(knee, points).at(-1)
  if (last === undefined || !(loadOf(last) > loadOf(knee))) return false

  const moreLatency = rateOf(last, ['mean']) / rateOf(knee, ['mean'])
  return moreLatency > LEVEL_MAX && moreLatency > rateOf(last, main) / rateOf(knee, main)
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

/** The value of a step's first setting. NaN if that is no amount, such as `sync: true`. */
function loadOf({ steps: [first] }: AnswerPoint): number {
  return amountOf(first?.value) ?? Number.NaN
}

/** A larger size isn't more load, but another one. */
function isAlongSizes({ steps: [first] }: AnswerPoint): boolean {
  return first !== undefined && isSize(first)
}

/** By the metric that has chosen the knee. */
function rateOf({ metrics }: AnswerPoint, [metric = 'ops']: readonly string[]): number {
  return readingIn(metrics, metric)?.value ?? 0
}
