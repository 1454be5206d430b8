/** What plans with steps over the size, rates in bytes, and accelerators for each agent mean. */

import { describe, expect, it } from 'vitest'
import { lowestRateOf, nextSearchRate } from '../../src/agent/rate-search.ts'
import { describedOutline, describePlan, parsePlan } from '../../src/plan/mod.ts'
import { reasonToStop } from '../../src/results/mod.ts'
import { laneGroups } from '../../src/work/lanes/lane-plan.ts'
import type { ExecuteWork } from '../../src/work/types.ts'

const GET = 'workload: [{ op: get, path: "data/*" }]'
const PUT = 'workload: [{ op: put, path: new/, size: 1MiB }]'
const STAT = 'workload: [{ op: stat, path: "data/*" }]'
const SIZES = 'steps: { size: [1KB, 1MB] }'
const PACE = 'pace: { batch: 1, compute: 1s }'

const planOf = (...lines: string[]) => parsePlan(['target: file:///mnt/x/', ...lines].join('\n'))
const setOf = (more = ''): string => `prepare: { ensure_objects: [{ base_uri: data/, count: 10, ${more} }] }`

describe('steps over the size', () => {
  const twoSets = '{ base_uri: data/, count: 100, size: 1KB }, { base_uri: data/, count: 2, size: 1MB }'
  const tree = 'directory_structure: { width: 2, depth: 1, files_per_dir: 5 }'
  const stages = (other: string): string =>
    `stages: [{ type: prepare }, { type: execute, ${SIZES} }, { type: execute, ${other} }]`

  it.each([
    ['a set without a size', [setOf(), GET, SIZES], 20, 10_010_000],
    ['a set with another size', [setOf('size: 7'), GET, SIZES], 20, 10_010_000],
    ['a set for each size', [`prepare: { ensure_objects: [${twoSets}] }`, GET, SIZES], 102, 2_100_000],
    ['a tree', [`prepare: { ${tree} }`, 'workload: [{ op: get }]', SIZES], 20, 10_010_000],
    ['two settings and runs', [setOf(), GET, 'repeat: 2', 'steps: { size: [1KB], concurrency: [1, 2] }'], 10, 10_000],
    ['a set that another stage reads', [setOf('size: 7'), GET, stages('')], 30, 10_010_070],
    ['two curves with one size in common', [setOf(), GET, stages('steps: { size: [1000, 5] }')], 30, 10_010_050],
    ['puts alone', [setOf('size: 7'), 'workload: [{ op: put, path: data/ }]', SIZES], 10, 70],
  ])('are counted with %s', (_, lines, objects, bytes) => {
    const plan = planOf(...lines)
    expect(describePlan(plan, 1)).toMatchObject({ objects, bytes })
    expect(plan.claimFor('a')).toEqual(planOf(...lines, 'skip: [execute]').claimFor('a'))
  })

  it('need as much memory as a plan with the largest size', () => {
    const memoryOf = (size: string, steps = ''): number => {
      const put = `workload: [{ op: put, size: ${size}, part_size: 64MiB, part_concurrency: 8 }]`
      return describePlan(parsePlan(`target: s3://bucket/\n${put}\n${steps}`), 1).memoryBytes
    }
    expect(memoryOf('1', 'steps: { size: [1, 1GiB] }')).toBeGreaterThanOrEqual(memoryOf('1GiB'))
    expect(memoryOf('1GiB')).toBeGreaterThan(memoryOf('1'))
  })

  it.each([
    [PUT, SIZES],
    ['workload: [{ op: read, path: "data/*", block_size: 4KiB }]', 'steps: { block_size: [4KiB, 64KiB] }'],
  ])('end when the throughput no longer grows: %s', (workload, steps) => {
    const rule = planOf(workload, steps, 'stop_when: { gain_below: 5% }').stages[1]?.stopWhen ?? expect.fail()
    const step = (opsPerSecond: number, meanBytes: number) => ({ opsPerSecond, meanBytes, p99Ns: 1 })
    expect(reasonToStop(rule, [step(1000, 4), step(100, 64)])).toBeNull()
    expect(reasonToStop(rule, [step(1000, 4), step(50, 64)])).toMatch(/^the throughput fell by 20/)
  })
})

it.each([
  [[], undefined],
  [['stop_when: { gain_below: 5% }'], true],
  [['stop_when: { p99_above: 5ms }'], true],
  [['stop_when: { p99_above: 5ms }', 'error_handling: { max_error_share: 0.2 }'], undefined],
])('listed rates with %j may overload the storage: %s', (lines, mayOverload) => {
  const work = planOf(PUT, 'steps: { io_rate: [10, 1000] }', ...lines).stages[1]?.workFor('a') as ExecuteWork
  expect(work.mayOverload).toBe(mayOverload)
})

