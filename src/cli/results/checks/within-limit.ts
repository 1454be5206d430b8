/** The check `within_limit`: a step of a load curve was within its limit. Its text is the answer of the stage. Pure. */

import {
  type AnswerPoint,
  type Cause,
  causeOf,
  outsideValues,
  readingIn,
  type StageOutline,
  stepValues,
} from '../../model/mod.ts'

/** One claim for each part. `metrics`: those of the stage, its headline first. `isCutShort`: some steps have no results. */
export function withinLimit(
  { p99Us, isSearch }: NonNullable<StageOutline['limit']>,
  points: readonly AnswerPoint[],
  metrics: readonly string[],
  isCutShort: boolean,
): Cause[] {
  const limit = { limit: p99Us, unit: 'us' } as const
  const parts = [...Map.groupBy(points, ({ part }) => part).values()]
  return (parts.length === 0 ? [[]] : parts).map((part: readonly AnswerPoint[]): Cause => {
    const of = { p99Us, part: parts.length > 1 ? part[0]?.part : undefined }
    const chosen = part.find(({ isChosen, isWhole }) => isChosen && isWhole)
    const outside = part.findLast((point) => point.outside !== undefined)
    if (chosen === undefined) {
      const code = outside === undefined || isCutShort ? 'NO_STEP_YET' : 'NO_STEP_WITHIN'
      return causeOf(code, { ...of, ...stepValues(outside?.steps ?? []), ...outsideValues(outside?.outsideBy) }, limit)
    }
    const curve = part.filter(({ steps }) => steps[1]?.value === chosen.steps[1]?.value)
    const isEnded = curve.some(({ ended }) => ended !== '')
    const isBounded = curve.some((point) => point.outside !== undefined)
    // Steps that never ran might have reached more.
    const isOpen = isSearch ? !isBounded || (isCutShort && !isEnded) : !isBounded && !isEnded && curve.at(-1) === chosen
    const value = readingIn(chosen.metrics, 'p99')?.value
    const [metric = ''] = metrics
    const best = { metric, [isOpen ? 'atLeast' : 'value']: readingIn(chosen.metrics, metric)?.value }
    const values = { ...of, ...stepValues(chosen.steps), ...best, ...(isSearch && !isOpen && gapAbove(chosen, curve)) }
    return causeOf('BEST_STEP', values, value === undefined ? limit : { ...limit, value })
  })
}

/** The search narrows its answer to 5 %, and rounds its rates. */
const NARROW = 1.06

/** If a search has used up its steps, the true limit may be anywhere below the next rate that was outside. */
function gapAbove(chosen: AnswerPoint, curve: readonly AnswerPoint[]): { nextRate?: number } {
  const rateOf = ({ steps }: AnswerPoint): number => Number.parseFloat(steps[0]?.value ?? '')
  const above = curve.filter((one) => one.outside !== undefined && rateOf(one) > rateOf(chosen))
  const nextRate = Math.min(...above.map(rateOf))
  return above.length > 0 && nextRate > rateOf(chosen) * NARROW ? { nextRate } : {}
}
