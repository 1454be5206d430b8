/** Which limits of a barrier apply, by the kind of stage and by what the plan writes. */

import { expect, it } from 'vitest'
import { limitRules } from '../../src/barrier/mod.ts'
import { parsePlan } from '../../src/plan/mod.ts'

const PUTS = 'workload: [{ op: put, path: new/, size: 1 }]'

function rulesOf(stage: string, barrier = '') {
  const { stages } = parsePlan(`target: null://x/\nstages: [{ ${stage}, barrier: { ${barrier} } }]`)
  return stages.map(({ spec }) => limitRules(spec.barrier)).at(-1)
}

it.each([
  ['type: prepare, ensure_objects: [{ base_uri: old/, count: 1, size: 1 }]', 'never'],
  ['type: cleanup', 'never'],
  [`type: hybrid, expected_tasks: 1, ${PUTS}`, 'never'],
  ['type: replay, log: /log.tsv', 'never'],
  ['type: execute, epochs: 1, workload: [{ op: get, path: "old/*" }]', 'never'],
  ['type: checkpoint, size: 1', 'never'],
  [`type: execute, duration: 1s, ${PUTS}`, 'unless_working'],
  ['type: custom, command: sync', 'unless_working'],
])('a written limit applies, and switches no other on: %s', (stage, byDefault) => {
  expect(rulesOf(stage)).toEqual({ timeout: byDefault, grace: byDefault })
  expect(rulesOf(stage, 'straggler_grace: 10s')).toEqual({ timeout: byDefault, grace: 'always' })
  expect(rulesOf(stage, 'agent_barrier_timeout: 2m')).toEqual({ timeout: 'always', grace: byDefault })
})
