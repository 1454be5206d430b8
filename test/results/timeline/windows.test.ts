/** A fault excuses only its own time, and what hasn't recovered hasn't passed. */

import { expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { renderTable } from '../../../src/report/mod.ts'
import { classOf } from '../../../src/shared/io-errors.ts'
import { diagnosedWith } from '../../../src/work/results/causes.ts'
import { FailureLog } from '../../../src/work/results/failing.ts'
import { PAUSES_MAX } from '../../../src/work/results/spans.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { messagesOf } from '../messages.ts'
import { MS, planOf, summaryOf } from '../runs.ts'
import { statsOf } from '../samples.ts'

/** From and until which second one get in so many fails. */
type Errors = [from: number, until: number, oneIn: number]
type Command = [at: number, seconds: number]

const LIMIT = 'expect: { pause_below: 30s }'

/** 100 gets a second, read ten times a second. */
function logOf(errors: readonly Errors[], seconds: number) {
  const [log, counters] = [new FailureLog(), { succeeded: 0, failed: 0 }]
  for (let get = 1; get <= 100 * seconds; get++) {
    const fails = errors.some(([from, until, oneIn]) => get > 100 * from && get <= 100 * until && get % oneIn === 0)
    counters[fails ? 'failed' : 'succeeded']++
    if (get % 10 === 0) log.read(10 * get, [counters])
  }
  return { failing: log.failing(), ...counters }
}

function runOf(commands: readonly Command[], errors: readonly Errors[], keys = LIMIT, more: Partial<StageResult> = {}) {
  const { failing, succeeded, failed } = logOf(errors, 30)
  const actions = commands.map(([at, seconds]) => ({
    ...{ name: `at ${at}`, atMs: 1000 * at, ms: 1000 * seconds, exitCode: 0, reason: '' },
  }))
  const during = commands.map(([at]) => `{ at: ${at}s, name: at ${at}, command: x, on: a }`)
  const result = {
    stats: [statsOf('get', Array(succeeded).fill(MS), failed)],
    failures:
      failed === 0
        ? []
        : [{ op: 'get', code: 'EIO', class: classOf({ code: 'EIO' }), reason: 'broken', count: failed }],
    ...{ pauses: [], partialOutages: [], actions, ...(failing && { failing }), ...more },
  }
  const all = ['type: execute, duration: 30s', keys, commands.length > 0 ? `during: [${during}]` : '']
  return summaryOf(planOf(all.filter(Boolean).join(', ')), [{ seconds: 30, result }])
}

const codesIn = ({ stages }: RunSummary) => stages.flatMap(({ diagnostics }) => diagnostics.map(({ code }) => code))

// biome-ignore format: one history a line
it.each<[string, Command[], Errors[], string, string]>([
  ['errors while the command runs', [[5, 3]], [[5, 8, 1]], 'passed', 'passed'],
  ['errors that outlast the command', [[5, 0]], [[5, 15, 3]], 'passed', 'passed'],
  ['rare errors that outlast the command', [[5, 0]], [[5, 17, 110]], 'passed', 'passed'],
  ['a command that acts late', [[5, 0]], [[12, 15, 1]], 'passed', 'passed'],
  ['one error after each of three commands', [[5, 0], [15, 0], [25, 0]], [[5, 5.015, 1], [15, 15.015, 1], [25, 25.015, 1]], 'passed', 'passed'],
  ['errors before the command', [[5, 3]], [[2, 3, 5], [5, 8, 1]], 'doubtful', 'doubtful'],
  ['errors that begin before the command', [[5, 3]], [[4, 8, 1]], 'doubtful', 'doubtful'],
  ['a second fault', [[5, 3]], [[5, 8, 1], [11, 12, 1]], 'doubtful', 'doubtful'],
  ['a second fault after the command that ended the first', [[5, 0], [8, 0]], [[5, 8, 1], [12, 13, 1]], 'doubtful', 'doubtful'],
  ['one stray error after the fault', [[5, 3]], [[5, 8, 1], [15, 15.015, 1]], 'doubtful', 'doubtful'],
  ['one get in 20 that fails for good', [[5, 0]], [[5, 30, 20]], 'not_met', 'doubtful'],
  ['one get in 400 that fails for good', [[5, 0]], [[5, 30, 400]], 'not_met', 'doubtful'],
  ['a fault that heals in part', [[5, 3]], [[5, 8, 1], [8, 30, 70]], 'not_met', 'doubtful'],
  ['errors up to the end without a command', [], [[20, 30, 20]], 'not_met', 'doubtful'],
  ['a command that outlasts the load', [[25, 10]], [], 'doubtful', 'doubtful'],
])('%s', (_, commands, errors, withLimit, withoutLimit) => {
  expect([runOf(commands, errors).verdict, runOf(commands, errors, '').verdict]).toEqual([withLimit, withoutLimit])
})

it('lists each disturbance with its fault, and says which one no fault explains', () => {
  const pauses = [5000, 20_000].map((fromMs) => ({ op: 'get', fromMs, ms: 3000 }))
  const run = runOf([[5, 1]], [[5, 8, 1]], LIMIT, { pauses })
  expect(run.disturbances.map(({ kind, fromMs, fault, isResult }) => [kind, fromMs, fault, isResult])).toEqual([
    ['pause', 5000, 'at 5', true],
    ['errors', 5100, 'at 5', true],
    ['pause', 20_000, undefined, false],
  ])
  expect(run.stages[0]?.windows).toEqual([{ cause: 'command', name: 'at 5', fromMs: 5000, untilMs: 8000 }])
  expect(run.stages[0]?.diagnostics.find(({ code }) => code === 'OUTSIDE_FAULT')?.values).toEqual({ from: 20 })
  expect([run.verdict, run.checks.filter(({ result }) => result === 'broken').map(({ name }) => name)]).toEqual([
    'doubtful',
    ['no_pause'],
  ])
})

it('a short pause outside the window counts, however many longer ones lie within it', () => {
  const pauses = [0, 1, 2, 3, 4, 5].map((at) => ({ op: 'get', fromMs: 2000 + 3000 * at, ms: 2500 }))
  expect(runOf([[2, 18]], [], LIMIT, { pauses }).verdict).toBe('passed')
  pauses.push({ op: 'get', fromMs: 25_000, ms: 1200 })
  expect(runOf([[2, 18]], [], LIMIT, { pauses }).verdict).toBe('doubtful')
})

it('an operation that hangs when the load ends has not recovered, although its answer comes later', () => {
  const run = runOf([[25, 0]], [], LIMIT, { partialOutages: [{ op: 'get', fromMs: 28_000, ms: 4000, hasHung: true }] })
  expect([run.verdict, run.disturbances[0]?.isOpen]).toEqual(['not_met', true])
})

it.each([
  [{ succeeded: 256, failed: 0 }, 'passed'],
  [{ succeeded: 3, failed: 1 }, 'not_met'],
])('after one error, the repeats at the end decide: %j', (again, verdict) => {
  const errors: Errors[] = [[5, 5.015, 1]]
  const { failing } = logOf(errors, 30)
  expect(runOf([[5, 0]], errors, LIMIT, failing && { failing: { ...failing, again } }).verdict).toBe(verdict)
})

it('an object that fails in two faults does not make them one', () => {
  const partialOutages = [{ op: 'get', fromMs: 5000, ms: 7000 }]
  const errors: Errors[] = [
    [5, 7, 1],
    [11, 12, 1],
  ]
  expect(runOf([[5, 0]], errors, LIMIT, { partialOutages }).verdict).toBe('doubtful')
})

it('operations that wait from the command until they fail lie in its window', () => {
  const partialOutages = [{ op: 'get', fromMs: 5000, ms: 4000, hasHung: true as const }]
  expect(runOf([[5, 0]], [[7, 9, 10]], LIMIT, { partialOutages }).verdict).toBe('passed')
})

it('errors of an unknown time are a problem', () => {
  expect(runOf([[5, 3]], [], LIMIT, { stats: [statsOf('get', [MS], 3)] }).verdict).toBe('doubtful')
})

it.each([
  ['s3://bucket/', 13, true],
  // The storage refused the requests for the rest of the pause.
  ['s3://bucket/', 9, false],
  ['/mnt/test/', 13, false],
])('on %s, with timeouts from second %d, op_timeout has ended the pause: %s', (target, from, isNamed) => {
  const { failing, failed } = logOf([[from, 13.05, 1]], 30)
  const result = {
    stats: [statsOf('get', [MS], failed)],
    failures: [{ op: 'get', code: 'TIMED_OUT', class: 'no_answer' as const, reason: 'no answer', count: failed }],
    ...{ pauses: [{ op: 'get', fromMs: 5000, ms: 8000 }], ...(failing && { failing }) },
  }
  const plan = planOf('type: execute, duration: 30s').replace('null://x/', target)
  expect(codesIn(summaryOf(plan, [{ seconds: 30, result }])).includes('ENDED_BY_TIMEOUT')).toBe(isNamed)
})

it('the log of failures stays small, and keeps the first and the last one', () => {
  const { failing } = logOf([[0, 3000, 200]], 3000)
  const [first, last] = [failing?.bursts[0], failing?.bursts.at(-1)]
  expect([failing?.bursts.length, first?.fromMs, (last?.fromMs ?? 0) + (last?.ms ?? 0)]).toEqual([
    PAUSES_MAX,
    2000,
    3e6,
  ])
})

it.each<[string, Errors[], string]>([
  ['within the window', [[5, 15, 1]], 'passed'],
  [
    'within the window, and a few later',
    [
      [5, 15, 1],
      [20, 21, 5],
    ],
    'doubtful',
  ],
  ['up to the end', [[5, 30, 2]], 'failed'],
])('more errors than max_error_share allows, %s', (_, errors, verdict) => {
  const diagnosed = diagnosedWith([{ code: 'ERROR_SHARE_EXCEEDED', values: { percent: 10 } }])
  expect(runOf([[5, 0]], errors, '', diagnosed).verdict).toBe(verdict)
})

it.each([
  [10.5, 'passed', undefined],
  [30, 'passed', '20'],
  [310, 'passed', '300'],
  [310.5, 'doubtful', undefined],
])('after a command that ends at second 10, a pause from second %d is %s', (second, verdict, late) => {
  const result = {
    stats: [statsOf('get', [MS])],
    pauses: [{ op: 'get', fromMs: 1000 * second, ms: 3000 }],
    actions: [{ name: 'reboot', atMs: 8000, ms: 2000, exitCode: 0, reason: '' }],
  }
  const plan = planOf(`type: execute, duration: 400s, during: [{ at: 8s, name: reboot, command: x, on: a }], ${LIMIT}`)
  const run = summaryOf(plan, [{ seconds: 400, result }])

  expect([run.verdict, /"reboot" acted late: \D*(\d+) s/.exec(renderTable(run))?.[1]]).toEqual([verdict, late])
})

it('gives a disturbance to the command that it came with, and not to a harmless one before it', () => {
  const run = runOf(
    [
      [5, 0],
      [15, 0],
    ],
    [[15, 17, 1]],
  )

  expect([run.verdict, run.disturbances[0]?.fault, run.stages[0]?.windows?.[0]?.untilMs]).toEqual([
    'passed',
    'at 15',
    5000,
  ])
  expect(codesIn(run)).not.toContain('COMMAND_ACTED_LATE')
})

it.each([1, 5, 8])(
  'a pause that no limit allows is judged and shown beside %i longer ones that are results',
  (count) => {
    const commands = Array.from({ length: count + 1 }, (_, at): Command => [1 + 3 * at, 0])
    const pauses = commands.map(([second], at) => ({
      fromMs: 1000 * second,
      ...(at < count ? { op: 'get', ms: 1500 } : { op: 'put', ms: 1200 }),
    }))
    const run = runOf(commands, [], 'expect: { get: { pause_below: 10s } }', { pauses })

    const check = run.checks.find(({ name }) => name === 'no_pause')
    expect(check).toMatchObject({ result: 'broken', causes: [{ code: 'PAUSED', values: { ops: 'put' } }] })
    expect(run.stages[0]?.causes.filter(({ code, excuse }) => code === 'PAUSED' && excuse === 'fault')).toHaveLength(
      count,
    )

    expect(codesIn(run).filter((code) => code === 'PAUSED')).toHaveLength(Math.min(5, count + 1))
    expect(messagesOf(run.stages[0]).join()).toContain('No put succeeded')
  },
)

it('a full list of pauses may lack one that no fault excuses, but a full list of slow answers is harmless', () => {
  const spans = (length: number) => Array.from({ length }, () => ({ op: 'get', fromMs: 5000, ms: 2000 }))
  const verdictWith = (more: Partial<StageResult>) => runOf([[5, 1]], [], LIMIT, more).verdict

  expect(verdictWith({ pauses: spans(199) })).toBe('passed')
  expect(verdictWith({ pauses: spans(200) })).toBe('doubtful')
  expect(verdictWith({ partialOutages: spans(200).map((one) => ({ ...one, hasHung: true })) })).toBe('passed')
})

it('the example of src/results/README.md is NOT MET for the reasons that it gives', () => {
  const pauses = [{ op: 'get', fromMs: 5012, ms: 3480 }]
  const { checks, stages } = runOf([[5, 1]], [[5, 5.125, 1]], 'expect: { pause_below: 3s }', { pauses })

  expect(checks.filter(({ verdict }) => verdict !== 'passed')).toMatchObject([
    { name: 'pause_below', verdict: 'not_met', causes: [{ code: 'LIMIT_MISSED' }] },
    { name: 'no_pause', verdict: 'doubtful', causes: [{ code: 'PAUSED', values: { seconds: 3.5, from: 5 } }] },
  ])
  expect(stages[0]?.causes.filter(({ excuse }) => excuse)).toMatchObject([
    { code: 'OPERATIONS_FAILED', values: { failed: 12 } },
  ])
})
