/** Messages and bytes of a barrier grow linearly with its members. `npm run lab -- sim-scale` tries up to a thousand. */

import { expect, it } from 'vitest'
import { describeEnding, judge } from '../../src/barrier/mod.ts'
import { barrierSpec } from '../barrier/plans.ts'
import { costOf, excess, RESULT_BYTES } from './scale.ts'

it.each([10, 50, 250])('a barrier of %i members takes at most six messages per member', (count) => {
  const cost = costOf(count)
  expect(excess(cost)).toBeUndefined()
  expect(cost.messages / count).toBeGreaterThan(4)
})

it.each([2, 3, 4, 5, 8, 9, 32])('the busiest of %i members sends at most three times the results of all', (count) => {
  const times = costOf(count).busiestBytes / count / RESULT_BYTES
  expect(times).toBeGreaterThan(1)
  expect(times).toBeLessThanOrEqual(3)
})

it('the reason of an abort fits into a message, however many members it blames', () => {
  const standings = Array.from(
    { length: 400 },
    (_, at) => ({ peer: `p${at}`, name: `storage-client-${at}`, state: 'failed', readyAt: 0 }) as const,
  )
  const verdict = judge(barrierSpec('all_or_nothing'), standings, 1)
  const ending = verdict.kind === 'abort' ? verdict.ending : null
  expect(describeEnding(ending)).toMatch(/^.{50,500} and 392 more$/)
  expect(JSON.stringify(ending).length).toBeLessThan(600)
})
