/** What results say about outages, and about pauses that nobody could see. */

import { expect, it } from 'vitest'
import { describePauses } from '../../../src/criteria/findings.ts'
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
])('if an outage of 4 s may have lasted 10 s, %s is %s', (limit, verdict, code) => {
  const noted = diagnosedWith([{ code: 'OUTAGE_UNSURE', values: { op: 'get', seconds: 10 } }])
  const work = gets(10, 1, { pauses: [], partialOutages: [{ ...OUTAGE, ms: 4000 }], actions, ...noted })
  const summary = summaryOf(planOf(`type: execute, ${DURING}, expect: { ${limit} }`), [work])

  const check = summary.checks.find(({ name }) => name.endsWith('pause_below'))
  expect([summary.verdict, check?.causes[0]?.code]).toEqual([verdict, code])
})

it.each([
  [100, 'pause_below: 10s', 'at least 5 % of the operations'],
  [100, 'get: { pause_below: 2s }', 'at least 10 % of the gets'],
  [10, 'pause_below: 10s', 'at least 20 % of the operations'],
  [1, 'pause_below: 10s', 'all operations'],
])('at %d gets a second on each agent, %s covers %s', (rate, limit, share) => {
  const work = gets(rate, 1, { pauses: [], partialOutages: [] })
  const { checks } = summaryOf(planOf(`type: execute, expect: { ${limit} }`), [[work, work]], { agents: ['a', 'b'] })

  expect(checks.find(({ name }) => name.endsWith('pause_below'))?.text).toContain(`(covers outages that fail ${share})`)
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
    const first = { ...gets(10, 1, { pauses: [{ op: 'get', fromMs: 5000, ms: 2000 }] }), seconds: 10 }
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
