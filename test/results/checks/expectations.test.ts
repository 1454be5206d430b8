/** What a plan expects of a stage is compared with its answer. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../../src/plan/mod.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'
import { statsOf, type Work } from '../samples.ts'

function judged(keys: string, works: readonly Work[]) {
  const [answer] = summaryOf(planOf(keys), works).answers
  return answer?.expectations.map(({ text, value, isMet }) => [text, value, isMet])
}

// 100 gets in 2 s, of which the slowest takes 20 ms, 20 puts, 4 syncs that belong to them, and failures.
const stats = [
  statsOf('get', [...Array(99).fill(5 * MS), 20 * MS], 25),
  statsOf('put', Array(20).fill(50 * MS)),
  statsOf('sync', Array(4).fill(100 * MS), 1),
]

it.each([
  ['ops_above: 59', 'ops/s above 59', '60', true],
  ['ops_above: 60', 'ops/s above 60', '60', false],
  ['put: { ops_above: 5000 }', 'put ops/s above 5,000', '10', false],
  ['get: { p99_below: 10ms }', 'get p99 below 10 ms', '5 ms', true],
  ['p99_below: 10ms', 'p99 below 10 ms', '100 ms for syncs', false],
  ['p99_below: 60ms', 'p99 below 60 ms', '100 ms for syncs', false],
  ['p99_below: 101ms', 'p99 below 101 ms', '100 ms for syncs', true],
  ['sync: { errors_below: 20% }', 'sync errors below 20 %', '20 %', false],
  // Nobody can have fewer errors than none.
  ['put: { errors_below: 0% }', 'put errors below 0 %', '0 %', true],
  ['delete: { ops_above: 1 }', 'delete ops/s above 1', 'no operations', false],
])('%s: "%s" is %s', (keys, ...wanted) => {
  const works = [{ seconds: 2, result: { stats } }]
  expect(judged(`type: custom, command: x, expect: { ${keys} }`, works)).toEqual([wanted])
})

it('a latency is not met if no operation succeeded', () => {
  const works = [{ seconds: 1, result: { stats: [statsOf('get', [], 3)] } }]
  expect(judged('type: execute, expect: { p99_below: 1s }', works)).toEqual([['p99 below 1 s', 'no operations', false]])
})

it.each([
  [[7, 30, 8, 9, 7], '8 ms', true],
  [[7, 30, 31, 9], '19.5 ms', false],
])('the median of the runs %j counts', (times, value, isMet) => {
  const works = times.map((ms) => gets(10, ms))
  const keys = `type: execute, repeat: ${times.length}, expect: { p99_below: 10ms }`
  expect(judged(keys, works)).toEqual([['p99 below 10 ms', value, isMet]])
})

it('names the part if an expectation is about both saving and reading a checkpoint', () => {
  const works = [{ seconds: 1, result: { stats: [statsOf('put', [MS])] } }, gets(3)]
  const keys = 'name: save, type: checkpoint, size: 1MiB, expect: { ops_above: 2, put: { p99_below: 1s } }'
  expect(judged(keys, works)).toEqual([
    ['ops/s above 2', '1 in save', false],
    ['put p99 below 1 s', '1 ms', true],
    ['ops/s above 2', '3 in save-read', true],
  ])
})

function checkOf(keys: string, works: Parameters<typeof summaryOf>[1], changes: Parameters<typeof summaryOf>[2] = {}) {
  const { checks, verdict, answers } = summaryOf(planOf(`name: load, ${keys}`), works, changes)
  return { ...checks.find(({ name }) => /_(above|below)$/.test(name)), ofRun: verdict, answer: answers[0] }
}

const paused = (ms: number, isOpen = false): Work =>
  gets(10, 1, { pauses: ms === 0 ? [] : [{ op: 'get', fromMs: 0, ms, ...(isOpen ? { isOpen } : {}) }] })

it('a check has the key of the limit, the limit and the value', () => {
  expect(checkOf('type: execute, expect: { get: { p99_below: 10ms } }', [gets(10, 2)])).toMatchObject({
    ...{ stage: 'load', name: 'get.p99_below', result: 'held', ofRun: 'passed' },
    ...{ limit: 10_000, value: expect.closeTo(2000, -1), unit: 'us' },
  })
})

it.each([
  ['2s', 'broken'],
  ['30s', 'unchecked'],
])('a pause that lasts to the end of one of two runs is a lower bound: below %s is %s', (limit, result) => {
  const check = checkOf(`type: execute, repeat: 2, expect: { pause_below: ${limit} }`, [paused(0), paused(4000, true)])
  expect(check).toMatchObject({ result, value: 4, isLowerBound: true, ofRun: 'not_met' })
  expect(check.answer?.expectations).toMatchObject([{ value: 'at least 4 s in load-run-2', isMet: false }])
  expect(check.answer?.metrics.filter(({ name }) => name === 'pause')).toEqual([])
})

it('a pause in a round before the steady window counts', () => {
  const keys = 'type: execute, until_steady: { window: 2, at_most: 3 }, expect: { pause_below: 2s }'
  expect(checkOf(keys, [paused(3000), paused(0), paused(0)])).toMatchObject({ result: 'broken', value: 3 })
})

it.each([
  ['500ms', 0, 'unchecked'],
  ['500ms', 1500, 'broken'],
  ['1s', 0, 'held'],
])('pause_below: %s with a pause of %i ms is %s', (limit, ms, result) => {
  expect(checkOf(`type: execute, expect: { pause_below: ${limit} }`, [paused(ms)]).result).toBe(result)
})

it('a plan with a limit that is finer than pauses are measured gets a notice', () => {
  const noticesOf = (limit: string) => parsePlan(planOf(`type: execute, expect: { pause_below: ${limit} }`)).notices
  expect(JSON.stringify(noticesOf('500ms'))).toContain('only a pause of more than 1 s is measured')
  expect(noticesOf('1s')).toEqual([])
})

it('a run without a value is not left out of the median', () => {
  const failed = { seconds: 1, result: { stats: [statsOf('get', [], 3)] } }
  const check = checkOf('type: execute, repeat: 3, expect: { p99_below: 1s }', [gets(10), failed, gets(10)])
  expect(check).toMatchObject({ result: 'unchecked', text: expect.stringContaining('load-run-2 has no value') })
  expect(check.answer?.metrics.find(({ name }) => name === 'p99')).toMatchObject({ unknown: 1 })
})

it('a limit is unchecked if the work of an agent is missing', () => {
  const changes = {
    agents: ['a', 'b'],
    last: { works: { a: gets(10) }, excluded: [{ name: 'b', reason: 'dead' }] },
  } as const
  const check = checkOf('type: execute, expect: { p99_below: 1s }', [gets(10)], changes)
  expect(check).toMatchObject({
    result: 'unchecked',
    ofRun: 'not_met',
    text: expect.stringContaining('work of b is missing'),
  })
})

it('the limits of runs and stages that were not reached are unchecked', () => {
  const keys = 'type: execute, expect: { p99_below: 1s }'
  const plan = planOf(`name: first, repeat: 2, ${keys}`, `name: second, ${keys}`)
  const { checks, verdict } = summaryOf(plan, [gets(10)], { status: 'running' })
  expect(verdict).toBe('unfinished')
  expect(checks.filter(({ name }) => name === 'p99_below').map(({ result }) => result)).toEqual([
    'unchecked',
    'unchecked',
  ])
  expect(checks.filter(({ result }) => result === 'held')).toEqual([])
})

it('a pause limit is unchecked if operations are too slow to notice such a pause', () => {
  const slow = {
    seconds: 14,
    result: { stats: [statsOf('get', [...Array(10).fill(1000 * MS), 4000 * MS])], pauses: [] },
  }
  expect(checkOf('type: execute, expect: { pause_below: 2s }', [slow]).result).toBe('unchecked')
  expect(checkOf('type: execute, expect: { pause_below: 5s }', [slow]).result).toBe('held')
})

it('a pause limit is unchecked if one agent did not look for pauses', () => {
  const check = checkOf('type: execute, expect: { pause_below: 2s }', [[paused(0), gets(10)]], { agents: ['a', 'b'] })
  expect(check.result).toBe('unchecked')
})
