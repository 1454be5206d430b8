/** Compares the answer of a stage with what its plan expects. Pure. */

import { type Answer, type AnswerPoint, type MetricExpectation, metricOf, readingIn } from '../../model/mod.ts'
import { formatValue, withoutZeros } from '../../shared/format.ts'

type Point = Pick<AnswerPoint, 'part' | 'metrics' | 'steps' | 'isWhole'>

/** Judges each part that has the operation or the metric. If no part has it, the expectation isn't met. */
export function judgeExpectations<P extends Point>(
  expectations: readonly MetricExpectation[],
  chosen: readonly P[],
): Map<P, Answer['expectations']> {
  const whole = chosen.filter(({ isWhole }) => isWhole)
  const judged = new Map<P, Answer['expectations']>()
  for (const expectation of expectations) {
    const { metric, op } = expectation
    // Every part with the operation has `errors`, also if none of them succeeded.
    const sign = metricOf(metric)?.ofOp === undefined ? metric : 'errors'
    const concerned = whole.filter(({ metrics }) => readingIn(metrics, sign, op) !== undefined)
    // A part that didn't run to its end may be the one that has it.
    const lacking = whole.length === chosen.length ? whole.slice(-1) : []
    for (const point of concerned.length > 0 ? concerned : lacking) {
      const result = judge(expectation, point)
      // Several parts may have the same metrics, so each result names its part.
      if (concerned.length > 1) result.value += ` in ${point.part}`
      judged.set(point, [...(judged.get(point) ?? []), result])
    }
  }
  return judged
}

function judge({ metric, op, side, limit }: MetricExpectation, point: Point): Answer['expectations'][number] {
  const { title = metric, unit = 'count', ofOp } = metricOf(metric) ?? {}
  const steps = point.steps.map(({ setting, value }) => `${setting} ${value}`).join(', ')
  // A rate just below its limit must not look equal to it, so it keeps all digits.
  const shown = (value: number) => withoutZeros(formatValue(value, unit === 'ops/s' && value >= 100 ? 'count' : unit))
  const text = `${op === null ? '' : `${op} `}${title} ${side} ${shown(limit)}`
  const value = readingIn(point.metrics, metric, op)?.value
  if (value === undefined) return { text, value: ofOp === undefined ? 'not measured' : 'no operations', isMet: false }
  // "Below 0" means none.
  const isMet = side === 'above' ? value > limit : value < limit || value === 0
  return { text, value: shown(value) + (steps === '' ? '' : ` at ${steps}`), isMet }
}
