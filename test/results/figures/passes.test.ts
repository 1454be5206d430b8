/** The writes and the verify reads of a fio job each have their own time. */

import { expect, it } from 'vitest'
import { planOf, summaryOf } from '../runs.ts'
import { statsOf, type Work } from '../samples.ts'

/** 300 writes from the start until `writeMs`, and then 300 reads in 1 s. */
function verified(writeMs: number): Work {
  const write = { ...statsOf('write', Array(300).fill(1e6)), pass: { fromMs: 0, ms: writeMs } }
  const read = { ...statsOf('read', Array(300).fill(1e6)), pass: { fromMs: writeMs, ms: 1000 } }
  const seconds = writeMs / 1000 + 1
  return { seconds, result: { seconds, stats: [read, write] } }
}

it('each kind has the rate of its pass, and the total that of both', () => {
  const plan = planOf('type: execute, expect: { each_agent: { ops_above: 200 } }')
  const { stages, checks } = summaryOf(plan, [verified(3000)])

  expect(stages[0]?.ops.map(({ opsPerSecond }) => opsPerSecond)).toEqual([300, 100])
  expect(stages[0]?.metrics.find(({ name, op }) => name === 'ops' && op === null)?.value).toBe(150)
  expect(checks.find(({ name }) => name.endsWith('ops_above'))).toMatchObject({ result: 'broken', value: 150 })
})

it("the reads of agents that verify at different times don't add up to a rate that nobody reached", () => {
  const { stages } = summaryOf(planOf('type: execute'), [[verified(2000), verified(3000)]], { agents: ['a', 'b'] })
  expect(stages[0]?.ops.map(({ opsPerSecond }) => opsPerSecond)).toEqual([300, 200])
})
