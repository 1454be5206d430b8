import { expect, it } from 'vitest'
import { clippingOf } from '../../../../src/report/page/charts/clipping.ts'

const XS = [0, 0.06, 1, 2]
const MEASURED = [false, false, true, true]

it('a fast prepare is cut off, and the highest measured value sets the scale', () => {
  const lines = [
    [9800, null, 600, 590],
    [3000, null, 200, 610],
  ]
  expect(clippingOf(XS, lines, MEASURED)).toEqual({ highest: 610, peak: 9800, parts: [{ from: 0, to: 0.06 }] })
})

it('nothing is cut off if it fits, or if no measured stage has a value', () => {
  expect(clippingOf(XS, [[620, null, 600, 590]], MEASURED)).toBeNull()
  expect(clippingOf(XS, [[9800, null, 0, null]], MEASURED)).toBeNull()
})
