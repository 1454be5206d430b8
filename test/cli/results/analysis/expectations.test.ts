/** What a plan expects of a stage is compared with its answer. */

import { expect, it } from 'vitest'
import { statsOf, type Work } from '../../samples.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'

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
  ['p99_below: 10ms', 'p99 below 10 ms', '50 ms', false],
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
