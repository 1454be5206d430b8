import { expect, it } from 'vitest'
import { axisTitle, describePeriod, timeTicks, windowOf } from '../../../src/report/page/clock.ts'

const ORIGIN = Date.parse('2027-01-08T17:23:41.250Z')
const DAY = 86_400

const texts = (from: number, to: number): string[] => timeTicks(ORIGIN, { from, to }, 5).map(({ text }) => text)

it('marks round times of the wall clock, and has the date at midnight', () => {
  expect(texts(0, 2)).toEqual(['17:23:41.500', '17:23:42.000', '17:23:42.500', '17:23:43.000'])
  expect(texts(0, 60)).toEqual(['17:23:45', '17:24:00', '17:24:15', '17:24:30'])
  expect(texts(0, DAY)).toEqual(['18:00', 'Jan 9', '06:00', '12:00'])
  expect(texts(0, 4 * DAY)).toEqual(['Jan 9', 'Jan 10', 'Jan 11', 'Jan 12'])
})

it('names both days of a period that spans midnight', () => {
  expect(axisTitle(ORIGIN, { from: 0, to: 60 })).toBe('2027-01-08, UTC')
  expect(axisTitle(ORIGIN, { from: 0, to: DAY })).toBe('2027-01-08 to 2027-01-09, UTC')
  expect(describePeriod(ORIGIN, { from: 0, to: DAY })).toBe('2027-01-08 17:23:41 to 2027-01-09 17:23:41 UTC')
})

it('writes a window that lies inside its first and its last row', () => {
  expect(windowOf(ORIGIN, { from: 10, to: 20 }, 1)).toBe('2027-01-08T17:23:52..2027-01-08T17:24:01')
  expect(windowOf(ORIGIN, { from: 10.003, to: 10.303 }, 0.1)).toBe('2027-01-08T17:23:51.260..2027-01-08T17:23:51.550')
})
