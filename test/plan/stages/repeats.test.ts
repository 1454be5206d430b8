/** Stages that run several times with the same settings: what the plan says, when the rounds end, and what all runs show together. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { StepWatch } from '../../../src/agent/step-watch.ts'
import type { ReleaseDecision } from '../../../src/barrier/mod.ts'
import { renderTable } from '../../../src/cli/mod.ts'
import { type Plan, PlanError, parsePlan } from '../../../src/plan/mod.ts'
import { reportOf } from '../../../src/report/mod.ts'
import { type RunSummary, readResults, stepLoadOf } from '../../../src/results/mod.ts'
import { decodeReport, encodeReport } from '../../../src/results/reports/stage-report.ts'
import { openResults } from '../../results/outlined.ts'
import { sketchOf, summaryOf } from '../../results/runs.ts'

import { madeUpRun, type Work } from '../../results/samples.ts'

const planText = (stage: string, more = '') => `
target: null://x/
workload: [{ op: get, path: 'd/*' }]
${more}
distributed:
  stages:
    - { name: read, order: 1, ${stage} }
`
const namesOf = ({ stages }: Plan) => stages.map(({ name }) => name)
/** How many limits judge each iteration. */
const limitsOf = ({ outline }: Plan) =>
  outline.stages.flatMap(({ iterations, expect }) =>
    iterations.map(({ role }) => (role === 'answer' ? expect.length : 0)),
  )

describe('a stage that is repeated', () => {
  it('has a stage for each run, after the rounds that make it steady', () => {
    const plan = parsePlan(planText('type: execute, duration: 9s, repeat: 2, until_steady: { window: 2, at_most: 3 }'))
    const rounds = ['read-round-1', 'read-round-2', 'read-round-3']
    expect(namesOf(plan)).toEqual([...rounds, 'read-run-1', 'read-run-2'])
    expect(plan.stages.map(({ expectedSeconds }) => expectedSeconds)).toEqual([60, 60, 60, 9, 9])
    expect(plan.outline.stages[0]?.steady).toEqual({ window: 2, range: 0.2, slope: 0.1 })
    expect(plan.notices).toEqual([])
  })

  it('can be the one of a plan without stages', () => {
    const plan = parsePlan(
      "target: null://x/\nworkload: [{ op: get, path: 'd/*' }]\nrepeat: 2\nexpect: { ops_above: 5 }",
    )
    expect(namesOf(plan)).toEqual(['validation', 'execute-run-1', 'execute-run-2'])
    expect(limitsOf(plan)).toEqual([0, 1, 1])
    const { notices } = parsePlan(planText('type: execute', 'repeat: 2\nexpect: { ops_above: 5 }'))
    expect(notices.map(({ message }) => message)).toEqual([
      expect.stringContaining('repeat has no effect: put it into a stage'),
      expect.stringContaining('expect has no effect: put it into a stage'),
    ])
  })

  it('prepares with the first groups of a fio job, and repeats the last one until it is steady', () => {
    const job = String.raw`[fill]\nsize=1m\n[write]\nstonewall\nsize=1m`
    const plan = parsePlan(
      planText(
        `type: fio, job: "${job}", until_steady: { window: 2, at_most: 2 }, expect: { write: { ops_above: 5 } }`,
      ),
    )
    expect(namesOf(plan)).toEqual([
      ...['read-fill-layout', 'read-fill'],
      ...['read-write-round-1-layout', 'read-write-round-1', 'read-write-round-2-layout', 'read-write-round-2'],
    ])
    expect(limitsOf(plan)).toEqual([0, 0, 0, 1, 0, 1])
  })

  it.each([
    ['type: execute, repeat: 0', 'must be a whole number from 1 to 100, not 0'],
    ['type: execute, until_steady: { at_most: 4 }', 'at most 4 rounds never fill a window of 5'],
    ['type: execute, until_steady: { range: 20 }', 'must be a percentage such as 5%, not 20'],
    ['type: fio, job: "[a]\\nsize=1m", until_steady: { round: 9s }', 'has no effect on fio: set runtime in the job'],
    ['type: hybrid, expected_tasks: 9, until_steady: {}', 'unknown key "distributed.stages[0].until_steady"'],
    ['type: execute, expect: { p99_below: 5 ops }', 'must be a duration such as 30s or 5m'],
    ['type: execute, expect: { write: { ops_above: 5 } }', 'stage "read" expects writes, but its workload has none'],
    ['type: execute, expect: { trim: { ops_above: 5 } }', 'unknown key'],
    [
      'type: execute, repeat: 2, expect: { put: { ops_above: 5 } }',
      'stage "read" expects puts, but its workload has none',
    ],
  ])('is refused where it makes no sense: %s', (stage, message) => {
    expect(() => parsePlan(planText(stage))).toThrow(PlanError)
    expect(() => parsePlan(planText(stage))).toThrow(message)
  })
})

/** Gets of 1 ms within a second. */
const gets = (count: number, ms = 1): Work => ({ seconds: 1, latenciesNs: Array(count).fill(ms * 1e6) })

/** The rates are steady from the second to the fourth round. */
const STEADY = planText(
  'type: execute, until_steady: { window: 3, at_most: 5 }, expect: { ops_above: 195, get: { p99_below: 2ms } }',
)
const RATES = [300, 100, 102, 98]
const sketch = {
  agents: ['a', 'b'],
  yaml: STEADY,
  stages: RATES.map((rate, at) => ({
    name: `read-round-${at + 1}`,
    leader: 'a',
    term: 1,
    works: { a: gets(rate), b: gets(rate, at === 2 ? 9 : 1) },
  })),
}
const run = madeUpRun(sketch)

