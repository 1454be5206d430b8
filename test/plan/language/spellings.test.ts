/** Plans as people type them: separators, short forms, the words of other tools, and keys of stages in a plan without stages. */

import { expect, it } from 'vitest'
import { execute, hybrid } from '../../../src/plan/kinds/mod.ts'
import { describePlan, parsePlan, planSchema } from '../../../src/plan/mod.ts'
import { jobGroups } from '../../../src/work/kinds/fio/groups.ts'
import { notices, refusal } from '../helpers.ts'

const PLAN = 'target: null://x/\nworkload: [{ op: get, path: "*" }]\n'
const objects = (count: string, size: string): string =>
  `${PLAN}prepare:\n  ensure_objects:\n    - count: ${count}\n      size: ${size}\n`
const stagesOf = (keys: string) => parsePlan(PLAN + keys).stages.slice(1)

it.each([
  ['1.500', '1', 'could mean 1.5 or 1500'],
  ['1', '4.096', 'could mean 4.096 or 4096'],
])('count %s with size %s is refused with both readings', (count, size, message) => {
  expect(refusal(objects(count, size)).message).toContain(message)
})

it.each([
  ['10,000', '0.500 MB', 5e9, []],
  ["10'000", '1\u202f000', 1e7, [expect.stringContaining('pasted')]],
  ['1', '1.500 MB', 1.5e6, [expect.stringContaining('is 1.5 MB; if you mean 1500 MB, write that')]],
  ['1', '1,500 MB', 1.5e9, [expect.stringContaining('is 1500 MB; if you mean 1.5 MB, write that')]],
  ['10.000', '1', 10, [expect.stringContaining('is 10; if you mean 10000, write that')]],
  ['1', '0,500 MB', 5e8, [expect.stringContaining('is 500 MB; if you mean 0.5 MB, write that')]],
  ['1', '2.000 KiB', 2048, [expect.stringContaining('is 2 KiB; if you mean 2000 KiB, write that')]],
])('count %s with size %s is %d bytes', (count, size, bytes, notes) => {
  const plan = parsePlan(objects(count, size))
  expect(describePlan(plan).bytes).toBe(bytes)
  expect(notices(plan)).toEqual(notes)
})

it.each([
  'duration: 2.000s',
  'duration: 2.000',
  'concurrency: 4.000',
  'io_rate: 100.000',
  'io_rate: { iops: 100.000 }',
  'steps: { concurrency: [1, 2.000] }',
  'expect: { p99_below: 10.000ms }',
  'expect: { get: { errors_below: 1.000% } }',
])('%s, as a script prints it, means the same without the zeros and gets a note', (keys) => {
  const meaning = (text: string) => [
    stagesOf(text).map(({ workFor }) => workFor('a')),
    parsePlan(PLAN + text).outline.stages.map(({ expect }) => expect.map(({ metric, limit }) => [metric, limit])),
  ]
  expect(meaning(keys)).toEqual(meaning(keys.replace('.000', '')))
  expect(notices(parsePlan(PLAN + keys))).toEqual([expect.stringMatching(/if you mean \d+000/)])
})

it.each(['500\u00b5s', '500\u03bcs', '500 us'])('%s is half a millisecond', (time) => {
  expect(parsePlan(`${PLAN}expect: { p99_below: ${time} }`).outline.stages[1]?.expect).toMatchObject([{ limit: 500 }])
})

it('a limit of a latency without a unit gets a note', () => {
  expect(notices(parsePlan(`${PLAN}expect: { get: { p99_below: 10 }, ops_above: 10 }`))).toEqual([
    expect.stringContaining('p99_below has no unit, so it means 10 s; for milliseconds, write 10ms'),
  ])
})

