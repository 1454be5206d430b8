/** Agents that come back: the verdict, `away` in the summary, the folder of a node, and the report. */

import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { describePauses } from '../../../src/criteria/findings.ts'
import { reportOf } from '../../../src/report/data.ts'
import { Journal } from '../../../src/results/folder/journal.ts'
import { rebuildResults } from '../../../src/results/folder/rebuild.ts'
import { warningsIn } from '../../report/said.ts'
import { ResultsSoFar } from '../outlined.ts'
import { sameInOtherWords } from '../reworded.ts'
import { gets, planOf } from '../runs.ts'
import { madeUpRun, STARTED_AT, type StageSketch } from '../samples.ts'

const END = { status: 'completed', ending: null, unilateral: false } as const
const NAMES = ['x', 'y', 'z']
const policyOf = (name = '') => (name === 'y' ? 'best_effort' : 'majority')
const yaml = planOf(
  ...NAMES.map(
    (name) => `name: ${name}, type: execute, barrier: { type: ${policyOf(name)} }, expect: { p99_below: 1s }`,
  ),
)

/** `workers`: one letter for each agent that reports. */
type Sketch = readonly [workers: string, more?: Partial<StageSketch>]

function runOf(sketches: readonly Sketch[], kill?: string) {
  const stages = sketches.map(([workers, more], at): StageSketch => {
    const works = Object.fromEntries([...workers].map((name) => [name, gets(10)]))
    return { name: NAMES[at] ?? '', leader: 'c', term: 1, policy: policyOf(NAMES[at]), works, ...more }
  })
  const { start, decisions } = madeUpRun({ agents: ['a', 'b', 'c'], yaml, stages, kill })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  const summary = sameInOtherWords(() => results.summary(END))
  return { start, decisions, summary, report: reportOf(results.folder(END), { madeBy: '1' }) }
}

const lost = (name: string, times = {}) => ({ excluded: [{ name, reason: 'dead', ...times }] }) as const
/** A change has replaced it during the stage, within `rejoin` unless `dueAt` says otherwise. */
const restarted = (name: string, times = {}) => ({
  ...lost(name, { lostAt: STARTED_AT + 1250, backAt: STARTED_AT + 2500, dueAt: STARTED_AT + 60_000, ...times }),
  returned: [name],
  lost: [[name, { ...gets(3, 1, { pauses: [] }), seconds: 0.3 }] as const],
})
const IN_TURN: readonly Sketch[] = [
  ['bc', restarted('a', { lostAt: STARTED_AT + 300, backAt: STARTED_AT + 800 })],
  ['ac', restarted('b')],
  ['abc'],
]

it.each([
  ['from its kill, and not from its last heartbeat', 1900, 1900],
  ['from its crash if only its successor was killed', 3000, 1250],
])('an agent is away %s', (_, killedAfterMs, fromMs) => {
  const kill = { killedBy: { a: ['a@1'] }, killAt: { a: STARTED_AT + killedAfterMs } }
  const { summary } = runOf([['bc', { ...restarted('a'), ...kill }], ['abc'], ['abc']])
  expect(summary.away?.map(({ from }) => from - STARTED_AT)).toEqual([fromMs])
})

it('passes if agents come back within rejoin, and says when they were away', () => {
  const { summary, report } = runOf(IN_TURN)
  expect(summary.checks.filter(({ verdict }) => verdict !== 'passed')).toEqual([])
  expect(summary.stages.map(({ counted, absent }) => [counted.join(''), absent])).toEqual([
    ['bc', []],
    ['ac', []],
    ['abc', []],
  ])
  expect(summary.away).toEqual([
    { agent: 'a', lostIn: 1, backIn: 1, isInTime: true, from: STARTED_AT + 300, until: STARTED_AT + 800, lacking: [1] },
    {
      agent: 'b',
      lostIn: 2,
      backIn: 2,
      isInTime: true,
      from: STARTED_AT + 1250,
      until: STARTED_AT + 2500,
      lacking: [2],
    },
  ])
  expect(summary.stages[1]?.diagnostics.map(({ code }) => code)).toEqual(['AGENT_LOST', 'AGENT_KNOWN_UNTIL'])
  expect(report.overview.checks.map(({ text }) => text)).toContain(
    'a was away for 500 ms from 08:00:00 UTC, and came back within rejoin. What it had measured counts in x',
  )
  expect(warningsIn(report.overview)).toEqual([])
  expect(report.agents.map(({ name, fate }) => `${name} ${fate}`)).toEqual([
    'a took_part',
    'b took_part',
    'c took_part',
  ])
  expect(report.agents[0]?.marks.map(({ kind, at }) => `${kind} ${at}`)).toEqual(['lost 0.3', 'back 0.8'])
  expect(report.agents[0]?.spans.slice(0, 4).map(({ kind }) => kind)).toEqual(['partial', 'away', 'wait', 'work'])
})

it('knows the longest pause, and names the storage once, although an agent came back', () => {
  const storage = (created: boolean) => [
    { uri: 'file:///x/', fileSystem: 'ext4', device: 'sda', mountPoint: '/', created },
  ]
  const seeing = (created: boolean) => gets(10, 1, { pauses: [], storage: storage(created) })
  const { summary } = runOf([
    ['', { works: { a: seeing(true), b: seeing(true), c: seeing(true) } }],
    ['', { works: { b: seeing(true), c: seeing(true) }, ...restarted('a') }],
    ['', { works: { a: seeing(false), b: seeing(false), c: seeing(false) } }],
  ])
  expect(describePauses(summary.stages)).toBe('No pause')
  expect(summary.storage.map(({ agents, createdBy }) => [agents.join(''), createdBy])).toEqual([['abc', 'x']])
})

