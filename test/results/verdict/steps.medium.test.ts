/** Turns, searches and lists: what `validate` says, where agents end a search, and which steps the limits judge. */

import { expect, it } from 'vitest'
import { StepWatch } from '../../../src/agent/step-watch.ts'
import type { ReleaseDecision, StartDecision } from '../../../src/barrier/mod.ts'
import { describePlan, parsePlan, renderPlanDescription } from '../../../src/plan/mod.ts'
import { overviewOf } from '../../../src/report/overview.ts'
import { stepLoadOf } from '../../../src/results/mod.ts'
import { encodeReport } from '../../../src/results/reports/stage-report.ts'
import type { ErrorClass } from '../../../src/shared/io-errors.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { mistakeInClaim } from '../../verdicts/records/judge-claim.ts'
import { ResultsSoFar } from '../outlined.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'
import { madeUpRun, statsOf } from '../samples.ts'

const LANES = 'type: execute, steps: { concurrency: [1, 8, 64] }'
const GAIN = 'stop_when: { gain_below: 5% }'
const CUSTOM = 'type: custom, command: x, steps: { env.HOST: [a, b] }'
const DURING = 'during: [{ at: 0s, command: y }]'

it('gives 90 generated claims their true verdict and record', () => {
  expect(Array.from({ length: 90 }, (_, at) => mistakeInClaim(at + 1) ?? []).flat()).toEqual([])
})

it.each([
  [LANES, 'a list: limits judge the knee'],
  [`${LANES}, ${GAIN}`, 'a search: limits judge the knee'],
  [`${LANES}, stop_when: { p99_above: 1s }`, 'a search: limits judge the best step within'],
  ['type: execute, steps: { concurrency: auto }', 'a search'],
  ['type: execute, steps: { agent: [a, b] }', 'turns: every step'],
  ['type: execute, steps: { agent: [a, b], concurrency: [1, 2] }', 'a list.*values of agent are turns'],
  [CUSTOM, 'a list'],
  [`${CUSTOM}, ${DURING}`, 'turns'],
  [`${CUSTOM}, ${DURING}, ${GAIN}`, 'a search'],
])('validate says what these steps are: %s', (keys, words) => {
  const text = renderPlanDescription(describePlan(parsePlan(planOf(`name: s, ${keys}`))))
  expect(text).toMatch(new RegExp(`^The steps of "s" are ${words}`, 'm'))
})

it('a written max_error_share applies to io_rate: auto', () => {
  const plan = planOf('type: execute, steps: { io_rate: auto }, stop_when: { p99_above: 1s }')
  const work = parsePlan(`${plan}error_handling: { max_error_share: 0.2 }`).stages[0]?.workFor('a')

  expect(work).toHaveProperty('errorShareMax', 0.2)
  expect(work).not.toHaveProperty('mayOverload')
})

it.each<[string, (ErrorClass | null)[], boolean]>([
  [GAIN, [null, 'busy'], true],
  ['stop_when: { p99_above: 1s }', [null, 'no_answer'], true],
  [GAIN, [null, 'missing'], false],
  [GAIN, ['busy', 'busy'], false],
])('with %s and errors %j, agents leave out the third step: %s', (rule, classes, isLeftOut) => {
  const watch = new StepWatch(parsePlan(planOf(`${LANES}, ${rule}`)))
  const about = { version: '1', runtime: 'r', host: 'h', system: 's', cores: 1, cpu: null, memoryBytes: null }
  const members = [{ peer: 'p', name: 'a' }]
  watch.note({ kind: 'start', sequence: 0, members } as unknown as StartDecision)

  for (const [at, errorClass] of classes.entries()) {
    const sequence = at + 1
    const failures = errorClass === null ? [] : [{ op: 'get', reason: 'x', class: errorClass, count: 9 }]
    const stats = [statsOf('get', Array(100 * sequence).fill(MS), 9 * failures.length)]
    const result = { ...plainResult({ startedAt: 0, endedAt: 1000 }), stats, failures }
    const payload = encodeReport({ result, offsetMs: 0, about, load: stepLoadOf(result) })
    const reports = [{ ...members[0], sequence, status: 'ok', payload }]
    watch.note({ sequence, members, excluded: [], reports } as unknown as ReleaseDecision)
  }

  expect(watch.reasonToSkip(3) !== undefined).toBe(isLeftOut)
})

it('names the step that meets a rate, and keeps the knee as the answer', () => {
  const plan = planOf(`${LANES}, expect: { ops_above: 250 }`)
  const { answers, checks } = summaryOf(plan, [gets(100), gets(200, 2), gets(300, 40)])

  expect(answers[0]?.points).toMatchObject([{}, { isChosen: true }, { isChosen: false, provesRate: true }])
  expect(checks.find(({ name }) => name === 'ops_above')?.text).toContain('300 at concurrency 64')
})

it("a p99 at the end of the histogram isn't within a longer limit of stop_when", () => {
  const plan = planOf('type: execute, steps: { concurrency: [1] }, stop_when: { p99_above: 2h }')
  expect(summaryOf(plan, [gets(100, 3_600_000)]).verdict).toBe('not_met')
})

it('counts the verified reads of all steps', () => {
  const work = gets(16, 1, { verified: { reads: 16, bytes: 2 ** 20 } })
  const { headlines } = overviewOf(summaryOf(planOf(LANES), [work, work, work]))

  expect(headlines[0]?.notes).toContainEqual({ text: 'Verified 48 reads (3 MiB)' })
})

it('after a loss in an earlier run, the limit of an entry has the result of the total', () => {
  const limits = 'expect: { ops_above: 5, entries: { log: { ops_above: 5 } } }'
  const yaml = planOf(`name: s, type: execute, repeat: 2, workload: [{ name: log, op: get, path: o }], ${limits}`)
  const work = gets(0, 1, { stats: [{ ...statsOf('get', Array(100).fill(MS)), job: 'log', seconds: 1 }] })
  const common = { leader: 'a', term: 1, works: { a: work, b: work } }
  const stages = [
    { ...common, name: 's-run-1', lost: [['c', work]], excluded: [{ name: 'c', reason: 'dead' }] },
    { ...common, name: 's-run-2' },
  ] as const

  const { start, decisions } = madeUpRun({ agents: ['a', 'b', 'c'], yaml, stages })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  const { checks } = results.summary({ status: 'completed', ending: null, unilateral: false })

  expect(checks.filter(({ name }) => name.endsWith('ops_above')).map(({ result }) => result)).toEqual(['held', 'held'])
})
