/** Which agents the live page points out. */

import { expect, it } from 'vitest'
import { type AgentView, newPlanView, type StageView } from '../../../src/agent/control/progress.ts'
import { StageSamples } from '../../../src/agent/live/live-samples.ts'
import { troublesOf } from '../../../src/agent/live/trouble.ts'

const SECONDS = 10
const NOW = 1000 * SECONDS

interface Host {
  readonly rate?: number
  readonly meanMs?: number
  readonly errorsAt?: number
  readonly view?: Partial<AgentView>
}

/** The troubles of the third of three hosts. The others do 100 operations a second, of 2 ms each. */
function troubles(third: Host, work: Partial<StageView> = {}, others: Host = {}, newsSince = 0): string[] {
  const samples = new StageSamples(3)
  const agents = [others, others, third].map(({ rate = 100, meanMs = 2, errorsAt = Infinity, view }, at): AgentView => {
    const name = `h${at + 1}`
    const reports = Array.from({ length: SECONDS }, (_, before) => {
      const [seconds, ops] = [before + 1, Math.floor((before + 1) * rate)]
      const latencies = [{ op: 'get', totalNs: ops * meanMs * 1e6, first: 0, counts: [ops] }]
      const rates = { opsPerSecond: rate, bytesPerSecond: 0, p99Ns: 1, done: null }
      return { seconds, ops, bytes: 0, errors: seconds >= errorsAt ? 3 : 0, ...rates, latencies }
    })
    for (const report of reports) samples.add(name, report)
    return { peer: name, name, state: 'working', progress: reports.at(-1) ?? null, heardAt: NOW, ...view }
  })

  const stage = { name: 'read', type: 'execute', expectedSeconds: 60, ...work }
  const { byName } = troublesOf(
    { ...newPlanView('run', [stage], 0), sequence: 1, agents },
    stage,
    samples,
    NOW,
    new Set(),
    { name: 'h1', newsSince },
  )
  return [...byName].map(([name, { text }]) => `${name}: ${text.replace(/\s/g, ' ')}`)
}

it.each<[string, Host, string[]]>([
  ['a little behind', { rate: 90 }, []],
  ['far behind', { rate: 40 }, ['h3: slow, -60 %']],
  ['at the same rate with a high latency', { meanMs: 9 }, ['h3: slow, mean 9.00 ms, usually 2.00 ms']],
  ['with new errors', { errorsAt: 9 }, ['h3: 3 errors']],
  ['with old errors', { errorsAt: 2 }, []],
  ['without a recent report', { rate: 40, view: { heardAt: NOW - 6000 } }, ['h3: silent for 6 s']],
  ['lost because its process ended', { view: { state: 'dead', hasEnded: true } }, ['h3: lost: its process ended']],
  ['lost by silence', { view: { state: 'dead', silentMs: 9000 } }, ['h3: lost: no answer for 9 s']],
  ['done', { rate: 40, view: { state: 'ready' } }, []],
])('a host that is %s', (_, third, expected) => {
  expect(troubles(third)).toEqual(expected)
})

it('a host with other work, or with a few large operations, is not called slow', () => {
  expect(troubles({ rate: 40, meanMs: 9 }, { otherWork: [['h3']] })).toEqual([])
  expect(troubles({ rate: 40, meanMs: 9 }, { isUneven: true })).toEqual([])
  expect(troubles({ rate: 0.2 }, {}, { rate: 0.5 })).toEqual([])
})

const STALE = { view: { heardAt: NOW - 6000 } }

it('if the followed agent is silent, the others are unknown', () => {
  expect(troubles(STALE, {}, STALE, Number.POSITIVE_INFINITY)).toEqual([
    'h1: silent for 6 s',
    'h2: no news through h1',
    'h3: no news through h1',
  ])
})

it('right after a gap in the news, no agent is silent', () => {
  expect(troubles(STALE, {}, {}, NOW - 500)).toEqual(['h3: no news through h1'])
  expect(troubles(STALE, {}, {}, NOW - 5000)).toEqual(['h3: silent for 6 s'])
})

it("a followed agent that hears nobody doesn't make the others silent", () => {
  const cutOff = { view: { silentMs: 6000 } }
  expect(troubles(cutOff, {}, cutOff).slice(1)).toEqual(['h2: no news through h1', 'h3: no news through h1'])
})
