/** One cause gives one warning, however many agents and stages it concerns. */

import { expect, it } from 'vitest'
import { overviewOf } from '../../src/report/mod.ts'
import { warningOf, warningTopics } from '../../src/report/warnings.ts'
import { type RunSummary, withDamage } from '../../src/results/mod.ts'
import { type AgentCause, causeOf, withCauses } from '../../src/work/results/causes.ts'
import type { StageResult } from '../../src/work/types.ts'
import { gets, planOf, summaryOf } from '../results/runs.ts'

const agents = Array.from({ length: 16 }, (_, at) => `agent-${at + 1}`)
const told = (...found: readonly AgentCause[]) => withCauses({ warnings: [], limits: [] }, found)
const warningsOf = (run: RunSummary) => [...warningTopics(run).values()].map((topic) => warningOf(topic, run))
const READ = 'name: read, type: execute'

it('"all agents" has no capital within a sentence, also if one of several pauses stands for the others', () => {
  const pauses = [
    { op: 'get', fromMs: 10_000, ms: 40_000 },
    { op: 'get', fromMs: 70_000, ms: 8000 },
  ]
  const summary = summaryOf(planOf(READ), [agents.map(() => gets(1000, 100, { pauses }))], { agents })
  const texts = warningsOf(summary).map(({ text }) => text)

  expect(texts).toContainEqual(expect.stringContaining('No get succeeded on all 16 agents for 40 s'))
})

it('a warning names its agents once, with the range of their numbers', () => {
  const stalled = agents.map((_, at) => gets(10, 1, at === 15 ? {} : told(causeOf('STALLED', { seconds: 2 + at / 2 }))))
  const summary = summaryOf(
    planOf('name: fill, type: prepare', `${READ}, repeat: 2`).concat(PREPARE),
    [stalled, stalled, stalled],
    { agents },
  )
  expect(warningsOf(summary)).toMatchObject([
    {
      code: 'STALLED',
      stages: ['fill', 'read'],
      text: '15 of 16 agents (all but agent-16) were stalled for 2 to 9 s (suspended or starved of CPU)',
    },
  ])
})

const PREPARE = 'prepare: { ensure_objects: [{ count: 1, size: 1KiB }] }\n'

it('different reasons stay apart', () => {
  const works = ['no /d/f-1.dat', 'no /d/f-2.dat', 'no /d/f-2.dat'].map((failed) => ({ ...gets(10), failed }))
  const texts = warningsOf(summaryOf(planOf(READ), [works], { agents: ['a', 'b', 'c'] })).map(({ text }) => text)
  expect(texts).toEqual(['a failed: no /d/f-1.dat', 'b, c failed: no /d/f-2.dat'])
})

it('the page cache is one warning, and the limits of set-up stages are left out', () => {
  const check = { seconds: 1, result: told(causeOf('FITS_IN_MEMORY', { size: '1 MiB', memory: '8 GiB' })) }
  const fill = gets(10, 1, told(causeOf('CPU_SATURATED', {})))
  const traffic = { devices: [{ id: 'disk', read: 0, written: 0 }], ownRead: 0 }
  const read = gets(10, 1, { traffic, ...told(causeOf('CPU_SATURATED_BY_CACHE', {})) })
  const plan = planOf('type: validation', 'type: prepare', READ, 'name: again, type: execute') + PREPARE
  expect(warningsOf(summaryOf(plan, [check, fill, read, read]))).toMatchObject([
    { code: 'READ_FROM_MEMORY', stages: ['read', 'again'], advice: expect.stringContaining('cache: drop') },
  ])
})

it('failed operations of all runs add up', () => {
  const works = [1, 2].map((count) => ({ seconds: 1, latenciesNs: Array(999).fill(1), failures: { gone: count } }))
  expect(warningsOf(summaryOf(planOf(`${READ}, repeat: 2`), works))).toMatchObject([
    { stages: ['read'], text: '3 of 2,001 gets failed (0.1 %): gone' },
  ])
})

it('results say how much was verified', () => {
  const textOf = (reads: number) => {
    const work = gets(10, 1, { verified: { reads, bytes: reads * 2 ** 20 } })
    return warningsOf(summaryOf(planOf(READ), [work], { agents: ['a', 'b'] })).map(({ text }) => text)
  }
  expect(textOf(5)).toEqual(['Verified 10 reads (10 MiB)'])
  expect(textOf(0)).toEqual([expect.stringContaining('Nothing was verified')])
})

it.each([causeOf('CPU_SATURATED', {}), causeOf('THREAD_BUSY', { percent: 99 })])(
  'the check client_had_room decides whether $code is shown, and says it once',
  (found) => {
    const shown = (waited: { waitedMs?: number }) => {
      const room = { cpus: 2, hostCpus: 2, busy: 0.5, quota: null, throttled: 0, ...waited }
      const summary = summaryOf(planOf(READ), [gets(10, 1, { room, ...told(found) })])
      const { checks, remarks } = overviewOf(summary)
      return [summary.verdict, checks.flatMap(({ names }) => names), remarks, warningsOf(summary).length]
    }
    expect(shown({ waitedMs: 2 })).toEqual(['passed', [], [], 0])
    expect(shown({})).toEqual(['doubtful', ['client_had_room'], [], 1])
  },
)

