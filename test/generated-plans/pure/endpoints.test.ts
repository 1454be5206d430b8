/** Prepares of the same names through all endpoints, and through one alone. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../../src/plan/mod.ts'
import { afterStage } from '../../../src/work/inventory/after.ts'
import type { Inventory } from '../../../src/work/inventory/inventory.ts'
import type { Case } from '../case.ts'
import { judge } from '../oracle/judge.ts'
import { playPure } from './play.ts'

const endpoints = [1, 2].map((number) => `s3://gateway-${number}.invalid:9000/bucket/bench/`)
const ENDPOINTS = {
  all: { base_uri: 'data/' },
  first: { base_uri: 'data/', use_multi_endpoint: false },
  second: { base_uri: `${endpoints[1]}data/`, use_multi_endpoint: false },
}

/** Each prepare has another size. `counts`: by endpoint, in their order. */
function caseOf(counts: Partial<Record<keyof typeof ENDPOINTS, number>>, ...later: object[]): Case {
  const prepares = Object.entries(counts).map(([name, count], at) => ({
    name,
    type: 'prepare',
    ensure_objects: [{ ...ENDPOINTS[name as keyof typeof ENDPOINTS], count, size: 4096 * (at + 1) }],
  }))
  const plan = {
    target: endpoints[0],
    concurrency: 2,
    multi_endpoint: { endpoints, strategy: 'round_robin' },
    distributed: { agents: [{ id: 'agent-1' }] },
    stages: [...prepares, ...later],
  }
  return { seed: 1, plan, agents: 1, site: 'bucket with two gateways', existing: [] } as Case
}

const workload = [{ op: 'get', path: 'data/*' }]

it.each([
  { all: 12, first: 6, second: 9 },
  { all: 12, second: 9, first: 6 },
  { first: 12, all: 9, second: 9 },
  { first: 12, second: 6 },
  { first: 6, second: 12 },
  { first: 12, second: 9, all: 6 },
])('an epoch and a cleanup use each object once after the prepares %o', async (counts) => {
  const given = caseOf(
    counts,
    { name: 'read', type: 'execute', epochs: 1, workload },
    { name: 'turns', type: 'execute', epochs: 1, steps: { endpoint: 'each' }, workload },
    { name: 'cleanup', type: 'cleanup' },
  )
  expect(judge(given, await playPure(given))).toEqual([])
})

it('a get accepts the size that a later set has left through another endpoint', async () => {
  const given = caseOf({ first: 12, second: 6 }, { name: 'read', type: 'hybrid', expected_tasks: 100, workload })
  expect(judge(given, await playPure(given))).toEqual([])
})

it('two sets on separate storages stay two after a cleanup has removed a set on all endpoints', async () => {
  const twoSets = caseOf({ first: 12, second: 6 }).plan.stages
  const given = caseOf({ all: 12 }, { name: 'early', type: 'cleanup' }, ...twoSets)
  let ranges: Inventory['ranges'] = []
  await playPure(given, (before, effects, outcome) => {
    const withoutMarkers = new Map([['agent-1', { isFinished: true }]])
    const inventory = afterStage(before, effects, { ...outcome, receipts: withoutMarkers })
    ranges = inventory.ranges
    return inventory
  })

  expect(ranges.map(({ set, numbers }) => [set.baseUris, numbers.count])).toEqual([
    [[`${endpoints[0]}data/`], 12],
    [[`${endpoints[1]}data/`], 6],
  ])
})

it('a run that skips the prepares also accepts the size of the later set', () => {
  const { plan } = caseOf({ first: 6, second: 6 }, { name: 'read', type: 'execute', epochs: 1, workload })
  const inventory = parsePlan(JSON.stringify({ ...plan, skip: ['prepare'] })).objects?.beforeRun('agent-1', ['agent-1'])

  expect(inventory?.ranges.map(({ otherSizes }) => otherSizes)).toEqual([[{ kind: 'fixed', bytes: 8192 }], []])
})
