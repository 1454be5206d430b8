/** Jobs as users of fio, warp, elbencho and COSBench guess them: each works, or its message names the cure. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../../src/plan/mod.ts'
import { notices, refusal } from '../helpers.ts'

const TARGET = 'target: s3://bucket/\n'
const entry = (keys: string): string => `workload: [{ ${keys} }]`
const objects = (keys: string): string => `prepare: { ensure_objects: [{ count: 5, ${keys} }] }`
const checkpoint = (keys: string): string => `stages: [{ type: checkpoint, size: 1GiB, ${keys} }]`
const worksOf = (keys: string) => parsePlan(TARGET + keys).stages.map(({ workFor }) => workFor('a'))

it.each([
  [entry('op: GET'), entry('op: get')],
  [entry('op: Read, pattern: SEQUENTIAL'), entry('op: read, pattern: sequential')],
  [entry('op: put, size: { min: 1KiB, max: 2MiB }'), entry('op: put, min_size: 1KiB, max_size: 2MiB')],
  [objects('object_size: { min: 1, max: 9 }'), objects('min_size: 1, max_size: 9')],
  [objects('size: { type: lognormal, mean: 9 }'), objects('size_spec: { type: lognormal, mean: 9 }')],
  [checkpoint('cache: drop'), checkpoint('')],
])('%s means %s', (guess, usual) => {
  expect(worksOf(guess)).toEqual(worksOf(usual))
  expect(notices(parsePlan(TARGET + guess))).toEqual([])
})

it('a weight may have a fraction', () => {
  const load = worksOf('workload: [{ op: get, weight: 2.5 }, { op: stat }]').at(-1)
  expect(load).toMatchObject({ ops: [{ weight: 2.5 }, { weight: 1 }] })
})

it.each([
  [entry('op: randread'), '"op: read" with "pattern: random"'],
  [entry('op: HEAD'), 'use "op: stat"'],
  [entry('op: get, weight: 45%'), 'leave out the %'],
  [entry('op: get, weight: 1e-9'), 'from 0.0001'],
  [entry('op: get, ratio: 80'), 'use "weight"'],
  [entry('op: get, duration: 5s'), 'beside "workload"'],
  [entry('op: get, count: 5'), '"expected_tasks"'],
  [entry('type: get'), 'use "op"'],
  [entry('op: put, size: 1KiB-1MiB'), 'use { min: 1KiB, max: 1MiB }'],
  [entry('op: put, size: { min: 2, max: 1 }'), 'min is larger than max'],
  [entry('op: put, size: { mean: 2 }'), 'type is missing: write uniform, lognormal'],
  [entry('op: read, size: { min: 1, max: 2 }'), 'one entry for each block_size'],
  [entry('op: read, block_size: 4k-64k'), 'one workload entry for each "block_size"'],
  [entry('op: write, sync: 1'), 'true, false or end'],
  [checkpoint('cache: keep'), 'can only be drop'],
  ['block_size: 4KiB', 'in an entry of "workload"'],
  ['prepare: { count: 5 }', 'in an entry of "prepare.ensure_objects"'],
  ['stages: [{ type: prepare, count: 5 }]', 'in an entry of "stages[0].ensure_objects"'],
  ['stages: [{ type: init }]', 'create_bucket: true'],
  ['concurrency: [1, 4]', 'steps: { concurrency:'],
  ['workload: { op: get }', 'write it as [{'],
  ['io_rate: 500/s', 'write only the number'],
  ['region: eu-west-1', 'AWS_REGION'],
])('%s is refused with: %s', (guess, cure) => {
  expect(refusal(TARGET + guess).message).toContain(cure)
})

it('the size of a read leads to block_size', () => {
  expect(notices(parsePlan(TARGET + entry('op: read, size: 8KiB'))).join()).toContain('block_size sets the bytes')
})
