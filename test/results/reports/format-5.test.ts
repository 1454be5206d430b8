/** Results that are made again from reports of format 5: limits on the worst when a, b and c restart in turn, in a stage of 100 s. */

import { expect, it } from 'vitest'
import type { Witnessed } from '../../../src/results/reports/format-5-schema.ts'
import { decodeReport, encodeReport } from '../../../src/results/reports/stage-report.ts'
import type { Pause } from '../../../src/work/results/spans.ts'
import { ResultsSoFar } from '../outlined.ts'
import { gets, planOf } from '../runs.ts'
import { madeUpRun, STARTED_AT } from '../samples.ts'

const AGENTS = ['a', 'b', 'c'] as const
const LOST_MS = { a: 20_000, b: 40_000, c: 60_000 }
const AWAY_MS = 10_000
const STATS = { op: 'get', count: 100, errors: 0, unanswered: 0, p90Us: 1000, maxUs: 1000 }

/** What each first process has told; null if nobody heard it. `next`: the pauses of a's successor. */
type Story = Partial<Record<'a' | 'b' | 'c', Partial<Witnessed['heard'][number]> | null>> & { next?: Pause[] }

function checksOf(story: Story) {
  const heard = AGENTS.flatMap((agent) => {
    const times = { lateByMs: 0, fromMs: 0, ms: LOST_MS[agent], waitingMs: 0, unsureMs: 0, hasStalled: false }
    const calm = { pauses: [], partialOutages: [], failures: [], stats: [STATS] }
    return story[agent] === null ? [] : { agent, sequence: 1, serial: 1, ...times, ...calm, ...story[agent] }
  })
  const works = Object.fromEntries(
    AGENTS.map((name) => {
      const lateByMs = LOST_MS[name] + AWAY_MS
      const seen = { pauses: (name === 'a' && story.next) || [], partialOutages: [] }
      return [name, { ...gets(100, 1, { lateByMs, seconds: 100 - lateByMs / 1000, ...seen }), seconds: 100 }]
    }),
  )
  const excluded = AGENTS.map((name) => {
    const lostAt = STARTED_AT + LOST_MS[name]
    return { name, reason: 'dead', lostAt, backAt: lostAt + AWAY_MS, dueAt: lostAt + 2 * AWAY_MS } as const
  })
  const limits = 'pause_below: 5s, max_below: 5s, errors_below: 1%'
  const { start, decisions } = madeUpRun({
    agents: AGENTS,
    yaml: planOf(`name: x, type: execute, duration: 100s, barrier: { type: majority }, expect: { ${limits} }`),
    stages: [{ name: 'x', leader: 'c', term: 1, works, excluded, returned: [...AGENTS] }],
  })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) {
    const reports = (decision.kind === 'start' ? [] : decision.reports).map((one) => {
      const report = decodeReport(one.payload)
      const { startedAt: openedAt, lateByMs = 0 } = report.result
      return {
        ...one,
        payload: encodeReport({ ...report, format: undefined, witnessed: { openedAt, lateByMs, heard } }),
      }
    })
    results.add(decision.kind === 'start' ? decision : { ...decision, reports }, false, 0)
  }
  const { checks, verdict } = results.summary({ status: 'completed', ending: null, unilateral: false })
  return { verdict, ...Object.fromEntries(checks.map(({ name, result }) => [name, result])) }
}

const pause = (from: number, until: number): Pause => ({ op: 'get', fromMs: 1000 * from, ms: 1000 * (until - from) })
const cut = { pauses: [{ ...pause(18, 20), isOpen: true as const }] }
const errors = (ms: number) => ({
  failing: { bursts: [{ fromMs: 5000, ms, failed: 50, gaps: [0, 0] }], succeededAfter: 50 },
  stats: [{ ...STATS, errors: 50 }],
})
const wrong = { op: 'get', reason: 'wrong', code: 'CORRUPT', origin: 'written', count: 1 } as const
const all = (result: string) => ({ pause_below: result, max_below: result, errors_below: result })
const unknown = { pause_below: 'unchecked' }

it.each<[string, Story, object]>([
  ['nothing was wrong', {}, { ...all('held'), verdict: 'passed' }],
  ['one process was never heard', { a: null }, all('unchecked')],
  ['nobody was heard for a while', { b: { ms: 25_000 }, c: { ms: 29_000 } }, all('unchecked')],
  ['the only witnesses stood still', { b: { hasStalled: true }, c: { hasStalled: true } }, all('unchecked')],
  ['only a lost process saw a long pause', { a: { pauses: [pause(2, 9)] } }, { pause_below: 'broken' }],
  ['it saw a short pause without a fault', { a: { pauses: [pause(2, 5)] } }, { verdict: 'doubtful' }],
  ['it saw a pause while another was away', { b: { pauses: [pause(20, 23)] } }, { verdict: 'passed' }],
  ['it was lost in a pause', { a: cut }, unknown],
  ['another saw that pause end', { a: cut, b: { pauses: [pause(18, 22)] } }, all('held')],
  ['its successor still waited', { a: cut, b: { pauses: [pause(18, 22)] }, next: [pause(30, 32)] }, unknown],
  ['it saw a slow operation', { a: { stats: [{ ...STATS, maxUs: 6e6 }] } }, { max_below: 'broken' }],
  ['it saw a timeout', { a: { stats: [{ ...STATS, errors: 1, unanswered: 1 }] } }, { max_below: 'unchecked' }],
  ['it saw errors', { a: errors(1000) }, { pause_below: 'held', errors_below: 'broken', no_errors: 'broken' }],
  ['its errors may have been a long outage', { a: errors(8000) }, unknown],
  ['it read wrong data', { a: { failures: [wrong] } }, { verdict: 'data_lost' }],
])('judges a rolling restart if %s', (_, story, expected) => {
  expect(checksOf(story)).toMatchObject(expected)
})
