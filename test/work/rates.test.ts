import { expect, it } from 'vitest'
import { missedOps, missedThroughput } from '../../src/work/rates.ts'

it.each([
  [94.6, 100, 95, 100],
  [4.637, 5, 4.64, 5],
  [99.96, 100, 99.96, 100],
  [999.6, 1000, 999.6, 1000],
  [1235.6, 1236, 1235.6, 1236],
  [100.2, 100.4, 100.2, 100.4],
])('%d of %d ops/s are shown as %d of %d', (exact, wanted, reached, planned) => {
  expect(missedOps(exact, wanted)).toEqual({ reached, planned })
})

it.each([
  [143.4, 143],
  [199.9, 199.9],
])('%d of 200 MB/s are shown as %d', (exact, moved) => {
  const rate = { amount: 200, unit: 'MB/s', unitBytes: 1e6 }
  expect(missedThroughput(rate, exact * 1e6)).toEqual({ moved, wanted: 200, unit: 'MB/s' })
})
