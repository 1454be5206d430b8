/** From five runs of one test on, `--fail-above` compares levels, and takes the noise from all runs. */

import { expect, it } from 'vitest'
import { compareMany, type MeasuredRun } from '../../../src/report/mod.ts'
import { loggedRun, ONE_STAGE } from './generated.ts'
import { failsAbove } from './known-truth.ts'

/** This many rates around `level`, which vary by about 1 %. */
function around(level: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => level * (1 + 0.01 * Math.sin(at * at + 1)))
}

/** The seconds of each run are steady, so they alone would make every difference sure. */
function nights(rates: readonly number[], label?: string): MeasuredRun[] {
  return rates.map((rate) => loggedRun(Array(5).fill(rate), { label }))
}

it.each([
  ['a lucky oldest run', [108, 95, 103, 97, 105, 94, 101, 99, 95], false],
  ['an outlier in the middle', [...around(100, 5), 40, ...around(100, 5)], false],
  ['a slow newest run', [...around(100, 9), 85], true],
  ['a slow newest run after an outlier', [...around(100, 5), 40, ...around(100, 5), 85], true],
  ['a lower level', [...around(100, 9), ...around(85, 3)], true],
  ['a lower level whose newest run is just within the limit', [...around(100, 9), ...around(89, 5), 90.6], true],
  ['a lower level, and a newest run that has recovered', [...around(100, 9), ...around(80, 5), 99], false],
  ['a lower level, and a newest run that is only better', [...around(100, 9), ...around(70, 5), 85], true],
  ['a loss that is over', [...around(100, 9), ...around(80, 5), ...around(100, 3)], false],
  ['a loss that leaves a part of an earlier gain', [...around(100, 6), ...around(150, 6), ...around(120, 6)], false],
  ['a drift', around(100, 20).map((rate, at) => rate - at), true],
  ['half the rate of the oldest run, which is an outlier', [100, ...around(45, 6)], true],
  ['a rate of 0', [...around(100, 6), 0], true],
])('judges a history with %s', (_, rates, fails) => {
  expect(failsAbove(nights(rates), 0.1)).toBe(fails)
})

it("can't measure half the rate among runs that vary as much", () => {
  const { exit, judgement } = compareMany(nights([100, 60, 140, 70, 130, 45]), { failAbove: 0.1 })
  expect([exit, judgement?.changes[0]?.verdict]).toEqual([9, 'unsteady'])
})

it.each([
  ['a lower level', [104, 99, 98, 100, 99, 77, 81, 79], 21],
  ['a slow newest run', [103, 99, 98, 100, 99, 101, 100, 60], 40],
])('%s has one figure in the sentence, the table and the gate', (_, rates, percent) => {
  const { trend, table, judgement } = compareMany(nights(rates), { failAbove: 0.1 })

  expect(trend.text).toContain(`fell by ${percent} %`)
  expect(table.rows[0]?.cells.at(-1)?.difference?.change).toBeCloseTo(-percent / 100, 2)
  expect(judgement?.changes[0]?.change).toBe(table.rows[0]?.cells.at(-1)?.difference?.change)
})

it('a limit below 5 % fails a level that the trend calls the same', () => {
  const comparison = compareMany(nights([...around(100, 15), ...around(97, 15), 98.5]), { failAbove: 0.02 })

  expect(comparison.trend.series[0]?.changes).toEqual([])
  expect(comparison.judgement?.changes[0]).toMatchObject({ change: expect.closeTo(-0.03, 2), verdict: 'worse' })
})

it('the rows take their noise from all runs too', () => {
  const { table } = compareMany(nights([108, 95, 103, 97, 105, 94, 101, 99, 95]))
  expect(table.rows[0]?.cells.at(-1)?.difference).toMatchObject({ source: 'runs', answer: 'unknown' })
})

it("the usual noise of many nights doesn't count as varying widely", () => {
  const { trend } = compareMany(nights([108, 95, 103, 97, 112, 94, 101, 89, 95, 105, 99, 102]))
  expect(trend.text).toMatch(/^No lasting change in 12 runs/)
})

it('the history of the baseline leaves other groups out', () => {
  const runs = [...nights(around(100, 4), 'main'), ...nights(around(50, 6), 'trial'), ...nights([99], 'main')]
  expect(compareMany(runs, { failAbove: 0.1 }).judgement?.changes).toEqual([])
})

it('each load of a shell loop has its own history', () => {
  const write = { plan: ONE_STAGE.replace('name: read', 'name: write'), label: 'nightly' }
  const loop = (rate: number): MeasuredRun[] => [loggedRun(Array(5).fill(50), write), ...nights([rate], 'nightly')]

  expect(failsAbove([100, 80].flatMap(loop), 0.1)).toBe(true)
  expect(failsAbove([...around(100, 5), 80].flatMap(loop), 0.1)).toBe(true)
  expect(failsAbove(around(100, 6).flatMap(loop), 0.1)).toBe(false)
})
