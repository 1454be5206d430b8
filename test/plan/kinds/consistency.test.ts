/** What a consistency stage accepts, and what it claims from the reports of its agents. */

import { describe, expect, it } from 'vitest'
import { run } from '../../../src/cli/arguments/command-table.ts'
import { describeLeftovers } from '../../../src/cli/session/leftovers.ts'
import type { Outcome } from '../../../src/cli/session/outcome.ts'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { planOfCheck } from '../../../src/plan/kinds/consistency/check-plan.ts'
import { describePlan, parsePlan } from '../../../src/plan/mod.ts'
import { renderTable } from '../../../src/report/mod.ts'
import type { Endpoint, Report, Tally } from '../../../src/work/kinds/consistency/data.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { ResultsSoFar } from '../../results/outlined.ts'
import { MS, sketchOf, summaryOf } from '../../results/runs.ts'
import { statsOf, type Work } from '../../results/samples.ts'

const planOf = (keys = '', target = '/tmp/x'): string =>
  `target: ${target}\nbarrier: { type: majority }\nstages: [{ type: consistency, duration: 10s${keys} }]\n`

const endpointOf = (mount: string): Endpoint => ({
  base: `file:///${mount}/`,
  host: 'h',
  through: mount,
  fileSystem: 'nfs',
})

function tally(changes: Partial<Tally> = {}): Tally {
  const counts = { rounds: 120, contested: 100, across: 60, broken: 0, undecided: 0 }
  return { promise: 'flock', ...counts, examples: [], error: '', refusal: '', ...changes }
}

const call = { agent: 'b', uri: 'file:///b/lock', what: 'flock: done', at: 0 }
const broken = tally({ broken: 7, examples: [{ what: 'a and b both held it', calls: [call] }] })
const refused = tally({ rounds: 0, contested: 0, across: 0, undecided: 9, refusal: 'ENOLCK' })
const other = tally({ promise: 'append' })

function report(agent: string, tallies: readonly Tally[], changes: Partial<Report> = {}): Report {
  return { agent, run: '0123456789ab', serial: 9, isFinal: true, ways: [endpointOf(agent)], tallies, ...changes }
}

const work = (...consistency: Report[]): Work => ({
  seconds: 10,
  result: { stats: [statsOf('write', Array(100).fill(MS))], consistency },
})

function runOf(a: readonly Tally[], b: readonly Tally[], changes: Partial<Report> = {}): RunSummary {
  return summaryOf(planOf(), [[work(report('a', a, changes)), work(report('b', b, changes))]], { agents: ['a', 'b'] })
}

const flockIn = ({ checks }: RunSummary) => checks.find(({ name }) => name === 'flock')

describe('the plan', () => {
  it.each([
    [', promises: [flock]', 's3://bucket/x/', 'object storage has no flock'],
    [', promises: [compare_and_swap]', '/tmp/x', 'a file system has no compare_and_swap'],
    [', promises: [flok]', '/tmp/x', 'one of exclusive_create'],
    [', promises: []', '/tmp/x', 'promises'],
    [', max_duration: 9s', '/tmp/x', 'must be at least 10s'],
    ['', 'null://x/', 'needs a target that stores data'],
  ])('with "%s" on %s is refused', (keys, target, why) => {
    expect(() => parsePlan(planOf(keys, target))).toThrow(why)
  })

  it('has all promises of its storage, or those that it names', () => {
    const workIn = (yaml: string) => parsePlan(yaml).stages[0]?.workFor('a')
    expect(workIn(planOf('', 's3://bucket/x/'))).toHaveProperty('promises.length', 7)
    expect(workIn(planOf())).toHaveProperty('promises.length', 8)
    expect(workIn(planOf())).not.toHaveProperty('areNamed')
    const named = { promises: ['flock'], areNamed: true, opsPerSecond: 50 }
    expect(workIn(planOf(', promises: [flock, flock], io_rate: 50'))).toMatchObject(named)
  })

  it('of paceline check goes on for up to a minute, unless the user gives a duration', () => {
    const workOf = (ms: number | null) => parsePlan(planOfCheck(['file:///a/'], ms, null)).stages[1]?.workFor('a')
    expect(workOf(null)).toMatchObject({ durationMs: 25_000, extraMs: 35_000 })
    expect(workOf(25_000)).not.toHaveProperty('extraMs')
  })

  it('of paceline check uses both endpoints, and --cleanup-run finds its objects', () => {
    const uris = ['s3://127.0.0.1:1/bucket/x/', 's3://127.0.0.1:2/bucket/x/']
    const plan = parsePlan(planOfCheck(uris, 1000, null))
    const bases = uris.map((uri) => `${uri}consistency/`)
    expect(plan.stages[1]?.workFor('a')).toMatchObject({ bases })
    expect(plan.claimFor('a').putUris).toEqual(bases)
    // Local agents are only allowed these places, and the cleanup removes the folder through each endpoint.
    expect(plan.placesFor('a').map(({ uri }) => uri)).toEqual(expect.arrayContaining(uris))
    expect(describePlan(plan).notices).toEqual([])
  })
})