it.each([
  ['expect: { p99_below: 5m, pause_below: 2m }', 'p99_below is in minutes; for milliseconds, write 5ms'],
  ['expect: { throughput_above: 10gb/s }', 'is 10GB/s, in bytes; if you mean bits (1.25GB/s), write that'],
])('%s gets a note', (keys, note) => {
  expect(notices(parsePlan(PLAN + keys))).toEqual([expect.stringContaining(note)])
})

it('a limit without a value gets a note', () => {
  expect(notices(parsePlan(`${PLAN}expect:\n  p99_below:\n`))).toEqual([
    expect.stringContaining('p99_below has no value'),
  ])
})

it('a comment or a label that names object storage changes nothing', () => {
  const copy = 'target: file:///x/\nworkload: [{ op: copy, path: "*" }]\n'
  for (const more of ['# s3://bucket/', 'name: s3://bucket/'])
    expect(refusal(copy + more).message).toContain('needs object storage')
  expect(notices(parsePlan('target: az://account/container/\npart_size: 1MiB # not for s3://\nprepare: {}'))).toEqual(
    [],
  )
})

it('limits are checked before everything is built', () => {
  expect(refusal(`${PLAN}distributed: { agents: [${Array(1001).fill('{}')}] }`).message).toContain(
    'more than 1000 entries',
  )
  const values = Array.from({ length: 100 }, (_, at) => at + 1)
  const many = `${PLAN}repeat: 100\nsteps: { concurrency: [${values}], io_rate: [${values}] }`
  expect(refusal(many).message).toContain('has 1000001 stages')
  expect(() => jobGroups(`[global]\n${'bs=4k\n'.repeat(20_000)}${'[j]\n'.repeat(100_000)}`)).toThrow('100000 sections')
})

it('io_rate and until_steady have short forms', () => {
  const workOf = (keys: string) => stagesOf(keys).map(({ name, workFor }) => ({ name, ...workFor('a') }))
  expect(workOf('io_rate: 500')).toEqual(workOf('io_rate: { iops: 500 }'))
  expect(workOf('io_rate: 500')).toMatchObject([{ rate: { opsPerSecond: 500 } }])
  expect(workOf('until_steady: true')).toEqual(workOf('until_steady: {}'))
  expect(workOf('until_steady: false')).toEqual(workOf(''))
  expect(refusal(`${PLAN}io_rate: fast`).message).toContain('io_rate must be max, or a whole number')
  expect(refusal(`${PLAN}io_rate: { iop: 5 }`).message).toContain('did you mean "iops"?')
  expect(refusal(`${PLAN}until_steady: yes`).message).toMatch(/until_steady must be true.*false/)
})

it.each([
  ['rate', 'use "io_rate"'],
  ['iodepth', 'use "concurrency"'],
  ['concurrent', 'use "concurrency"'],
  ['obj.size', 'use "size"'],
  ['timelimit', 'use "duration"'],
  ['ramp_time', 'use "warmup_period"'],
  ['direct', 'direct://'],
  ['ranks', 'it belongs in a stage of type checkpoint'],
])('the unknown key %s leads to the right one', (key, hint) => {
  expect(refusal(`${PLAN}${key}: 1`).message).toContain(hint)
})

it('every key of a workload stage works in a plan without stages, unless it needs a later stage', () => {
  const keys = Object.keys({ ...execute.keys, ...hybrid.keys })
  expect(keys.filter((key) => !(key in planSchema.shape))).toEqual(['setup'])
  expect(stagesOf('versioned_tasks: 7')[0]?.workFor('a')).toMatchObject({ type: 'hybrid', versionedOpsMax: 7 })
  expect(stagesOf('cache: drop\noptional: true\ntimeout_secs: 9\nbarrier: { type: majority }')).toMatchObject([
    { dropsCache: true, timeoutMs: 9000, spec: { optional: true, barrier: { policy: 'majority' } } },
  ])
  expect(stagesOf('expected_tasks: 7')[0]?.workFor('a')).toMatchObject({ type: 'hybrid', opsMax: 7, durationMs: null })
})
