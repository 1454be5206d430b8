import { expect, it } from 'vitest'
import {
  estimateOf,
  intervalOf,
  pairedRatio,
  studentT,
  typicalOf,
  unpooledRatio,
} from '../../../src/report/compare/statistics.ts'
import { Prng } from '../../sim/prng.ts'
import { normal } from './generated.ts'

it.each([
  [1, 0.05, 12.706],
  [2, 0.01, 9.925],
  [4, 0.05, 2.776],
  [8, 0.001, 5.041],
  [2, 0.0001, 99.99],
  [1000, 0.05, 1.962],
])("Student's t for %i degrees of freedom and a chance of %f is %f", (freedom, chance, t) => {
  expect(studentT(freedom, chance) / t).toBeCloseTo(1, 2)
})

it.each([
  [3, 3, 1],
  [10, 10, 1],
  [2, 10, 1],
  [5, 5, 4],
])(
  'the interval of %i and %i values covers their true ratio, if the second vary %i times as much',
  (few, many, factor) => {
    const random = new Prng(1)
    const estimate = (length: number, level: number, deviation: number) => {
      const values = Array.from({ length }, () => level * Math.exp(deviation * normal(random)))
      return estimateOf(typicalOf(values), values)
    }

    const intervals = Array.from({ length: 2000 }, () =>
      intervalOf(unpooledRatio(estimate(few, 100, 0.05), estimate(many, 130, 0.05 * factor)), 0.05),
    )
    const share = intervals.filter(({ low, high }) => low < 1.3 && high > 1.3).length / intervals.length
    expect(share).toBeGreaterThan(0.935)
    expect(share).toBeLessThan(0.995)
  },
)

it('gives a large ratio of pairs the same error as a small one', () => {
  const errorAt = (ratio: number): number =>
    pairedRatio(ratio, [100, 100, 100], [80 * ratio, 100 * ratio, 120 * ratio]).error

  expect(errorAt(0.03)).toBeCloseTo(errorAt(1))
})
