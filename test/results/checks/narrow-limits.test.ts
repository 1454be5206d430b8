/** Limits on each agent, on one workload entry, and on scaling. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../../src/plan/mod.ts'
import { overviewOf, renderOverview } from '../../../src/report/mod.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'
import { statsOf, type Work } from '../samples.ts'

const agents = ['a', 'b']
const idle: Work = { seconds: 1, result: { stats: [] } }

function checkOf(
  keys: string,
  ...[works, changes]: [Parameters<typeof summaryOf>[1], Parameters<typeof summaryOf>[2]?]
) {
  return summaryOf(planOf(`type: execute, ${keys}`), works, changes).checks.find(({ name }) =>
    /_(above|below)$/.test(name),
  )
}

it.each([
  ['ops_above: 5', gets(10), 'held', '10 on b'],
  ['ops_above: 50', gets(10), 'broken', '10 on b'],
  ['get: { p99_below: 5ms }', gets(1, 20), 'broken', '20 ms on b'],
  ['ops_above: 5', idle, 'unchecked', 'b has no value'],
])('each_agent: { %s } judges the worst agent', (limit, work, result, text) => {
  const check = checkOf(`expect: { each_agent: { ${limit} } }`, [[gets(1000), work]], { agents })
  expect(check).toMatchObject({ result, text: expect.stringContaining(text) })
})

it('a lost agent leaves a limit on each agent unchecked', () => {
  const last = { works: { a: gets(100) }, policy: 'best_effort', excluded: [{ name: 'b', reason: 'dead' }] } as const
  const check = checkOf('expect: { each_agent: { ops_above: 5 } }', [gets(100)], { agents, last })
  expect(check).toMatchObject({ result: 'unchecked', causes: [{ code: 'LIMIT_LACKS_AGENTS' }] })
})

const EACH = 'expect: { each_agent: { p99_below: 5ms } }'
const ONLY_A = 'workload: [{ op: get, path: x, agents: [1] }]'
const skipped: Work = { seconds: 0, skipped: "b isn't in the run" }

it.each([
  ['is quick', '', [idle, gets(10)], 'held'],
  ['is slow', '', [idle, gets(10, 20)], 'broken'],
  ['does nothing', '', idle, 'unchecked'],
  ['does nothing, while the other one works', '', [gets(10), idle], 'unchecked'],
  ['is left out', '', skipped, 'unchecked'],
  ['has no entry', ONLY_A, idle, 'held'],
])('in turns, the second agent %s', (_, keys, second, result) => {
  const check = checkOf(`steps: { agent: [a, b] }, ${EACH}, ${keys}`, [[gets(10), idle], second], { agents })
  expect(check?.result).toBe(result)
})

it.each([
  [[idle, gets(10)], 'held'],
  [[idle, gets(10, 20)], 'broken'],
  [skipped, 'held'],
  [idle, 'unchecked'],
])('turns whose agents are chosen during the run judge the one that worked (%#)', (second, result) => {
  expect(checkOf(`steps: { agent: suspects }, ${EACH}`, [[gets(10), idle], second], { agents })?.result).toBe(result)
})

const ROLES = 'workload: [{ op: get, path: x, agents: [a] }, { op: stat, path: x, agents: [b] }]'
const stats: Work = { seconds: 1, result: { stats: [statsOf('stat', [MS])] } }

it.each([
  [`${ONLY_A}, ${EACH}`, [gets(10), idle], 'held'],
  [`${ONLY_A}, ${EACH}`, [idle, gets(10)], 'unchecked'],
  [`${ONLY_A}, ${EACH}`, [gets(10), gets(10, 20)], 'broken'],
  [`${ROLES}, ${EACH}`, [gets(10), idle], 'unchecked'],
  [`${ROLES}, expect: { each_agent: { get: { p99_below: 5ms } } }`, [gets(10), stats], 'held'],
  [`steps: { agents: [1] }, ${EACH}`, [gets(10), idle], 'held'],
  [`steps: { agents: [2] }, ${EACH}`, [gets(10), idle], 'unchecked'],
])('only the plan excuses an idle agent: %s (%#)', (keys, works, result) => {
  expect(checkOf(keys, [works], { agents })?.result).toBe(result)
})

const workload = `workload: [${['log', 'data', 'rare'].map((name) => `{ name: ${name}, op: get, path: x }`)}]`

it.each([
  ['log', 'held'],
  ['data', 'broken'],
  ['rare', 'unchecked'],
])('the limit of the entry %s is %s', (entry, result) => {
  const stats = Object.entries({ log: MS, data: 50 * MS }).map(([job, ns]) => ({
    ...statsOf('get', [ns]),
    job,
    seconds: 1,
  }))
  const check = checkOf(`${workload}, expect: { entries: { ${entry}: { p99_below: 5ms } } }`, [
    { seconds: 1, result: { stats } },
  ])
  expect(check).toMatchObject({ name: `entries.${entry}.p99_below`, result })
})

it.each([
  [gets(90), 'held'],
  [gets(60), 'broken'],
  [{ seconds: 0, skipped: 'too few agents' }, 'unchecked'],
])('efficiency_above compares the steps', (work, result) => {
  const keys = 'steps: { agents: [1, 2] }, expect: { efficiency_above: 80% }'
  expect(checkOf(keys, [[gets(100), idle], work], { agents })?.result).toBe(result)
})

it.each([
  ['entries: { log: { p99_below: 1s } }', 'no workload entry'],
  ['efficiency_above: 80%', 'needs steps'],
  ['each_agent: { pause_below: 3s }', 'unknown key'],
])('a plan with %s is refused', (limit, why) => {
  expect(() => parsePlan(planOf(`type: execute, expect: { ${limit} }`))).toThrow(why)
})

it.each([
  ['expect: { p50_below: 100ms }', 'broken', '300 ms at size 64KiB'],
  ['expect: { p50_below: 400ms }', 'held', '300 ms at size 64KiB'],
  ['expect: { ops_above: 50 }', 'held', 'at size 16KiB'],
  ['expect: { p50_below: 100ms }, stop_when: { p99_above: 200ms }', 'held', 'at size 16KiB'],
])('with a quick and a slow size, %s is %s', (keys, result, text) => {
  const sizes = 'workload: [{ op: put, path: x/ }], steps: { size: [16KiB, 64KiB] }'

  expect(checkOf(`${sizes}, ${keys}`, [gets(100, 5), gets(10, 300)])).toMatchObject({
    result,
    text: expect.stringContaining(text),
  })
})

it('the row of an entry shows the highest latency of all runs', () => {
  const runWith = (ms: number): Work => {
    const stats = Object.entries({ log: ms * MS, data: MS }).map(([job, ns]) => ({
      ...statsOf('get', [ns]),
      job,
      seconds: 1,
    }))
    return { seconds: 1, result: { stats } }
  }
  const plan = planOf(`type: execute, ${workload}, repeat: 3, steps: { concurrency: [1, 2] }`)

  const text = renderOverview(overviewOf(summaryOf(plan, [5, 900, 5, 5, 5, 5].map(runWith))), { width: 160 })
  expect(text).toMatch(/log: get .* 900 ms/)
})
