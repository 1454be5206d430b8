import { expect, it } from 'vitest'
import type { ToldAction } from '../../../src/work/timed-command.ts'
import { ResultsSoFar } from '../outlined.ts'
import { gets, planOf, summaryOf } from '../runs.ts'
import { madeUpRun, STARTED_AT } from '../samples.ts'

const PLAN = planOf('type: execute, during: [{ at: 0s, name: fault, command: x }]')
const agents = ['a', 'b']
const running = { name: 'fault', atMs: 5, ms: 0, exitCode: null, reason: '', hasEnded: false }
const ended = { ...running, ms: 7, exitCode: 0, hasEnded: true }
const heard = (commands: ToldAction[]) => ({ ...gets(100), commands })

it.each([
  ['one agent has heard that it succeeded', [ended], [running], 'passed', []],
  ['one agent has heard that it failed', [], [{ ...ended, exitCode: 1, reason: 'no' }], 'failed', ['ACTION_FAILED']],
  ['the agents have only heard that it began', [running], [running], 'doubtful', ['ACTION_UNKNOWN']],
  ['the agents have heard nothing', [], [], 'doubtful', ['ACTION_UNKNOWN']],
])("the submitter's command if %s", (_, a, b, verdict, codes) => {
  const summary = summaryOf(PLAN, [[heard(a), heard(b)]], { agents })
  expect([summary.verdict, summary.stages[0]?.diagnostics.map(({ code }) => code)]).toEqual([verdict, codes])
})

it('an aborted stage says when its command began, and does not blame it', () => {
  const [stage] = summaryOf(PLAN, [heard([running])], { status: 'aborted', last: { aborted: 'Ctrl-C' } }).stages
  expect(stage?.actions).toMatchObject([
    { atMs: 5, exitCode: null, reason: 'the plan was aborted before it had ended' },
  ])
  expect(stage?.diagnostics.filter(({ code }) => code.startsWith('ACTION'))).toEqual([])
})

it("the time of an agent's command counts from the first agent's load", () => {
  const plan = planOf('type: execute, during: [{ at: 100ms, name: fault, command: x, on: b }]')
  const actions = [{ name: 'fault', atMs: 100, ms: 1, exitCode: 0, reason: '' }]
  const late = gets(100, 1, { actions, pauses: [], startedAt: STARTED_AT + 2000, endedAt: STARTED_AT + 3000 })
  const { stages } = summaryOf(plan, [[gets(100, 1, { pauses: [] }), late]], { agents })
  expect(stages[0]?.actions).toMatchObject([{ on: 'b', atMs: 2100 }])
})

it.each([
  ['dies', [{ name: 'c', reason: 'dead' }], ['c'], 'passed'],
  ['leaves', [{ name: 'c', reason: 'left' }], undefined, 'doubtful'],
  ['is late', [{ name: 'c', reason: 'straggler' }], undefined, 'doubtful'],
  ['lives on', [], undefined, 'doubtful'],
] as const)('the agent that --kill names %s', (_, excluded, killed, verdict) => {
  const works = { a: gets(10), b: gets(10), ...(excluded.length === 0 && { c: gets(10) }) }
  const stages = [{ name: 'x', leader: 'a', term: 1, works, excluded }]
  const yaml = planOf('name: x, type: execute')
  const { start, decisions } = madeUpRun({ agents: ['a', 'b', 'c'], kill: 'c@1', yaml, stages })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  const summary = results.summary({ status: 'completed', ending: null, unilateral: false })
  const isMissed = summary.checks.some(({ causes }) => causes.some(({ code }) => code === 'KILL_MISSED'))
  expect([summary.stages[0]?.killed, isMissed, summary.verdict]).toEqual([killed, killed === undefined, verdict])
})
