import { expect, it } from 'vitest'
import { withExpiry } from '../../../../src/results/folder/migrations/expiry.ts'
import { planOf, summaryOf } from '../../runs.ts'

it.each([
  [11, 'access was denied (400 ExpiredToken)', true],
  [11, 'access was denied (403 AccessDenied)', undefined],
  [12, 'access was denied (400 ExpiredToken)', undefined],
] as const)('in format %i, "%s" marks an iteration: %s', (format, failed, hasExpired) => {
  const summary = summaryOf(planOf('name: read, type: execute'), [{ seconds: 1, failed }])
  expect(withExpiry({ ...summary, format }).stages[0]?.hasExpired).toBe(hasExpired)
})
