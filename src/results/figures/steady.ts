/** Whether the rate of a stage that runs in rounds has settled, by the rule of SNIA's tests of solid-state storage. Pure. */

import type { AnswerPoint, StageOutline } from '../../criteria/mod.ts'
import { formatShare } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'

type Steadiness = NonNullable<AnswerPoint['steady']>

/**
 * Returns whether a rate has become steady by SNIA's rule: the range and the slope of the last `rule.window` rates, as shares of their
 * mean, are within the rule's limits. It also returns these shares. `rates`: those of all rounds so far, in order. With too few, it isn't
 * steady.
 */
export function steadinessOf(rates: readonly number[], rule: NonNullable<StageOutline['steady']>): Steadiness {
  const { window, range: allowedRange, slope: allowedSlope } = rule
  const last = rates.slice(-window)
  const mean = sum(last) / last.length
  const [spread, rise] = last.length < 2 ? [0, 0] : [Math.max(...last) - Math.min(...last), Math.abs(riseOf(last))]
  const isSteady = last.length === window && mean > 0 && spread <= allowedRange * mean && rise <= allowedSlope * mean
  const [range, slope] = [spread / mean || 0, rise / mean || 0]
  return { rounds: rates.length, window, isSteady, range, slope, allowedRange, allowedSlope }
}

/** Says why a rate isn't steady: "range 24 %, allowed 20 %". */
export function describeUnsteady({ rounds, window, range, slope, allowedRange, allowedSlope }: Steadiness): string {
  if (rounds < window) return `${window} rounds with results are needed`
  if (range <= allowedRange && slope <= allowedSlope) return 'no operation succeeded'
  const [word, share, allowed] = range > allowedRange ? ['range', range, allowedRange] : ['slope', slope, allowedSlope]
  return `${word} ${formatShare(share)}, allowed ${formatShare(allowed)}`
}

/** How much the line that fits the values best rises from the first to the last. */
function riseOf(values: readonly number[]): number {
  const middle = (values.length - 1) / 2
  let [products, squares] = [0, 0]
  for (const [at, value] of values.entries()) {
    products += (at - middle) * value
    squares += (at - middle) ** 2
  }
  return (products / squares) * (values.length - 1)
}
