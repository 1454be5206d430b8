/** The examples of the pages on plans and sweeps are valid plans that do what the pages say. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'
import { read } from './pages.ts'
import { savedPlan } from './readme.ts'

it.each([
  ['docs/guide/plans.md#', ['validation', 'prepare', 'execute', 'cleanup']],
  ['docs/guide/plans.md#stages', ['validation', 'prepare', 'execute', 'custom', 'execute', 'cleanup']],
  // One step for each size.
  ['docs/guide/sweeps.md#object-sizes', ['validation', 'prepare', 'execute', 'execute', 'execute', 'cleanup']],
  // At most 25 rounds, then five runs.
  ['docs/guide/sweeps.md#steady-state', ['validation', 'prepare', ...Array(30).fill('execute')]],
])('the plan of %s has the stages that the page describes', (section, stages) => {
  const [, plan = ''] = /```yaml\n([\s\S]*?)```/.exec(read(section)) ?? []
  expect(parsePlan(plan).stages.map(({ type }) => type)).toEqual(stages)
})

it('a search has the 24 steps that the page names', () => {
  const search = savedPlan('load.yaml').replace(/io_rate: \[.*\]/, 'io_rate: auto')
  expect(read('docs/guide/sweeps.md')).toMatch(/at\smost\s24\ssteps/)
  expect(parsePlan(search).stages.filter(({ type }) => type === 'execute')).toHaveLength(24)
})
