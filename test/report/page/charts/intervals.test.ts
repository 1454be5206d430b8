import { expect, it } from 'vitest'
import { placeOfEvent } from '../../../../src/report/page/charts/intervals.ts'

const ORIGIN = 1e12
const kill = { at: ORIGIN + 4500, ms: 250 }

it('shades a kill between two stages for exactly its takeover', () => {
  expect(placeOfEvent(kill, [{ to: 4 }, { to: 9 }], ORIGIN)).toEqual({ from: 4.5, to: 4.75 })
})

it('begins the shade of a kill after the last stage within the chart', () => {
  expect(placeOfEvent(kill, [{ to: 4 }], ORIGIN).from).toBe(4)
})