it.each<[string, Tally[], Tally[], string, string, string, Partial<Report>?]>([
  ['rounds were contested', [tally()], [tally()], 'held', 'passed', 'in 200 contested rounds, 120 between mounts'],
  ['one agent saw two holders', [tally()], [broken], 'broken', 'not_met', 'in 7 of 240 rounds'],
  ['no round was contested', [tally({ contested: 0 }), other], [], 'unchecked', 'passed', 'no round was contested'],
  ['the storage refuses locks', [refused, other], [refused], 'unchecked', 'passed', 'is not offered: ENOLCK'],
  ['it refuses some', [tally()], [refused], 'held', 'passed', '(9 more decided nothing: ENOLCK)'],
  ['a named one is refused', [refused, other], [], 'unchecked', 'not_met', 'ENOLCK', { areNamed: true }],
  ['nothing could be checked', [refused], [refused], 'unchecked', 'failed', 'ENOLCK'],
  ['all calls failed', [tally({ contested: 0, undecided: 5, error: 'EIO' })], [], 'unchecked', 'failed', 'EIO'],
  [
    'the mounts are of two storages',
    [broken, other],
    [broken],
    'unchecked',
    'failed',
    'file:///b/ never showed what was written to file:///a/',
    { apart: [[endpointOf('a'), endpointOf('b')]] },
  ],
  [
    'a cache hid a name, but the mounts are linked over a third one',
    [broken],
    [],
    'broken',
    'not_met',
    'in 7 of 120 rounds',
    {
      apart: [[endpointOf('a'), endpointOf('b')]],
      shared: [
        [endpointOf('c'), endpointOf('a')],
        [endpointOf('c'), endpointOf('b')],
      ],
    },
  ],
  [
    'only one of two mounts had contests',
    [tally({ across: 0 })],
    [],
    'unchecked',
    'failed',
    'between different mounts',
  ],
])('if %s', (_, a, b, result, verdict, text, changes) => {
  const summary = runOf(a, b, changes)
  expect([flockIn(summary), summary.verdict]).toMatchObject([{ result, text: expect.stringContaining(text) }, verdict])
})

it('a broken promise has its example and its risk, and a late change has its time', () => {
  const late = {
    ...broken,
    promise: 'list_after_write',
    visible: { typicalMs: 490, longestMs: 510, never: 0 },
  } as const
  const summary = runOf([broken], [late])
  const text = renderTable(summary)
  expect(text).toContain('depend on it. Example: a and b both held it (file:///b/lock at 1970-01-01T00:00:00.000Z)\n')
  expect(text).toContain('✗ list_after_write is broken in 7 of 120 rounds, for up to 510 ms.')
  expect(summary.answers[0]?.text).toBe('2 promises: 2 broken')
})

it.each<[Partial<Tally>, number | undefined, RegExp]>([
  [{ contested: 1200 }, 400, /; a fault in more than 1 of 400 rounds would have shown$/],
  [{ contested: 5, across: 5 }, 1, /; so few rounds can miss even a frequent fault$/],
  [{ visible: { typicalMs: 0, longestMs: 0, never: 0 } }, undefined, /seen at once$/],
  [{ broken: 1 }, undefined, /depend on it$/],
])('only a held race states its reach (%#)', (changes, reach, text) => {
  const summary = runOf([tally(changes)], [])
  expect(summary.stages[0]?.consistency?.promises[0]?.reach).toBe(reach)
  expect(flockIn(summary)?.text).toMatch(text)
})

it('has no checks of a measurement, and says if all agents shared one mount', () => {
  const summary = runOf([tally({ across: 0 })], [], { ways: [endpointOf('a')] })
  expect(new Set(summary.checks.map(({ name }) => name))).toEqual(new Set(['complete', 'flock', 'no_errors']))
  expect([summary.verdict, flockIn(summary)?.text]).toEqual([
    'passed',
    'flock held in 100 contested rounds on one mount; a fault in more than 1 of 33 rounds would have shown',
  ])
  expect(renderTable(summary)).toContain('prove little')
  expect(renderTable(runOf([tally()], []))).not.toContain('prove little')
})

it.each([
  [[tally()], 'held', 'in 200 contested rounds'],
  [[refused, other], 'unchecked', 'consistency-run-2: flock'],
  [[broken], 'broken', 'in 7 of 240 rounds'],
])('joins two runs, of which the first held (%#)', (second, result, text) => {
  const summary = summaryOf(planOf(', repeat: 2'), [work(report('a', [tally()])), work(report('a', second))])
  expect(flockIn(summary)).toMatchObject({ result, text: expect.stringContaining(text) })
})