describe('a rate in bytes', () => {
  it('is announced in its unit, with what it writes', () => {
    const { effects } = describePlan(planOf(PUT, 'duration: 10s', 'io_rate: 1.5 MiB/s'), 2)
    expect(effects[0]).toContain('about 30 objects (30.0 MiB)')
    expect(effects).toContain('The workload runs at 2 agents × 1.5 = 3 MiB/s.')
  })

  it.each([
    [['io_rate: 200MB/s'], 'fixed'],
    [['io_rate: { throughput: 200MB/s, distribution: exponential }'], 'exponential'],
    [['io_rate: 5', 'steps: { io_rate: [200 mb/s] }'], 'fixed'],
    [['io_rate: 1MB/s', 'steps: { io_rate: auto }', 'stop_when: { p99_above: 1s }'], 'fixed'],
  ])('can be written as %s', (lines, arrivals) => {
    const work = planOf(PUT, ...lines).stages[1]?.workFor('a', ['a'], 200) as ExecuteWork
    expect(work.rate).toEqual({
      opsPerSecond: null,
      throughput: { amount: 200, unit: 'MB/s', unitBytes: 1e6 },
      arrivals,
    })
  })

  it('is searched below 1 of its unit', () => {
    const { stages } = planOf(PUT, 'io_rate: 1GiB/s', 'steps: { io_rate: auto }', 'stop_when: { p99_above: 1s }')
    const lowest = lowestRateOf(stages[1]?.stopWhen ?? expect.fail())
    const following = (...totals: number[]) =>
      nextSearchRate(
        totals.map((total) => ({ total, isWithin: false })),
        1,
        9,
        lowest,
      )
    expect(following(1, 1)).toEqual({ rate: 0.5 })
    expect(following(1, 1, 0.001)).toEqual({ ended: 'no lower rate is possible' })
  })

  it('is divided among tenants by their weights', () => {
    const entries = '{ op: put, size: 1MB, credentials: [a], weight: 3 }, { op: put, size: 1KB, credentials: [b] }'
    const plan = parsePlan(`target: s3://bucket/\nduration: 1s\nio_rate: 4MB/s\nworkload: [${entries}]`)
    const groups = laneGroups(plan.stages[1]?.workFor('a') as ExecuteWork, null)
    expect(groups.map(({ rate }) => rate.throughput?.amount)).toEqual([3, 1])
    expect(describePlan(plan, 1).effects[0]).toContain('about 1,003 objects')
  })

  it('is divided by the size of an integrity stage', () => {
    const [load] = planOf('io_rate: 4MiB/s', 'stages: [{ type: integrity, size: 64KiB }]').stages
    expect(load?.workFor('a')).toMatchObject({ opsPerSecond: 64 })
  })
})

it('an agent is only compared with those that have as many accelerators', () => {
  const plan = planOf(
    GET,
    PACE,
    'distributed: { agents: [{ id: a }, { id: b, accelerators: 1 }, { id: c, accelerators: 2 }] }',
  )
  const { stages } = describedOutline(plan, [{ name: 'a' }, { name: 'b' }, { name: 'c' }])
  expect(stages[1]?.iterations[0]?.otherWork).toEqual([['c']])
})

it('steps only change the agents without accelerators of their own', () => {
  const agents = 'distributed: { agents: [{ id: a }, { id: b }, { id: c, accelerators: 2 }] }'
  const { stages } = describePlan(planOf(GET, PACE, agents, 'steps: { accelerators: [4, 8] }'))
  expect(stages[1]?.work).toContain('10 accelerators, 2 to 4 per agent')
  expect(stages[2]?.work).toContain('18 accelerators, 2 to 8 per agent')
})

it.each([
  ['steps: { size: [4KiB, big] }', [PUT], 'must be a size'],
  ['steps: { size: [4KiB, 4096] }', [PUT], 'in the list twice'],
  ['steps: { size: auto }', [PUT], 'must be a list'],
  [SIZES, [GET], 'needs prepared objects for the get of "data/'],
  [SIZES, [setOf(), STAT], 'needs a workload with op: put'],
  [`stages: [{ type: execute, ${SIZES} }, { type: prepare }]`, [setOf(), GET], 'needs prepared objects'],
  [`stages: [{ type: execute, ${SIZES} }, { type: execute }]`, ['workload: [{ op: put }]'], 'needs object_size'],
  ...['200MiB', '10Gb/s', '5k/s', '-1MiB/s', '1MiB/m'].map(
    (rate) => [`io_rate: ${rate}`, [PUT], 'such as 200MiB/s'] as const,
  ),
  ['io_rate: 0MiB/s', [PUT], 'at least 1B/s'],
  ['io_rate: { iops: 5, throughput: 1MB/s }', [PUT], 'keep one'],
  ['steps: { io_rate: [1MB/s, 2] }', [PUT], 'other steps are in bytes'],
  ['io_rate: 1MB/s', [STAT], 'moves none'],
  ['steps: { io_rate: [1MB/s] }', [STAT], 'moves none'],
  ['io_rate: 1MB/s', [PUT, 'steps: { size: [0, 1] }'], 'moves none'],
  ['workload: [{ op: put, size: 0, io_rate: 1MB/s }]', [], 'this put moves none'],
  ['io_rate: 1MB/s', ['stages: [{ type: consistency }]'], 'counts calls'],
  [PACE, [GET, 'io_rate: 1MB/s'], "can't be combined with io_rate"],
  ['distributed: { agents: [{ id: a, accelerators: 0 }] }', [GET, PACE], 'a whole number from 1'],
  ['steps: { accelerators: [1] }', [GET, PACE, 'distributed: { agents: [{ id: a, accelerators: 2 }] }'], 'has its own'],
] as const)('%s is refused with its line', (line, others, message) => {
  expect(() => planOf(line, ...others)).toThrow(new RegExp(`plan.yaml:2:\\d+: .*${message}`))
})

it('tenants are announced with one count of expected_tasks', () => {
  const puts = ['a', 'b'].map((name) => `{ op: put, path: ${name}/, size: 1KiB, credentials: [${name}] }`)
  const plan = parsePlan(`target: s3://bucket/\nstages: [{ type: hybrid, expected_tasks: 20, workload: [${puts}] }]`)

  expect(describePlan(plan, 1).effects.join()).toContain('about 20 objects')
})