/** With what agents add to their reports if a rule reads it. */
function withLoads(release: ReleaseDecision): ReleaseDecision {
  const reports = release.reports.map((report) => {
    const content = decodeReport(report.payload)
    return { ...report, payload: encodeReport({ ...content, load: stepLoadOf(content.result) }) }
  })
  return { ...release, reports }
}

it('members leave out further rounds as soon as the last ones are steady', () => {
  const { stages, outline } = parsePlan(STEADY)
  const watch = new StepWatch({ stages, outline })
  const left = () => stages.map(({ position }) => watch.reasonToSkip(position))
  const releases = run.decisions.filter((decision): decision is ReleaseDecision => decision.kind === 'release')
  for (const release of releases.slice(0, 3)) watch.note(withLoads(release))
  expect(left()).toEqual(Array(5).fill(undefined))
  for (const release of releases.slice(3)) watch.note(withLoads(release))
  expect(left()).toEqual([...Array(4).fill(undefined), 'steady after 4 rounds'])
})

const FAILING: Work = { seconds: 1, latenciesNs: [], failures: { gone: 100 } }
const [FINE, STILL] = [gets(100), gets(0)]

it.each<readonly [string, readonly (readonly [Work, Work])[]]>([
  [
    'all operations of a round fail',
    [
      [FINE, FINE],
      [FINE, FINE],
      [FAILING, FAILING],
      [FINE, FINE],
    ],
  ],
  [
    'all operations of one agent fail',
    [
      [FINE, FINE],
      [FINE, FINE],
      [FINE, FAILING],
      [FINE, FINE],
    ],
  ],
  [
    'no operation of a round ends',
    [
      [FINE, FINE],
      [FINE, FINE],
      [STILL, STILL],
      [FINE, FINE],
    ],
  ],
  ['no operation ever succeeds', Array(4).fill([FAILING, FAILING])],
])('neither members nor the results call the rate steady if %s', (_, rounds) => {
  const watch = new StepWatch(parsePlan(STEADY))
  const { agents } = sketch
  for (const decision of sketchOf(STEADY, rounds, { agents }).decisions) {
    if (decision.kind === 'release') watch.note(withLoads(decision))
  }
  expect(watch.reasonToSkip(5)).toBeUndefined()
  const { checks } = summaryOf(STEADY.replace('at_most: 5', 'at_most: 4'), rounds, { agents })
  expect(checks.find(({ name }) => name === 'steady')?.result).toBe('broken')
})

it('a curve ends at a step in which no operation succeeded', () => {
  const yaml = planText('type: execute, duration: 1s, steps: { concurrency: [1, 2, 4] }, stop_when: { p99_above: 5ms }')
  const watch = new StepWatch(parsePlan(yaml))
  for (const decision of sketchOf(yaml, [FINE, FAILING]).decisions) {
    if (decision.kind === 'release') watch.note(withLoads(decision))
  }
  expect(watch.reasonToSkip(3)).toBe('no operation succeeded, at concurrency 2')
})

describe('the results of all rounds', () => {
  let out: string
  let summary: RunSummary
  let dir: string
  beforeAll(async () => {
    out = await mkdtemp(path.join(tmpdir(), 'paceline-repeats-'))
    // The results have every round of this plan.
    const run = madeUpRun({ ...sketch, yaml: STEADY.replace('at_most: 5', 'at_most: 4') })
    const results = await openResults({ out, runId: 'repeats', start: run.start })
    for (const decision of run.decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
    summary = await results.finish({ status: 'completed', ending: null, unilateral: false })
    dir = results.dir
  })
  afterAll(async () => {
    await rm(out, { recursive: true, force: true })
  })

  it('are part of the last one, and are about the rounds that were compared', () => {
    const [first, , , last] = summary.stages
    expect(first).toMatchObject({ steady: null, repeated: null })
    const [get] = last?.repeated?.ops ?? []
    expect(last?.steady).toEqual({ rounds: 4, window: 3, isSteady: true })
    expect(last?.repeated?.runs).toBe(3)
    expect(get).toMatchObject({ op: 'get', opsPerSecond: { median: 200, lowest: 196, highest: 204 } })
    // The slow round doesn't change the median.
    expect(summary.answers[0]?.expectations).toEqual([
      { text: 'ops/s above 195', value: '200', isMet: true },
      { text: 'get p99 below 2 ms', value: '1 ms', isMet: true },
    ])
  })

  it('are in the table and the report, and are no load curve', async () => {
    const table = renderTable(summary)
    expect(table).toContain('read | 200 ops/s')
    expect(table).toContain('   steady after 4 rounds: range 4 %, allowed 20 %')
    expect(table).toContain('   median of the last 3 rounds, from 196 to 204 ops/s\n')
    expect(table).toMatch(/✓ read: expected ops\/s above 195, got 200\n/)
    const report = reportOf(await readResults(dir), { madeBy: '0.0.0' })
    expect(report.stages.filter(({ name }) => name.startsWith('read-round-'))).toHaveLength(4)
    expect(report.sweeps).toEqual([])
  })
})
