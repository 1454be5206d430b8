/** Which stages with `expected_tasks` have a warm-up, and how long they may take. */

import { expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../../src/plan/mod.ts'
import { timeNeeded } from '../../../src/plan/time-needed.ts'

const STAT = '{ op: stat, path: "d/*" }'

function planWith(keys: string, entries: string) {
  const stage = `{ type: hybrid, concurrency: 1, ${keys}, workload: [${entries}] }`
  return parsePlan(`target: file:///x/\nwarmup_period: 5s\nstages: [${stage}]`)
}

it.each([
  ['expected_tasks: 9', '{ op: put, path: d/, size: 1KiB }', 0],
  ['expected_tasks: 9, warmup_period: 2s', '{ op: mkdir, path: d/ }', 0],
  ['expected_tasks: 9', `${STAT}, { op: delete, path: "d/*" }`, 0],
  ['expected_tasks: 9', `${STAT}, { op: delete, path: "d/*", weight: 0 }`, 5000],
  ['expected_tasks: 9', '{ op: write, path: "d/*" }', 5000],
  ['versioned_tasks: 9', '{ op: put, path: d/, size: 1KiB }', 5000],
  ['warmup_period: 2s', '{ op: mkdir, path: d/ }', 2000],
])('%s with %s warms up for %i ms', (keys, entries, warmupMs) => {
  const plan = planWith(`max_duration: 10s, ${keys}`, entries)
  const stage = plan.stages.at(-1)

  expect(stage?.workFor('a', ['a'])).toMatchObject({ warmupMs })
  expect(stage?.expectedSeconds).toBe(10 + warmupMs / 1000)
  expect(describePlan(plan).notices.some((text) => /(has no|can't have a) warm-up/.test(text))).toBe(warmupMs === 0)
})

it.each([
  [STAT, 5 + 2],
  ['{ op: stat, path: "d/*", agents: [1], weight: 9 }, { op: stat, path: "d/*", agents: [2], io_rate: 1 }', 5 + 100],
])('the estimate for %s has the warm-up and the slowest agent', (entries, seconds) => {
  expect(timeNeeded(planWith('expected_tasks: 100', entries), ['a', 'b']).estimatedSeconds).toBe(seconds)
})
