/** What results say about outages, and about pauses that nobody could see. */

import { expect, it } from 'vitest'
import { describePauses } from '../../../src/criteria/findings.ts'
import { describeValue } from '../../../src/criteria/mod.ts'
import { resultsTable } from '../../../src/report/tables.ts'
import { standingCauses } from '../../../src/results/resume/standing.ts'
import { diagnosedWith } from '../../../src/work/results/causes.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { gets, planOf, summaryOf } from '../runs.ts'

const OUTAGE = { op: 'get', fromMs: 2000, ms: 10_000 }
const DURING = 'during: [{ at: 0s, name: x, command: x, on: a }]'
const actions = [{ name: 'x', atMs: 0, ms: 1, exitCode: 0, reason: '' }]

it.each<[string, NonNullable<StageResult['partialOutages']>[number], string, string]>([
  ['expect: { pause_below: 4s }', OUTAGE, 'not_met', 'OUTAGE'],
  ['expect: { pause_below: 30s }', OUTAGE, 'doubtful', 'OUTAGE'],
  [`${DURING}, expect: { pause_below: 30s }`, OUTAGE, 'passed', 'OUTAGE COMMAND_ACTED_LATE'],
  [`${DURING}, expect: { pause_below: 30s }`, { ...OUTAGE, isOpen: true }, 'not_met', 'OUTAGE COMMAND_ACTED_LATE'],
  ['name: hung', { ...OUTAGE, hasHung: true }, 'doubtful', 'OUTAGE'],
  ['name: slow', { ...OUTAGE, ms: 2500, hasHung: true }, 'passed', 'SLOW_ANSWER'],
  ['expect: { pause_below: 2s }', { ...OUTAGE, ms: 2500, hasHung: true }, 'not_met', 'SLOW_ANSWER'],
])('with %s, %j is %s', (keys, outage, verdict, codes) => {
  const work = gets(10, 1, { pauses: [], partialOutages: [outage], actions: keys.includes('during') ? actions : [] })
  const summary = summaryOf(planOf(`type: execute, ${keys}`), [work])
  const [stage] = summary.stages
  expect([summary.verdict, stage?.diagnostics.map((one) => one.code)]).toEqual([verdict, codes.split(' ')])
  expect(stage).toMatchObject({ longestPauseMs: 0, longestOutageMs: outage.ms })
})

it.each([
  ['pause_below: 6s', 'not_met', 'LIMIT_OUTAGE_UNSURE'],
  ['get: { pause_below: 6s }', 'not_met', 'LIMIT_OUTAGE_UNSURE'],
  ['pause_below: 3s', 'not_met', 'LIMIT_MISSED'],
  ['pause_below: 11s', 'passed', 'LIMIT_MET'],
])('if some gets still fail for 6 s after a pause of 4 s, %s is %s', (limit, verdict, code) => {
  const burst = { fromMs: 500, ms: 10_000, failed: 500 }
  const failing = {
    bursts: [{ ...burst, gaps: [50, 1] }],
    byOp: [{ ...burst, op: 'get', gapMs: 100, succeededBefore: 50 }],
    succeededAfter: 1000,
  }
  const work = { ...gets(2000, 1, { pauses: [{ op: 'get', fromMs: 500, ms: 4000 }], failing, actions }), seconds: 20 }
  const summary = summaryOf(planOf(`type: execute, duration: 20s, ${DURING}, expect: { ${limit} }`), [work])

  const check = summary.checks.find(({ name }) => name.endsWith('pause_below'))
  expect([summary.verdict, check?.causes[0]?.code]).toEqual([verdict, code])
  expect(check?.text).toContain(': 4 to 10.2 s')

  const [stages, metrics = []] = [summary.stages, summary.stages[0]?.metrics]
  const [row] = resultsTable('', [], [{ labels: [], stages, metrics }], ['pause']).rows
  expect(row?.cells.map(({ text }) => text)).toContain('4 to 10.2 s')
  expect(describePauses(summary.stages)).toBe('Longest pause 4 to 10.2 s')

  const reading = summary.answers[0]?.points[0]?.metrics.find(({ name }) => name === 'pause')
  expect(reading && describeValue(reading)).toBe('4 to 10.2 s')

  // Repeating the stage in a resumed run doesn't make up for it.
  const standing = standingCauses(summary, 1, () => ({ testsStorage: true, opsMax: Number.POSITIVE_INFINITY }))
  expect(standing.some((cause) => cause.code === code)).toBe(verdict === 'not_met')
})