it.each<[string, readonly Sketch[], string | undefined, string, unknown]>([
  [
    'comes back too late',
    [['bc', lost('a')], ['bc', { returned: ['a'] }], ['abc']],
    undefined,
    'not_met',
    [[2, [1, 2]]],
  ],
  [
    'never comes back',
    [['abc'], ['bc', lost('a', { lostAt: STARTED_AT })], ['bc']],
    undefined,
    'not_met',
    [[null, [2, 3]]],
  ],
  [
    'comes back, and is lost again',
    [['bc', restarted('a')], ['abc'], ['bc', lost('a')]],
    undefined,
    'not_met',
    [[1, [1]]],
  ],
  [
    'is killed, comes back, and is lost',
    [['bc', restarted('a')], ['abc'], ['bc', lost('a')]],
    'a@x',
    'not_met',
    [[1, [1]]],
  ],
  [
    'is killed, and comes back late',
    [['abc', lost('a')], ['bc', { returned: ['a'] }], ['abc']],
    'a@x',
    'passed',
    [[2, [2]]],
  ],
  [
    'is back in the same stage, but after rejoin',
    [['bc', restarted('a', { dueAt: STARTED_AT + 2000 })], ['abc'], ['abc']],
    undefined,
    'doubtful',
    [[1, [1]]],
  ],
  [
    'restarts after its report',
    [['abc'], ['abc'], ['abc', { ...restarted('a'), lost: [] }]],
    undefined,
    'passed',
    [[3, []]],
  ],
  ['is lost without rejoin', [['abc'], ['abc'], ['bc', lost('a')]], undefined, 'not_met', undefined],
])('an agent that %s', (_, sketches, kill, verdict, away) => {
  const { summary, report } = runOf(sketches, kill)
  expect([summary.verdict, summary.away?.map(({ backIn, lacking }) => [backIn, lacking])]).toEqual([verdict, away])
  expect(report.agents[0]?.fate).toBe(sketches.at(-1)?.[0] === 'abc' ? 'took_part' : 'lost')
})

it('counts an absence until the load is back, and judges no limit if the lost processes left no edition', () => {
  const resumed = (lateByMs: number) => gets(10, 1, { lateByMs })
  const times = { lostAt: STARTED_AT + 100, backAt: STARTED_AT + 200, dueAt: STARTED_AT + 500 }
  const excluded = [...'abc'].map((name) => ({ name, reason: 'dead', ...times }) as const)
  const summaryOf = (lateByMs: number) => {
    const works = { a: resumed(300), b: resumed(400), c: resumed(lateByMs) }
    const { start, decisions } = madeUpRun({
      agents: [...'abc'],
      yaml: planOf('name: x, type: execute, barrier: { type: majority }, expect: { p99_below: 1s, max_below: 1s }'),
      stages: [{ name: 'x', leader: 'c', term: 1, works, excluded, returned: [...'abc'] }],
    })
    const results = new ResultsSoFar('made-up', start)
    for (const decision of decisions) results.add(decision, false, 0)
    return results.summary(END)
  }
  const limitsOf = ({ checks }: ReturnType<typeof summaryOf>) =>
    checks.flatMap(({ name, result }) => (name.endsWith('_below') ? `${name} ${result}` : []))
  expect(limitsOf(summaryOf(450))).toEqual(['p99_below unchecked', 'max_below unchecked'])
  const late = summaryOf(700)
  expect(late.away?.map(({ from, until, isInTime }) => [(until ?? 0) - from, isInTime])).toEqual([
    [200, true],
    [300, true],
    [600, false],
  ])
  expect(limitsOf(late)).toEqual(['p99_below unchecked', 'max_below unchecked'])
})

it("makes the same results from a node's journal, and again from the reports", async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-away-'))
  onTestFinished(() => rm(out, { recursive: true }))
  const { start, decisions, summary } = runOf(IN_TURN)
  const journal = await Journal.open({ out, runId: 'made-up', start, outline: summary.outline })
  for (const decision of decisions) await journal.record(decision, false)
  await journal.end(END, [], 'a')
  const { dir } = journal.folder
  expect(await journal.summary()).toEqual(summary)
  expect(await rebuildResults(dir)).toEqual(summary)
  await Promise.all(['summary.json', 'files.json'].map((name) => rm(path.join(dir, name))))
  expect(await rebuildResults(dir)).toEqual(summary)
  expect((await readdir(path.join(dir, 'agents'))).sort()).toEqual(['a', 'b', 'c'])
})

it('counts a resume as the return of a lost agent', () => {
  const { start, decisions } = runOf([['bc', lost('a', { lostAt: STARTED_AT + 300 })], ['bc'], ['bc']])
  const ended = { folder: 'old', plan: 1, id: 'id', status: 'aborted', reason: '', isClean: true, mayHaveGoneOn: false }
  const attempts = [{ ...ended, sequence: 3, interrupted: [], causes: [] }]
  const note = JSON.stringify({ origin: { version: '1' }, attempts })
  const results = new ResultsSoFar('made-up', { ...start, spec: { ...start.spec, note } })
  for (const decision of decisions) results.add(decision, false, 0)

  expect(results.summary(END).away).toMatchObject([{ agent: 'a', backIn: 3, isResumed: true, lacking: [1, 2] }])
  expect(JSON.stringify(reportOf(results.folder(END), { madeBy: '1' }))).toContain('came back when the run was resumed')
})
