/** The search for the highest rate within a limit, against models of servers. */

import { expect, it } from 'vitest'
import { StepWatch } from '../../src/agent/step-watch.ts'
import type { ReleaseDecision, StartDecision } from '../../src/barrier/mod.ts'
import { describePlan, parsePlan, renderPlanDescription } from '../../src/plan/mod.ts'
import { stepLoadOf } from '../../src/results/mod.ts'
import { encodeReport } from '../../src/results/reports/stage-report.ts'
import { causeOf, withCauses } from '../../src/work/results/causes.ts'
import { plainResult } from '../../src/work/results/result.ts'
import { statsOf } from '../results/samples.ts'

/** What a server does with this many requests a second in this step. */
type Server = (total: number, step: number) => { ms: number; isBehind?: boolean; errors?: number }

const queueing: Server = (total) => ({ ms: total <= 400 ? 1 : 500, isBehind: total > 420 })
const SERVERS: Readonly<Record<string, Server>> = {
  queues: queueing,
  'queues from 400 on': (total) => ({ ms: total < 400 ? 1 : 500 }),
  'only falls behind': (total) => ({ ms: 1, isBehind: total > 420 }),
  refuses: (total) => ({ ms: 1, errors: Math.max(0, Math.round((100 * (total - 400)) / 400)) }),
  'is cold at first': (total, step) => (step === 1 ? { ms: 50 } : queueing(total, step)),
}

const planWith = (keys = '', op = 'op: get, path: o') =>
  parsePlan(`target: s3://bb/
workload: [{ ${op} }]
stages: [{ name: s, type: execute, duration: 2s, steps: { io_rate: auto }, stop_when: { p99_above: 5ms }, ${keys} }]`)

const about = { version: '1', runtime: 'r', host: 'h', system: 's', cores: 1, cpu: null, memoryBytes: null }

/** The rates of all agents together in the iterations that run. One agent is lost during the iteration `lostIn`. */
function search(server: Server, agents: number, keys = '', lostIn = 0, kill?: string): number[] {
  const plan = planWith(keys)
  const watch = new StepWatch(plan)
  let members = Array.from({ length: agents }, (_, at) => ({ peer: `peer-${at}`, name: `a${at}` }))
  watch.note({ kind: 'start', sequence: 0, members } as unknown as StartDecision)
  return plan.stages.flatMap(({ position: sequence }) => {
    if (watch.reasonToSkip(sequence) !== undefined) return []
    const rate = watch.rateOf(sequence) ?? Number.NaN
    const excluded = sequence === lostIn ? members.slice(0, 1) : []
    members = members.slice(excluded.length)
    const { ms, isBehind, errors = 0 } = server(rate * members.length, sequence)
    const stats = [{ ...statsOf('get', Array(100).fill(ms * 1e6)), errors }]
    const behind = isBehind ? [causeOf('RATE_NOT_REACHED', { reached: 1, planned: 2 })] : []
    const result = withCauses({ ...plainResult({ startedAt: 0, endedAt: 1000 }), stats }, behind)
    const report = { result, offsetMs: 0, about, load: stepLoadOf(result) }
    const reports = members.map((member) => ({ ...member, sequence, status: 'ok', payload: encodeReport(report) }))
    if (kill !== undefined) {
      const payload = encodeReport({ ...report, killedBy: [kill] })
      reports.push(...excluded.map((member) => ({ ...member, sequence, status: 'ok', payload })))
    }
    watch.note({ sequence, members, excluded, reports } as unknown as ReleaseDecision)
    return rate * members.length
  })
}

function expectNear400(totals: readonly number[]): void {
  expect(totals.length).toBeLessThanOrEqual(13)
  expect(Math.max(...totals.filter((total) => total <= 400))).toBeGreaterThanOrEqual(360)
  expect(Math.abs((totals.at(-1) ?? 0) / 400 - 1)).toBeLessThan(0.1)
}

it('doubles the rate until the limit breaks, then halves the gap', () => {
  expect(search(queueing, 1)).toEqual([100, 200, 400, 800, 600, 500, 450, 425, 413, 400])
})

it.each(Object.entries(SERVERS))('finds the 400 requests a second of a server that %s', (_, server) => {
  for (const agents of [1, 3, 100]) expectNear400(search(server, agents))
})

it.each([2, 3])('recovers from a hiccup in step %i', (hiccup) => {
  for (const agents of [1, 3])
    expectNear400(search((total, step) => (step === hiccup ? { ms: 50 } : queueing(total, step)), agents))
})

it('comes down from a first rate that is too high', () => {
  for (const agents of [1, 3]) expectNear400(search(queueing, agents, 'io_rate: 3000'))
})

it.each([1, 2, 3, 4])('gives the share of an agent that is lost in step %i to the others', (step) => {
  expectNear400(search(queueing, 3, '', step))
})

it('goes down if its answer fails when it is measured again', () => {
  const tiring: Server = (total, step) => ({ ms: total <= (step < 10 ? 400 : 360) ? 1 : 500 })
  expect(search(tiring, 1).slice(8)).toEqual([413, 400, 300, 350, 375, 363, 350])
})

it('does not go up after a step that has lost an agent, unless --kill ended it', () => {
  expect(search(() => ({ ms: 1 }), 3, '', 2).slice(0, 3)).toEqual([300, 400, 450])
  expect(search(() => ({ ms: 1 }), 3, '', 2, 'a0@2').slice(0, 3)).toEqual([300, 400, 800])
})

it('ends if nothing ever breaks the limit, or if everything does', () => {
  expect(search(() => ({ ms: 1 }), 1).slice(-2)).toEqual([100 * 2 ** 21, 100 * 2 ** 21])
  expect(search(() => ({ ms: 1 }), 1, 'io_rate: 400000000')).toEqual([4e8, 8e8, 1e9, 1e9])
  expect(search(() => ({ ms: 9 }), 1)).toEqual([100, 100, 50, 25, 12.5, 6.25, 3.13, 1.56, 1])
})

it('judges a step by the median of its runs', () => {
  const totals = search((total, run) => (run === 4 ? { ms: 99 } : queueing(total, run)), 1, 'repeat: 3')
  expect(totals).toEqual(search(queueing, 1).flatMap((total) => [total, total, total]))
})

it('knows no rate before the step before it is decided', () => {
  const watch = new StepWatch(planWith())
  expect([watch.rateOf(1), watch.rateOf(2), watch.rateOf(25)]).toEqual([100, null, undefined])
})

it('is announced without a rate or an amount that it may exceed', () => {
  const text = renderPlanDescription(describePlan(planWith('', 'op: put, path: n/, size: 1MiB')))
  expect(text).toContain('16 lanes per agent, at most 24 steps')
  expect(text).toContain('writes as much as it can in at most 48 s')
  expect(text).toContain('starts at 100 ops/s per agent, and doubles that until p99 is above 5 ms')
})