it.each([
  [tally(), 'held', 'doubtful', 'in 300 contested rounds'],
  [broken, 'broken', 'not_met', 'in 7 of 360 rounds'],
])('counts the last report of a lost agent once (%#)', (last, result, verdict, text) => {
  const heard = (serial: number, one: Tally) => report('c', [one], { serial, isFinal: false })
  const works = { a: work(report('a', [tally()]), heard(2, last)), b: work(report('b', [tally()]), heard(1, tally())) }
  const changes = { agents: ['a', 'b', 'c'], last: { works, excluded: [{ name: 'c', reason: 'dead' }] } } as const
  const summary = summaryOf(planOf(), [work()], changes)
  expect([flockIn(summary), summary.verdict]).toMatchObject([{ result, text: expect.stringContaining(text) }, verdict])
})

it.each([
  [', during: [{ at: 0s, name: kill, command: x, on: a }]', 'passed'],
  ['', 'doubtful'],
])('errors and a pause with "%s" are %s, and break no promise', (keys, verdict) => {
  const result = {
    stats: [statsOf('write', Array(100).fill(MS), 5)],
    failures: [{ op: 'write', code: 'EIO', class: 'other', reason: 'gone', count: 5 }],
    pauses: [{ op: 'write', fromMs: 1000, ms: 3000 }],
    failing: { bursts: [{ fromMs: 1000, ms: 3000, failed: 5, gaps: [0, 0, 0, 0, 0] }], succeededAfter: 60 },
    actions: keys === '' ? [] : [{ name: 'kill', atMs: 0, ms: 1, exitCode: 0, reason: '' }],
    consistency: [report('a', [tally({ undecided: 5, error: 'EIO' })])],
  } as const
  const summary = summaryOf(planOf(keys), [{ seconds: 10, result }])
  expect([flockIn(summary)?.result, summary.verdict]).toEqual(['held', verdict])
})

it('a call to a file system that was given up before the command is no slow answer', () => {
  const result = {
    stats: [statsOf('write', Array(100).fill(MS), 1)],
    failures: [{ op: 'write', code: 'TIMED_OUT', class: 'no_answer', reason: 'no answer within 2000 ms', count: 1 }],
    pauses: [],
    partialOutages: [{ op: 'write', fromMs: 3000, ms: 2000, hasHung: true }],
    failing: { bursts: [{ fromMs: 5000, ms: 0, failed: 1, gaps: [50] }], succeededAfter: 50 },
    actions: [{ name: 'kill', atMs: 4800, ms: 300, exitCode: 0, reason: '' }],
    consistency: [report('a', [tally()])],
  } as const
  const summary = summaryOf(planOf(', during: [{ at: 4800ms, command: kill }]'), [{ seconds: 10, result }])
  expect(summary.stages[0]?.disturbances).toContainEqual(expect.objectContaining({ fromMs: 3000, hasTimedOut: true }))
  expect(summary.verdict).toBe('doubtful')
})

it('a stage without any report has not passed', () => {
  expect(summaryOf(planOf(), [work()]).verdict).toBe('unfinished')
})

it.each([
  ['s3://bucket/x/', /^This run may have left objects in s3:\/\/bucket\/x\/consistency\/.*--cleanup-run id/s],
  ['/tmp/x', /^Files of the consistency stage may stay: \w+:\/\/\/tmp\/x\/consistency-\w+\/\. .*--cleanup-run id/s],
])('an aborted run on %s says what it has left', (target, lines) => {
  const yaml = planOf('', target)
  const summary = summaryOf(yaml, [work(report('a', [broken]))], { status: 'aborted' })
  const end = { status: 'aborted', summary, source: parsePlan(yaml), planId: 'p', results: null } as Outcome
  expect(describeLeftovers(end, 'id', run.schema.parse({}).options).join('\n')).toMatch(lines)
})

it('a stage that judged nothing has no latency as its result', () => {
  const { result } = work(report('a', [refused]))
  const measuring = { ...plainResult({ startedAt: 0, endedAt: 0 }).measuring, lanes: 1 }
  const summary = summaryOf(planOf(), [{ seconds: 10, result: { ...result, measuring } }])
  expect(renderTable(summary)).toMatch(/consistency +none/)
})

