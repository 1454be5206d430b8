/** Losses, takeovers, releases and waits, as the last screen and the page have them. */

import { expect, it } from 'vitest'
import { describeUnplanned } from '../../../src/cli/session/unplanned-lines.ts'
import { renderLastScreen, reportOf } from '../../../src/report/mod.ts'
import type { Observation, ResultFolder, StageSummary } from '../../../src/results/mod.ts'
import { ResultsSoFar } from '../../results/outlined.ts'
import { gets, planOf } from '../../results/runs.ts'
import { madeUpRun, STARTED_AT, type StageSketch } from '../../results/samples.ts'

const AGENTS = ['a', 'b', 'c']
const works = Object.fromEntries(AGENTS.map((name) => [name, gets(10)]))
const LATER = STARTED_AT + 3_600_000

function folderOf(last: Partial<StageSketch> = {}, type = 'execute'): ResultFolder {
  const first = { name: 'x', leader: 'a', term: 1, works }
  const yaml = planOf('name: x, type: execute', `name: y, type: ${type}`)
  const { start, decisions } = madeUpRun({ agents: AGENTS, yaml, stages: [first, { ...first, name: 'y', ...last }] })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  return results.folder({ status: 'completed', ending: null, unilateral: false }, [])
}

function saw(event: Observation['event'], name: string, more: Partial<Observation> = {}): Observation {
  return { by: 'c', at: LATER, event, name, term: null, reason: '', ...more }
}

function withFirst(folder: ResultFolder, change: Partial<StageSummary>): ResultFolder {
  const stages = folder.summary.stages.map((stage, at) => (at === 0 ? { ...stage, ...change } : stage))
  return { ...folder, summary: { ...folder.summary, stages } }
}

const pageOf = (folder: Parameters<typeof reportOf>[0]) => reportOf(folder, { madeBy: '1' })

it.each([
  ['execute', 'majority'],
  ['execute', 'best_effort'],
  ['cleanup', 'majority'],
  ['cleanup', 'best_effort'],
] as const)('the last screen tells once of a ready agent that the last barrier excludes: %s, %s', (type, policy) => {
  const { summary } = folderOf({ policy, excluded: [{ name: 'b', reason: 'dead' }] }, type)
  const unplanned = describeUnplanned({ summary, observed: [saw('peer.left', 'b')], killedHere: ['b'] })
  expect(unplanned).toEqual([])
  expect(renderLastScreen(summary, { tellsKills: false }, {}).match(/b was lost/g)).toHaveLength(1)
})

it('a leader that dies after proposing the last release is on the last screen and on the page', () => {
  const folder = { ...folderOf(), observed: [saw('peer.left', 'a'), saw('leader.elected', 'b', { term: 2 })] }
  expect(describeUnplanned(folder)).toEqual([
    'a was lost (its connection closed) at the end of the plan, after reporting all its work.',
    'b took over from a as leader.',
  ])
  const { hadMeshTrouble, agents } = pageOf(folder)
  expect([hadMeshTrouble, agents[0]?.fate, agents[0]?.marks.length]).toEqual([true, 'lost', 1])
})

it.each([
  ['a connection that came back', [saw('peer.left', 'b'), saw('peer.joined', 'b')]],
  ["a connection that closed before the agent's work ended", [saw('peer.left', 'b', { at: STARTED_AT })]],
  ['a peer outside the plan', [saw('peer.left', 'z')]],
  ['a leader that was elected again', [saw('leader.elected', 'a', { term: 2 })]],
])('%s is no loss and no takeover', (_, observed) => {
  const folder = { ...folderOf(), observed }
  expect([describeUnplanned(folder), pageOf(folder).hadMeshTrouble]).toEqual([[], false])
})

it('a takeover has its own line, unless that of a planned kill tells it', () => {
  const last = { leader: 'b', term: 2, excluded: [{ name: 'a', reason: 'dead' as const }] }
  const { summary } = folderOf(last)
  expect(describeUnplanned({ summary })).toEqual(['b took over from a as leader in stage 2 (y).'])

  const killed = folderOf({ ...last, killedBy: { a: ['a@y'] } }).summary
  const kills = [{ flag: 'a@y', sequence: 2, outcome: 'killed' as const, agent: 'a' }]
  expect(describeUnplanned({ summary: { ...killed, kills } })).toEqual([])
})

it('the page only speaks of agreement if the logs were compared', () => {
  const folder = folderOf()
  expect(pageOf(folder).agreement).toBeUndefined()

  const decisions = { read: AGENTS.map((owner) => ({ owner, decisions: 3 })), unread: [], disagreement: null }
  expect(pageOf({ ...folder, comparedLogs: { decisions } }).agreement).toEqual({
    text: 'The decision logs of all 3 agents agree on 3 decisions.',
  })
  const disagreement = { sequence: 1, one: 'a', other: 'b' }
  expect(pageOf({ ...folder, comparedLogs: { decisions: { ...decisions, disagreement } } }).agreement?.tone).toBe('bad')
})

it("the page words a release as a node's log does", () => {
  const folder = folderOf({ policy: 'majority', excluded: [{ name: 'b', reason: 'dead' }] })
  const { events } = pageOf(withFirst(folder, { policy: 'all_or_nothing', waitedFor: 'c', waitedMs: 3000 }))
  expect(events.map(({ text }) => text).filter((text) => text.startsWith('barrier'))).toEqual([
    'barrier 1 (x) released by a in term 1: all 3 ready (all_or_nothing), after waiting 3.0 s for c',
    'barrier 2 (y) released by a in term 1: 2 of 3 ready (majority), without b (lost)',
  ])
})

it('an agent whose planned delay outlasts a best_effort barrier was late, although it had reported', () => {
  const folder = withFirst(folderOf(), { policy: 'best_effort', delayed: [{ agent: 'c', kind: 'slow', ms: 9000 }] })
  expect(pageOf(folder).stages[0]?.release).toMatch(/2 of 3 ready \(best_effort\), without c \(late\)$/)
})

it("no agent waits longer than its stage's barrier wait, and the rest of its time is shown apart", () => {
  // The made-up release comes 250 ms after the work.
  const delayed = [{ agent: 'c', kind: 'slow' as const, ms: 200 }]
  const { agents } = pageOf(withFirst(folderOf(), { waitedMs: 100, waitedFor: 'c', delayed }))
  const afterWork = agents.map(({ spans }) =>
    spans
      .filter(({ sequence, kind }) => sequence === 1 && kind !== 'work')
      .map(({ kind, from, to }) => `${kind} ${Math.round(1000 * (to - from))}`),
  )
  expect(afterWork).toEqual([
    ['readying 150', 'wait 100'],
    ['readying 150', 'wait 100'],
    ['delayed 200', 'readying 50'],
  ])
})
