/** A stage that runs in rounds ends when its rate is steady. */

import { describe, expect, it } from 'vitest'
import { steadinessOf } from '../../../src/results/figures/steady.ts'

const RULE = { window: 5, range: 0.2, slope: 0.1 }

/** Operations per second of a disk, one value per minute, from public data. */
const MINUTES = [
  ...[79617, 79793, 79661, 79704, 79483, 79454, 79556, 79343, 79049, 78776, 78029, 78023, 77554],
  ...[77225, 76945, 67886, 65353, 64239, 62856, 61628, 60328, 58853, 72292, 79839, 79852, 79879],
]

describe('the rule for a steady rate', () => {
  it('finds the steady windows of a real disk', () => {
    const ends = MINUTES.flatMap((_, at) => (steadinessOf(MINUTES.slice(0, at + 1), RULE).isSteady ? [at + 1] : []))
    expect(ends).toEqual([5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 20, 21, 22])
  })

  it.each([
    ['a range of exactly 20 %', [90, 100, 110, 100, 100], true],
    ['a wider one', [89, 100, 111, 100, 100], false],
    ['a slope of exactly 10 %', [95, 97.5, 100, 102.5, 105], true],
    ['a steeper one', [94, 97, 100, 103, 106], false],
    ['one that falls', [106, 103, 100, 97, 94], false],
    ['fewer rounds than the window', [100, 100, 100, 100], false],
  ])('has limits: %s', (_, rates, steady) => {
    expect(steadinessOf(rates, RULE).isSteady).toBe(steady)
  })
})