it.each([
  [broken, 'not_met'],
  [tally(), 'doubtful'],
])('a cleanup that fails does not replace the answer of paceline check (%#)', (one, verdict) => {
  const failed: Work = { seconds: 1, result: { status: 'failed', code: 'CLEANUP_INCOMPLETE', reason: 'EIO' } }
  const yaml = planOfCheck(['file:///a/'], 10_000, null)
  const { start, decisions } = sketchOf(yaml, [{ seconds: 1 }, work(report('a', [one])), failed])
  const planned = describePlan(parsePlan(yaml)).stages
  const stages = start.spec.stages.map((stage, at) => ({ ...stage, optional: planned[at]?.optional ?? false }))
  const results = new ResultsSoFar('check', { ...start, spec: { ...start.spec, stages } })
  for (const decision of decisions) results.add(decision, false, 0)
  expect(results.summary({ status: 'completed', ending: null, unilateral: false }).verdict).toBe(verdict)
})

it.each([
  ['after the pause', 9000, 9000, {}, 'held', 'passed'],
  ['only before the pause', 900, 900, {}, 'unchecked', 'doubtful'],
  ['only before the pause, with named promises', 900, 900, { areNamed: true as const }, 'unchecked', 'not_met'],
  ['after the pause, but only on one of two mounts', 9000, 900, {}, 'unchecked', 'doubtful'],
])('with contested rounds %s, a failover test gets its verdict', (_, contested, across, more, result, verdict) => {
  const works = ['a', 'b'].map((agent) => {
    const own = work(report(agent, [tally({ latestMs: { contested, across } })], more))
    const actions = agent === 'a' ? [{ name: 'kill', atMs: 1000, ms: 1, exitCode: 0, reason: '' }] : []
    return { ...own, result: { ...own.result, actions, pauses: [{ op: 'write', fromMs: 1000, ms: 3000 }] } }
  })
  const summary = summaryOf(planOf(', during: [{ at: 1s, name: kill, command: x, on: a }]'), [works], {
    agents: ['a', 'b'],
  })
  expect([flockIn(summary)?.result, summary.verdict]).toEqual([result, verdict])
})

describe('a promise needs 20 rounds of each kind', () => {
  /** Of its 50 early looks, this many were between mounts. */
  const listing = (across: number, changes: Partial<Tally> = {}): Tally => {
    const kinds = [
      { kind: 'new_name', contested: 50, across: 50 },
      { kind: 'early_look', contested: 50, across },
    ] as const
    return tally({ promise: 'list_after_write', kinds, ...changes })
  }
  const resultOf = ({ checks, verdict }: RunSummary) => [
    checks.find(({ name }) => name === 'list_after_write')?.result,
    verdict,
  ]

  it.each<[string, Tally[], Partial<Report>, string, string]>([
    ['two agents have 10 each', [listing(10)], {}, 'held', 'passed'],
    ['one is lacking', [listing(9), other], {}, 'unchecked', 'doubtful'],
    ['one is lacking, and the plan names it', [listing(9), other], { areNamed: true }, 'unchecked', 'not_met'],
    ['no promise has enough', [listing(9)], {}, 'unchecked', 'failed'],
    ['there is only one mount', [listing(0)], { ways: [endpointOf('a')] }, 'held', 'passed'],
    ['half of them never got a verdict', [listing(10, { rounds: 0 }), other], {}, 'unchecked', 'doubtful'],
    ['one round broke it', [listing(0, { broken: 1 })], {}, 'broken', 'not_met'],
  ])('if %s', (_, second, changes, result, verdict) => {
    expect(resultOf(runOf([listing(10)], second, changes))).toEqual([result, verdict])
  })

  it('names the kind that lacks them', () => {
    const text = 'needs 20 rounds between mounts in which the reader had looked too early. It had 3. Raise the duration'
    expect(renderTable(runOf([listing(3)], []))).toContain(text)
  })

  it('in all runs together', () => {
    const one = work(report('a', [listing(10)], { ways: [endpointOf('a'), endpointOf('b')] }))
    expect(resultOf(summaryOf(planOf(', repeat: 2'), [one, one]))).toEqual(['held', 'passed'])
  })

  it.each([
    ['', 'doubtful'],
    ['ENOLCK', 'passed'],
  ])('without any, and with the refusal "%s", the run is %s', (refusal, verdict) => {
    const none = { contested: 0, across: 0 }
    expect(runOf([tally({ ...none, kinds: [{ kind: 'plain', ...none }], refusal }), other], []).verdict).toBe(verdict)
  })
})

it.each([
  [20_000, false],
  [3000, true],
])('with %i ms of extra time, a pause from second 12 to 14 is open: %s', (extendedMs, isOpen) => {
  const { result } = work(report('a', [tally()]))
  const pauses = [{ op: 'write', fromMs: 12_000, ms: 2000 }]
  const summary = summaryOf(planOf(', max_duration: 1m'), [{ seconds: 30, result: { ...result, extendedMs, pauses } }])
  expect(summary.disturbances).toMatchObject([{ isOpen }])
})
