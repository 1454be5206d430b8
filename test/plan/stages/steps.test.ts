/** Steps with two settings, over agents, and together with `repeat` and `expect`. */

import { expect, it } from 'vitest'
import { StepWatch } from '../../../src/agent/step-watch.ts'
import type { ReleaseDecision } from '../../../src/barrier/mod.ts'
import { describePlan, localPeerNames, type Plan, parsePlan } from '../../../src/plan/mod.ts'
import { stepLoadOf } from '../../../src/results/mod.ts'
import { encodeReport } from '../../../src/results/reports/stage-report.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { dataIn, tempFolder } from '../../io/helpers.ts'
import { statsOf } from '../../results/samples.ts'
import { planOf, startAgents } from '../agents.ts'
import { refusal } from '../helpers.ts'

const LOAD = 'workload: [{ op: put, path: new/, size: 1 }]'
const planWith = (keys: string): Plan => parsePlan(planOf('null://x/', [`name: s, type: execute, ${keys}`], LOAD))

/** The names of the iterations that run, if the agents of each do these numbers of operations in a second. */
function namesRun({ stages, outline }: Plan, ops: Readonly<Record<string, readonly number[]>>): string[] {
  const watch = new StepWatch({ stages, outline })
  const about = { version: '1', runtime: 'r', host: 'h', system: 's', cores: 1, cpu: null, memoryBytes: null }
  return stages.flatMap(({ position: sequence, name }) => {
    if (watch.reasonToSkip(sequence) !== undefined) return []
    const reports = (ops[name] ?? []).map((count) => {
      const result = {
        ...plainResult({ startedAt: 0, endedAt: 1000 }),
        stats: [statsOf('put', Array(count).fill(1000))],
      }
      return { sequence, payload: encodeReport({ result, offsetMs: 0, about, load: stepLoadOf(result) }) }
    })
    const named = reports.map((report, at) => ({ ...report, name: `a${at}` }))
    watch.note({ sequence, reports: named, members: [], excluded: [] } as unknown as ReleaseDecision)
    return name
  })
}

it.each(['agents: [1, 2], concurrency: [4, 8]', 'concurrency: [4, 8], agents: [1, 2]'])(
  '%s gives a curve over the lanes for each number of agents',
  (steps) => {
    const { stages, outline } = planWith(`steps: { ${steps} }`)
    expect(stages.map(({ name, agents, workFor }) => ({ name, agents, ...workFor('a') }))).toMatchObject([
      { name: 's-1-4', agents: 1, concurrency: 4 },
      { name: 's-1-8', agents: 1, concurrency: 8 },
      { name: 's-2-4', agents: 2, concurrency: 4 },
      { name: 's-2-8', agents: 2, concurrency: 8 },
    ])
    expect(outline.stages[0]?.iterations[1]?.steps).toEqual([
      { setting: 'concurrency', value: '8' },
      { setting: 'agents', value: '1' },
    ])
  },
)

it('block sizes change reads and writes only, and a validation stage checks each of them', () => {
  const load = 'workload: [{ op: read, path: "d/*" }, { op: get, path: "d/*" }]'
  const stages = ['type: validation', 'name: s, type: execute, steps: { block_size: [8192, 47008], concurrency: [2] }']
  const plan = parsePlan(planOf('direct:///x/', stages, load))
  expect(plan.stages.map(({ name, workFor }) => ({ name, ...workFor('a') }))).toMatchObject([
    { targets: [{ blocks: [4096, 8192, 47008] }] },
    { name: 's-8KiB-2', ops: [{ blockBytes: 8192 }, { rangeBytes: null }] },
    { name: 's-47008B-2', ops: [{ blockBytes: 47008 }, { rangeBytes: null }] },
  ])
  expect(plan.notices).toEqual([])
  expect(() => planWith('steps: { block_size: [4KiB] }')).toThrow('needs a workload with op: read or write')
})

it('stop_when ends each curve by itself', () => {
  const plan = planWith('steps: { concurrency: [1, 2, 3], agents: [1, 2] }, stop_when: { gain_below: 5% }')
  const ops = { 's-1-1': [10], 's-1-2': [10], 's-2-1': [5, 5], 's-2-2': [9, 9], 's-2-3': [9, 9] }
  expect(namesRun(plan, ops)).toEqual(Object.keys(ops))
})

