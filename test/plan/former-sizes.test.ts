/** Old result folders and prepared objects have the sizes that `4k` meant before it became a power of two. */

import { expect, it } from 'vitest'
import { describePlan, formerObjectsOf, parsePlan } from '../../src/plan/mod.ts'
import { outlineAsItRan, withSizesAsItRan } from '../../src/results/folder/migrations/plan.ts'
import { outlineIn } from '../../src/results/folder/plan-outline.ts'
import { parseByteRate, parseSize, parseThroughput } from '../../src/shared/quantities.ts'

const PLAN = `
target: file:///mnt/bench/
duration: 1m
prepare: { ensure_objects: [{ base_uri: 4k/, count: 3, size: 4k }, { base_uri: b/, count: 1, size: 1 MiB }] }
stages:
  - { type: prepare }
  - { type: execute, workload: [{ op: put, path: p/, size: { min: 1k, max: 1.5M } }], expect: { throughput_above: 2m/s } }
  - { type: execute, workload: [{ op: read, path: b/* }], steps: { block_size: [8k] } }
  - { type: custom, command: dd, args: [bs=4k, 4k] }
`

it('the plan of an old folder keeps its decimal sizes, and nothing else changes', () => {
  const written = PLAN.replace('size: 4k', 'size: 4KB')
    .replace('1k, max: 1.5M', '1KB, max: 1.5MB')
    .replace('2m/s', '2MB/s')
    .replace('[8k]', '[8KB]')
  const former = parsePlan(withSizesAsItRan(PLAN, { format: 11 }))

  expect(describePlan(former).stages).toEqual(describePlan(parsePlan(written)).stages)
  expect(outlineAsItRan(PLAN, { format: 11, agents: ['a'] })).toEqual(outlineIn(written, [{ name: 'a' }]))
  expect(former.yaml).toContain('"4k/"')
})

it("leaves the plans of today's folders, and those without such sizes, as they are", () => {
  expect(withSizesAsItRan(PLAN, { format: 12 })).toBe(PLAN)
  for (const text of ['duration: 5m # a comment', 'size: [4k', ''])
    expect(withSizesAsItRan(text, { format: 3 })).toBe(text)
})

it.each([
  ['4k', 4096],
  ['1.5 M', 1_572_864],
  ['1g', 2 ** 30],
  ['4Ki', 4096],
  ['4KB', 4000],
  ['4kb', 4000],
  ['12b', 12],
])('%s is %i bytes, as a size and in a rate', (text, bytes) => {
  expect([parseSize(text), parseThroughput(`${text}/s`)]).toEqual([bytes, bytes])
})

it('a fixed rate takes the same units, unless it may mean operations', () => {
  expect(parseByteRate('200m/s')).toEqual(parseByteRate('200MiB/s'))
  expect(parseByteRate('5k/s')).toBeUndefined()
})

it('names one object of each prepared set that had another size', () => {
  expect(formerObjectsOf(parsePlan(PLAN), 'a')).toMatchObject([
    { base: 'file:///mnt/bench/4k/', path: 'prepared-00000000.dat', bytes: 4000 },
  ])
  expect(formerObjectsOf(parsePlan(PLAN.replace('size: 4k', 'size: 4KiB')), 'a')).toEqual([])
  expect(formerObjectsOf(parsePlan(PLAN.replace('prepare: {', 'prepare: { force_overwrite: true,')), 'a')).toEqual([])
  expect(formerObjectsOf(parsePlan(PLAN, 'plan.yaml', new Map(), [], 'old'), 'a')).toEqual([])
})
