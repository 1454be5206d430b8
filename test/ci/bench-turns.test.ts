/** Benchmarks only state ratios that repeat. */

import { expect, it } from 'vitest'
import { describeRatio, ratiosOf, takeTurns } from '../../bench/turns.ts'

it('makes two runs, and reverses the order in every second turn', async () => {
  let calls = 0
  const next = () => ++calls

  expect(await takeTurns([next, next], 2)).toEqual([
    [1, 4, 5, 8],
    [2, 3, 6, 7],
  ])
})

it('states a ratio that repeats, in spite of one odd turn', () => {
  expect(describeRatio([0.7, 0.72, 2, 0.74, 0.76, 0.75], [1, 1.04])).toBe('0.74 (0.72, 0.75)')
})

it.each([
  ['the runs disagree', [0.63, 1.58], [1, 1]],
  ['Paceline differs from itself', [0.7, 0.7], [0.8, 0.8]],
  ['the second run is missing', [0.7], [1]],
  ['the peer has no figures', ratiosOf([5, 5], []), [1, 1]],
  ['Paceline was not compared with itself', [0.7, 0.7], []],
])('calls it noise if %s', (_, ratios, toItself) => {
  expect(describeRatio(ratios, toItself)).toMatch(/^noise /)
})
