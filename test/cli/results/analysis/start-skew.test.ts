/** Notes of a stage name the agents that started late. */

import { expect, it } from 'vitest'
import { startsApart } from '../../../../src/cli/results/checks/in-step.ts'

const skewNotes = (startSpreadMs: number | null, seconds: number) =>
  startsApart({ startSpreadMs, seconds }).map(({ text }) => text)

it('starts 3.4 s apart in a stage of 3 s are reported, a few milliseconds are not', () => {
  expect(skewNotes(3400, 3)).toEqual([expect.stringContaining('started up to 3.4 s apart in a stage of 3 s')])
  expect(skewNotes(12, 3)).toEqual([])
})

it('a skew in a long stage, or in a stage without rates, is not reported', () => {
  expect(skewNotes(400, 60)).toEqual([])
  expect(skewNotes(400, 0.05)).toEqual([])
  expect(skewNotes(null, 60)).toEqual([])
})
