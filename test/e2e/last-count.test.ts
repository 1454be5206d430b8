/** A plan without a cleanup counts its puts at its end, whatever its last stage is. */

import { describe, expect, it } from 'vitest'
import { type Outcome, runOnBucket } from './faulty-puts.ts'

const PUT = { op: 'put', path: 'new/', size: 8192 }
const PUTS = { name: 'puts', type: 'hybrid', expected_tasks: 20, workload: [PUT] }
const CURVE = { ...PUTS, steps: { concurrency: [1, 2, 3, 4] }, stop_when: { gain_below: '100000%' } }
const CHECKPOINT = { name: 'save', type: 'checkpoint', size: 32_768, ranks: 4 }

const missingIn = ({ summary }: Outcome): unknown[] =>
  summary.stages.flatMap(({ causes }) =>
    causes.filter(({ code }) => code === 'PUTS_MISSING').map(({ values }) => values.count),
  )

it('a last step that is left out counts the puts', async () => {
  const { summary, codes } = await runOnBucket([CURVE], { fault: 'drop', every: 10 })
  expect(summary.stages.at(-1)?.skipped).not.toBe('')
  expect([summary.verdict, codes]).toEqual(['data_lost', ['PUTS_LOST']])
})

describe('puts are counted', { tags: ['soak'] }, () => {
  it.each([CURVE, CHECKPOINT])(
    '$name without a cleanup leaves nothing unchecked on a healthy bucket',
    async (stage) => {
      const { code, codes } = await runOnBucket([stage])
      expect([code, codes]).toEqual([0, []])
    },
  )

  it('after an optional last stage that fails', async () => {
    const failing = { type: 'custom', command: 'false', optional: true }
    expect(missingIn(await runOnBucket([PUTS, failing], { fault: 'drop', every: 10 }))).toEqual([4])
  })

  it('if they are the parts of a checkpoint without a cleanup', async () => {
    const outcome = await runOnBucket([CHECKPOINT], {
      intercept({ url = '' }, _, { objects }) {
        if (url.includes('list-type')) for (const key of objects.keys()) if (/rank-[01]$/.test(key)) objects.delete(key)
        return false
      },
    })
    expect([outcome.summary.verdict, missingIn(outcome)]).toEqual(['doubtful', [2]])
  })
})