it('a damaged folder is named although a failed stage weighs more', () => {
  const failed = summaryOf(planOf(READ), [gets(10, 1, { status: 'failed', reason: 'no luck', code: 'FAILED' })])
  const { checks } = overviewOf(withDamage(failed, [{ file: 'plan.yaml', problem: 'missing' }]))
  expect(checks.filter(({ verdict }) => verdict !== 'passed')).toMatchObject([
    { verdict: 'unfinished', text: expect.stringContaining('plan.yaml is missing') },
    { verdict: 'failed', text: expect.stringContaining('a failed: no luck') },
  ])
})

it('a condition that is broken in several stages gets one line, whatever its values', () => {
  const throttled = (share: number) =>
    gets(10, 1, { seconds: 5, room: { busy: 0.1, throttled: share, quota: 1, cpus: 2, hostCpus: 2 } })
  const summary = summaryOf(planOf(READ, 'name: again, type: execute'), [throttled(0.5), throttled(0.6)])
  expect(overviewOf(summary).checks.map(({ text }) => text)).toEqual([
    expect.stringMatching(/for 50 % of the time.*\(stage read\)\. The same applies to again, with other values$/),
  ])
})

/** The lines with a `!`, of 20 s with these results of the agents a, b and so on. */
function warningsWith(...results: readonly Partial<StageResult>[]): string[] {
  const works = results.map((result) => ({ ...gets(1000, 1, result), seconds: 20 }))
  const summary = summaryOf(planOf(`${READ}, duration: 20s`), [works], { agents: [...'abc'].slice(0, works.length) })

  const { checks, remarks } = overviewOf(summary)
  return [...checks.filter(({ mark }) => mark === '!').map(({ text }) => text), ...remarks]
}

const lagged = (reached: number, planned: number, lagMs: number) =>
  told(causeOf('RATE_LAGGED', { reached, planned, lagMs }))

it('a cached read gets one line, and the CPUs that it saturates get one', () => {
  const traffic = { devices: [{ id: 'disk', read: 0, written: 0 }], ownRead: 0 }
  const cache = expect.stringContaining('page cache')
  const cpus = expect.stringContaining('saturated')
  const saturated = told(causeOf('CPU_SATURATED_BY_CACHE', {}))

  expect(warningsWith({ traffic })).toEqual([cache])
  expect(warningsWith({ traffic, ...saturated })).toEqual([cpus, cache])
  expect(warningsWith(saturated)).toEqual([cpus])
})

it('verified reads are a note of their stage, for all its runs together', () => {
  const work = gets(16, 1, { verified: { reads: 16, bytes: 2 ** 20 } })
  const { remarks, headlines } = overviewOf(summaryOf(planOf(`${READ}, repeat: 2`), [work, work]))

  expect(remarks).toEqual([])
  expect(headlines[0]?.notes).toContainEqual({ text: 'Verified 32 reads (2 MiB)' })
})

it('a pause explains a missed rate, unless it is too short for that', () => {
  const pauses = [{ op: 'get', fromMs: 17_000, ms: 2000 }]
  const paused = expect.stringContaining('No get succeeded')

  expect(warningsWith({ pauses, ...lagged(88, 100, 2000) })).toEqual([paused])
  expect(warningsWith({ pauses, ...lagged(40, 100, 9000) })).toEqual([
    paused,
    expect.stringContaining('Only 40 of 100 ops/s'),
  ])
})

it("the wait for a lease explains a backlog of its size, which isn't the storage's fault", () => {
  const backlog = (seconds: number) =>
    warningsWith(told(causeOf('WAITED_FOR_LEASE', { seconds }), causeOf('WAITED_FOR_LANES', { percent: 54, ms: 7200 })))

  expect(backlog(14)).toEqual([expect.stringContaining('lease'), expect.stringContaining('waited for 14 s')])
  expect(backlog(1)).toContainEqual(expect.stringContaining('queued in the client'))
})

it('the pause of one agent does not explain the rate of another', () => {
  const pauses = [{ op: 'get', fromMs: 17_000, ms: 2000 }]
  expect(warningsWith({ pauses }, { pauses: [], ...lagged(88, 100, 2000) })).toContainEqual(
    expect.stringContaining('b: Only 88'),
  )
})

it('one slow last get gets one line', () => {
  const result = {
    partialOutages: [{ op: 'get', fromMs: 19_600, ms: 4000, hasHung: true as const }],
    pauses: [{ op: 'get', fromMs: 20_050, ms: 3550 }],
    ...told(causeOf('SLOW_OPERATIONS', { operations: '1 get took 4 s' })),
  }
  expect(warningsWith(result)).toEqual([expect.stringContaining('Some gets hung on a for 4 s')])
})

it('a sentence has at most one range', () => {
  expect(warningsWith(lagged(10, 19, 400), lagged(9, 20, 500))).toEqual([
    expect.stringContaining('b: Only 9 of 20 ops/s were reached. Operations started up to 500 ms late; likewise a'),
  ])
})
