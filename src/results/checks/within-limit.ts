/** The check `within_limit`: a step of a load curve was within the limit of `stop_when`. Its text is the answer of the stage. Pure. */

import {
  type AnswerPoint,
  type Cause,
  causeOf,
  outsideValues,
  readingIn,
  type StageOutline,
  stepValues,
} from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'

/** A search narrows its answer to 5 %, and rounds its rates. */
const NARROW = 1.06

type CurveLimit = NonNullable<StageOutline['limit']>

/** What is asked of one part of the stage. */
interface Question extends CurveLimit {
  /** The headline of the stage. */
  readonly metric: string
  /** Some steps have no results, or the wait for a lease may have ended the curve. */
  readonly isCutShort: boolean
  /** Its name, if the stage has several. */
  readonly part?: string | undefined
}

/**
 * Returns a cause for each part of a load curve, which names its best step within the limit of `stop_when`, or says that there is none.
 * `metrics`: those of the stage, its headline first.
 */
export function withinLimitCauses(
  limit: CurveLimit,
  points: readonly AnswerPoint[],
  metrics: readonly string[],
  isCutShort: boolean,
): Cause[] {
  const ofStage = { ...limit, metric: metrics[0] ?? '', isCutShort }
  if (points.length === 0) return [noStepWithin([], ofStage)]

  const parts = Map.groupBy(points, ({ part }) => part)
  return [...parts].map(([name, steps]) => {
    const question = { ...ofStage, part: parts.size > 1 ? name : undefined }
    const best = steps.find(({ isChosen, isWhole }) => isChosen && isWhole)

    if (best !== undefined) return bestStep(best, steps, question)
    return lackingStepIn(steps) ?? noStepWithin(steps, question)
  })
}

/**
 * Returns why a sweep has no answer, if a step that lacks an agent is the reason. Undefined if it has one, or if all its steps are outside
 * the limit.
 */
export function lackingStepIn(points: readonly AnswerPoint[]): Cause | undefined {
  const lacking = points.find(({ lacksAgents }) => lacksAgents !== undefined)
  const isOpen = !points.some(({ isChosen }) => isChosen) && points.some((one) => one.isWhole && !isOutside(one))
  if (lacking?.lacksAgents === undefined || !isOpen) return undefined

  return causeOf('STEP_LACKS_AGENTS', { ...stepValues(lacking.steps), missing: listed(lacking.lacksAgents) })
}

function noStepWithin(points: readonly AnswerPoint[], { p99Us, part, isCutShort }: Question): Cause {
  const last = points.findLast(isOutside)
  const code = last === undefined || isCutShort ? 'NO_STEP_YET' : 'NO_STEP_WITHIN'
  const values = { p99Us, part, ...stepValues(last?.steps ?? []), ...outsideValues(last?.outsideBy) }

  return causeOf(code, values, { limit: p99Us, unit: 'us' })
}

function bestStep(best: AnswerPoint, points: readonly AnswerPoint[], question: Question): Cause {
  const { p99Us, part, metric, isSearch } = question
  // With two settings, each value of the second has its own curve.
  const curve = points.filter(({ steps }) => steps[1]?.value === best.steps[1]?.value)

  const value = readingIn(best.metrics, metric)?.value
  const nextRate = isSearch ? distantRateAbove(best, curve) : undefined
  const reached = mayReachMore(best, curve, question) ? { atLeast: value } : { value, nextRate }

  const p99 = readingIn(best.metrics, 'p99')
  const values = { p99Us, part, ...stepValues(best.steps), metric, ...reached }
  return causeOf('BEST_STEP', values, { limit: p99Us, unit: 'us', ...(p99 && { value: p99.value }) })
}

/** Whether a step that never ran might have been better, so that the answer says "at least". */
function mayReachMore(best: AnswerPoint, curve: readonly AnswerPoint[], { isSearch, isCutShort }: Question): boolean {
  const hasCrossedLimit = curve.some(isOutside)
  const wasEndedByRule = curve.some(({ ended }) => ended !== '')

  // The search never found a rate that is too high.
  if (isSearch && !hasCrossedLimit) return true

  // The search was stopped while it narrowed its answer.
  if (isSearch) return isCutShort && !wasEndedByRule

  // The plan's list of steps ran out while they still got better.
  return !hasCrossedLimit && !wasEndedByRule && curve.at(-1) === best
}

/** A search may use up its steps with 400 ops/s within the limit and 800 outside it. The true answer is then anywhere below 800. */
function distantRateAbove(best: AnswerPoint, curve: readonly AnswerPoint[]): number | undefined {
  const rateOf = ({ steps }: AnswerPoint): number => Number.parseFloat(steps[0]?.value ?? '')
  const above = curve.filter((point) => isOutside(point) && rateOf(point) > rateOf(best))
  if (above.length === 0) return undefined

  const nextRate = Math.min(...above.map(rateOf))
  return nextRate > rateOf(best) * NARROW ? nextRate : undefined
}

function isOutside({ outsideBy }: AnswerPoint): boolean {
  return outsideBy !== undefined
}
