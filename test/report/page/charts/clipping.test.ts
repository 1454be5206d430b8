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

it('the peak with which a fixed rate catches up after a stall is cut off, but no other peak is', () => {
  const xs = [0, 1, 2, 3, 4, 5, 6, 7]
  const all = xs.map(() => true)
  const stalls = [{ from: 1.1, to: 3.1 }]

  const catchingUp = [[90, 5, 0, 800, 120, 90, 90, 90]]
  expect(clippingOf(xs, catchingUp, all, stalls)).toEqual({ highest: 120, peak: 800, parts: [{ from: 3, to: 4 }] })
  expect(clippingOf(xs, catchingUp, all)).toBeNull()
  expect(clippingOf(xs, [[90, 5, 0, 90, 90, 90, 800, 90]], all, stalls)).toBeNull()
  expect(clippingOf(xs, [[0, 0, 0, 800, 90, 0, 0, 0]], all, stalls)).toBeNull()
})