it.each([
  ['pause_below: 5s', { pauses: [{ op: 'get', fromMs: 1000, ms: 2900 }] }, '2.9 to 8 s, but an agent was suspended'],
  ['pause_below: 2s', { pauses: [{ op: 'get', fromMs: 1000, ms: 2900 }] }, 'LIMIT_MISSED'],
  ['pause_below: 9s', { pauses: [] }, 'LIMIT_MET'],
  // 100 gets in 20 s, of which the agent only ran for 12.
  ['ops_above: 8', { pauses: [] }, 'but an agent was suspended'],
  ['ops_above: 9', { pauses: [] }, 'LIMIT_MISSED'],
  ['max_below: 500us', { pauses: [] }, 'but an agent was suspended'],
  ['p50_below: 500us', { pauses: [] }, 'LIMIT_MISSED'],
])('after a stall of 8 s, %s with %j is "%s"', (limit, seen, wanted) => {
  const stalled = diagnosedWith([{ code: 'STALLED', values: { seconds: 8 } }])
  const result = { ...seen, ...stalled, seconds: 20, stalls: [{ op: 'get', fromMs: 1000, ms: 8000 }] }
  const { checks } = summaryOf(planOf(`type: execute, expect: { ${limit} }`), [
    { ...gets(100, 1, result), seconds: 20 },
  ])

  const check = checks.find(({ name }) => limit.startsWith(name))
  expect(`${check?.causes[0]?.code} ${check?.text}`).toContain(wanted)
})

it('joins the outage that two agents saw, and names it in the headline', () => {
  const works = [OUTAGE, { ...OUTAGE, ms: 9800 }].map((one) => gets(10, 1, { pauses: [], partialOutages: [one] }))
  const { stages } = summaryOf(planOf('type: execute'), [works], { agents: ['a', 'b'] })
  expect(stages[0]?.partialOutages).toEqual([{ ...OUTAGE, agents: ['a', 'b'], isOpen: false, hasHung: false }])
  expect(stages[0]?.diagnostics[0]?.text).toMatch(/^Some gets failed on every agent for 10 s while others worked/)
  expect(describePauses(stages)).toBe('Longest pause 10 s')
})

it('joins one pause that agents saw at different times of their loads, and keeps two pauses apart', () => {
  const pausesWith = (fromMs: number) => {
    const first = { ...gets(2000, 1, { pauses: [{ op: 'get', fromMs: 5000, ms: 2000 }] }), seconds: 10 }
    const late = { ...gets(10, 1, { pauses: [{ op: 'get', fromMs, ms: 2100 }] }), seconds: 10, lateStartMs: 2500 }
    const { stages } = summaryOf(planOf('type: execute'), [[first, late]], { agents: ['a', 'b'] })
    return stages[0]?.pauses.map((one) => [one.agents.join(), one.fromMs])
  }
  expect(pausesWith(2500)).toEqual([['a,b', 5000]])
  expect(pausesWith(5000)).toEqual([
    ['a', 5000],
    ['b', 7500],
  ])
})

it.each<[string, Partial<StageResult>]>([
  ['No pause', { pauses: [] }],
  ['Longest pause unknown', {}],
  ['Longest pause unknown', { pauses: [], status: 'failed', reason: 'gone', code: 'FAILED' }],
])('the headline is "%s" if the second agent reports %j', (text, result) => {
  const works = [gets(10, 1, { pauses: [] }), gets(10, 1, result)]
  expect(describePauses(summaryOf(planOf('type: execute'), [works], { agents: ['a', 'b'] }).stages)).toBe(text)
})