it('over agents, the rate of all of them must grow', () => {
  const plan = planWith('steps: { agents: [1, 2, 3, 4] }, stop_when: { gain_below: 5% }')
  const ops = { 's-1': [10], 's-2': [9, 9], 's-3': [6, 6, 6] }
  expect(namesRun(plan, ops)).toEqual(Object.keys(ops))
})

it('with repeat, a step is judged by the median of all its runs', () => {
  const plan = planWith('steps: { concurrency: [1, 2, 3, 4] }, repeat: 3, stop_when: { gain_below: 5% }')
  const rates = [10, 10, 10, 1, 20, 20, 99, 20, 20]
  const ops = Object.fromEntries(rates.map((rate, at) => [`s-${1 + Math.floor(at / 3)}-run-${1 + (at % 3)}`, [rate]]))
  expect(namesRun(plan, ops)).toEqual(Object.keys(ops))
})

it('only the first agents work in a step, and they still use the objects that all have prepared', async () => {
  const folder = tempFolder()
  const stages = [
    'type: prepare, ensure_objects: [{ base_uri: d/, count: 6, size: 1 }]',
    'type: execute, epochs: 1, workload: [{ op: get, path: "d/*" }], steps: { agents: [1, 2] }',
    `type: hybrid, expected_tasks: 2, ${LOAD}, steps: { agents: [2] }`,
  ]
  const next = startAgents(planOf(`file://${folder}/`, stages, 'concurrency: 1'), ['a', 'b', 'c'])
  const counts = async () => (await next()).results.map(({ stats }) => stats.reduce((sum, { count }) => sum + count, 0))
  await next()
  expect([await counts(), await counts(), await counts()]).toEqual([
    [6, 0, 0],
    [3, 3, 0],
    [2, 2, 0],
  ])
  expect(dataIn(`${folder}/new`)).toHaveLength(4)
})

it('a plan asks for as many agents as its steps need, and leaves out those that have too few', () => {
  const plan = planWith('duration: 1s, io_rate: 10, steps: { agents: [1, 4] }')
  expect(localPeerNames(plan, null)).toHaveLength(4)
  expect(describePlan(plan, 2).notices).toEqual([expect.stringContaining('but the run has only 2')])
  const watch = new StepWatch(plan)
  for (const sequence of [1, 2]) watch.noteMembers(sequence, 3)
  expect([1, 2].map((sequence) => watch.reasonToSkip(sequence))).toEqual([undefined, 'the run had only 3 agents'])
  const listed = planOf(
    'null://x/',
    ['type: execute, steps: { agents: [1, 3] }'],
    LOAD,
    'agents: [{ id: a }, { id: b }]',
  )
  expect(refusal(listed).message).toContain('goes up to 3, but distributed.agents has only 2')
})

it('expect takes any metric from either side, in the unit of the metric', () => {
  const limits = 'throughput_above: 2GiB/s, p50_above: 1µs, put: { max_below: 2s, errors_below: 0.1% }'
  expect(planWith(`steps: { concurrency: [1, 2] }, expect: { ${limits} }`).outline.stages[0]?.expect).toEqual([
    { metric: 'throughput', op: null, side: 'above', limit: 2048 },
    { metric: 'p50', op: null, side: 'above', limit: 1 },
    { metric: 'max', op: 'put', side: 'below', limit: 2e6 },
    { metric: 'errors', op: 'put', side: 'below', limit: 0.1 },
  ])
})

it('with until_steady, each step runs until it is steady, and is judged by its last rounds', () => {
  const keys =
    'steps: { concurrency: [1, 2, 4] }, stop_when: { gain_below: 5% }, until_steady: { window: 2, at_most: 4 }'
  const ops = { '1-round-1': 100, '1-round-2': 100, '2-round-1': 900, '2-round-2': 101, '2-round-3': 101 }
  const byName = Object.fromEntries(Object.entries(ops).map(([name, count]) => [`s-${name}`, [count]]))
  expect(namesRun(planWith(keys), byName)).toEqual(Object.keys(byName))
})

it.each([
  ['expect: { get: { ops_above: 1 } }', /^plan.yaml:3:.*expects gets/],
  ['epochs: 1', /^plan.yaml:3:.*an epoch goes through/],
])('without stages, the problem of %s is shown at that key', (key, message) => {
  expect(() => parsePlan(`target: null://x/\n${LOAD}\n${key}`)).toThrow(message)
})
