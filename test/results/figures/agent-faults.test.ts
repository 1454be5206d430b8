import { expect, it } from 'vitest'
import { type RunSummary, renderTable } from '../../../src/cli/mod.ts'
import { chaosOf, describeChaos } from '../../../src/cli/session/chaos-lines.ts'
import { parsePlan, readFault } from '../../../src/plan/mod.ts'
import { ResultsSoFar } from '../outlined.ts'
import { gets, planOf } from '../runs.ts'
import { madeUpRun, type StageSketch } from '../samples.ts'

const yaml = planOf('name: x, type: execute', 'name: y, type: execute')
const AGENTS = ['a', 'b', 'c', 'd', 'e']
const worksOf = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, gets(10)]))

/** The agents of `killedBy` die at the first of two barriers, unless `first` says otherwise. */
function summaryWith(
  flags: Readonly<Record<string, readonly string[]>>,
  killedBy: NonNullable<StageSketch['killedBy']>,
  first: Partial<StageSketch> = {},
): RunSummary {
  const { excluded = Object.keys(killedBy).map((name) => ({ name, reason: 'dead' as const })) } = first
  const living = AGENTS.filter((name) => !excluded.some((one) => one.name === name))
  const stages = [
    { name: 'x', leader: 'a', term: 1, works: worksOf(AGENTS), excluded, killedBy, ...first },
    { name: 'y', leader: 'a', term: 1, works: worksOf(living) },
  ]
  const { outline } = parsePlan(yaml)
  const kills = Object.fromEntries(
    Object.entries(flags).map(([name, own]) => [name, own.map((flag) => readFault('kill', flag, outline, AGENTS))]),
  )
  const { start, decisions } = madeUpRun({ agents: AGENTS, kills, yaml, stages })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  return results.summary({ status: 'completed', ending: null, unilateral: false })
}

it.each([
  ['one node carries out a flag that several have', { a: ['b@x'], b: ['b@x'], c: ['b@x'] }, { b: ['b@x'] }],
  ['two flags name the same agent', { b: ['b@x', 'b@1', 'b@1'] }, { b: ['b@x', 'b@1', 'b@1'] }],
  [
    'a repeated random kills two',
    { b: ['random@x', 'random@x'], c: ['random@x'] },
    { b: ['random@x'], c: ['random@x'] },
  ],
])('the run passes if %s', (_, kills, killedBy) => {
  const { verdict, stages } = summaryWith(kills, killedBy)
  expect([verdict, stages[0]?.killed]).toEqual(['passed', Object.keys(killedBy)])
})

it.each([
  [
    'the stage is mistyped',
    { b: ['b@X'] },
    {},
    'b@X killed nobody, because the plan has no such stage. Its stages: x, y',
  ],
  ['the agent is mistyped', { b: ['B@x'] }, {}, 'B@x killed nobody after x'],
  ['only another node has the flag', { a: ['b@y'] }, {}, 'b@y killed nobody after y'],
  ['its only node has died before', { b: ['b@x', 'b@y'] }, { b: ['b@x'] }, 'b@y killed nobody after y'],
  ['one barrier of every is left out', { b: ['b@every'] }, { b: ['b@every'] }, 'b@every killed nobody after y'],
  ['another flag has killed at that barrier', { b: ['b@x', 'c@x'] }, { b: ['b@x'] }, 'c@x killed nobody after x'],
  [
    'a repeated random kills one',
    { b: ['random@x', 'random@x'] },
    { b: ['random@x'] },
    'random@x killed nobody after x',
  ],
])('the run is doubtful if %s', (_, kills, killedBy, text) => {
  const summary = summaryWith(kills, killedBy)
  expect([summary.verdict, renderTable(summary).replaceAll(/\s+/g, ' ')]).toEqual([
    'doubtful',
    expect.stringContaining(text),
  ])
})

it.each([
  ['dies, but its report names no flag', {}, 'dead'],
  ['names the flag, but leaves', { b: ['b@x'] }, 'left'],
] as const)("an agent wasn't killed if it %s", (_, killedBy, reason) => {
  const { verdict, kills, stages } = summaryWith({ b: ['b@x'] }, killedBy, { excluded: [{ name: 'b', reason }] })
  expect([verdict, kills?.[0]?.outcome, stages[0]?.killed]).toEqual(['doubtful', 'missed', undefined])
})

it('a kill is an event and no loss, and a crash is no kill', () => {
  const eventsOf = ({ events = [] }: RunSummary) =>
    events.map(({ kinds, killed, successor }) => ({ kinds, killed, successor }))
  const ofFollower = summaryWith({ b: ['b@x'] }, { b: ['b@x'] })
  expect(eventsOf(ofFollower)).toEqual([{ kinds: ['kill'], killed: ['b'], successor: undefined }])
  expect(renderTable(ofFollower)).toContain('b was killed by --kill')

  const crashed = summaryWith({ b: ['b@x'] }, {}, { excluded: [{ name: 'b', reason: 'dead' }] })
  expect(eventsOf(crashed)).toEqual([])
  expect(renderTable(crashed)).toContain('b was lost')
})

it('without logs, the last screen lists the kills of the results, and claims no agreement', () => {
  const summary = summaryWith({ b: ['random@1'] }, { b: ['random@1'] })
  const chaos = chaosOf(summary, undefined)
  expect(chaos && describeChaos(chaos, summary, { backAfter: null }).split('\n')).toEqual([
    expect.stringMatching(/^Killed b at the barrier of stage 1 \(x\)\. Agents waited up to \d/),
    expect.stringMatching(/^It is unknown whether .* Not compared: the logs of a, b, c, d, e,/),
    'To repeat these kills, use these flags in the same command:',
    '  --kill b@x',
  ])
})

it("without logs, the last screen doesn't deny a kill at a barrier that has no decision", () => {
  const kills = [{ flag: 'b@x', sequence: 2, outcome: 'not_reached' as const }]
  const summary = { ...summaryWith({ b: ['b@x'] }, {}, { excluded: [] }), kills }
  const chaos = chaosOf(summary, undefined)
  expect(chaos && describeChaos(chaos, summary, { backAfter: null })).toMatch(
    /^It is unknown whether --kill b@x happened/,
  )
})
