import { expect, test } from 'vitest'
import { atLeast, type Bounds, describeBounds, exactly, judgeBounds } from '../../src/criteria/bounds.ts'
import { formatSeconds, formatTenths } from '../../src/shared/format.ts'

const why = { code: 'LIMIT_STILL_OPEN' } as const
const RANGE: Bounds = { lower: 2, upper: 15, widenedBy: why }

test.each([
  ['below', 20, { is: 'met' }],
  ['below', 15, { is: 'unchecked', why }],
  ['below', 5, { is: 'unchecked', why }],
  ['below', 2, { is: 'broken' }],
  ['above', 1, { is: 'met' }],
  ['above', 2, { is: 'unchecked', why }],
  ['above', 15, { is: 'broken' }],
] as const)('2 to 15 s, with the limit "%s %d s"', (side, limit, judgement) => {
  expect(judgeBounds(RANGE, { side, limit })).toEqual(judgement)
})

test('an open figure never meets an upper limit, and never breaks a lower one', () => {
  expect(judgeBounds(atLeast(3, why), { side: 'below', limit: 1e9 })).toEqual({ is: 'unchecked', why })
  expect(judgeBounds(atLeast(3, why), { side: 'above', limit: 1e9 })).toEqual({ is: 'unchecked', why })
})

test('a limit of "below 0" means none', () => {
  expect(judgeBounds(exactly(0), { side: 'below', limit: 0 })).toEqual({ is: 'met' })
  expect(judgeBounds(exactly(0.1), { side: 'below', limit: 0 })).toEqual({ is: 'broken' })
})

test('bounds read as one value, a range, or "at least"', () => {
  expect(describeBounds(exactly(6.9), formatTenths)).toBe('6.9 s')
  expect(describeBounds({ lower: 6.9, upper: 6.92 }, formatTenths)).toBe('6.9 s')
  expect(describeBounds(RANGE, formatTenths)).toBe('2 to 15 s')
  expect(describeBounds(atLeast(3.9), formatTenths)).toBe('at least 3.9 s')
  expect(describeBounds({ lower: 0.8, upper: 15 }, formatSeconds)).toBe('800 ms to 15.0 s')
  expect(describeBounds({ lower: 65, upper: 125 }, formatSeconds)).toBe('1m 05s to 2m 05s')
})
