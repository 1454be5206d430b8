import { expect, it } from 'vitest'
import type { AgentProgress } from '../../../src/agent/control/feed.ts'
import { WorkTally } from '../../../src/agent/live/work.ts'
import { plainResult } from '../../../src/work/results/result.ts'

function report(ops: number, sequence = 1): AgentProgress {
  const progress = { seconds: 1, ops, bytes: 0, errors: 0, opsPerSecond: 0, bytesPerSecond: 0, p99Ns: 0, done: null }
  return { uid: 'u', sequence, progress, latencies: [{ op: 'get', totalNs: 1100 * ops, first: 1, counts: [ops] }] }
}

const opsAt = (tally: WorkTally, now: number) => tally.totals(now)[0]?.[1][0]

it('counters rise evenly between reports, and never above the last one', () => {
  const tally = new WorkTally()
  tally.progress('a', report(400), 1000)
  expect(opsAt(tally, 1750)).toBe(300)
  tally.progress('a', report(800), 2000)
  expect([2000, 2250, 3000, 9000].map((now) => opsAt(tally, now))).toEqual([400, 500, 800, 800])
})

it('a result counts at once, with its warm-up, and the next plan adds to it', () => {
  const tally = new WorkTally()
  tally.progress('a', report(400), 1000)
  const result = { ...plainResult({ startedAt: 0, endedAt: 1 }), warmup: { ops: 500, bytes: 0, errors: 0 } }
  tally.result(1, { agent: 'a', result })
  tally.progress('a', report(450), 1001)
  expect(opsAt(tally, 1002)).toBe(500)
  tally.beginPlan()
  tally.progress('a', report(7), 2000)
  expect(opsAt(tally, 3000)).toBe(507)
})

it('counters keep rising when fio starts again after its ramp time', () => {
  const tally = new WorkTally()
  for (const [second, ops] of [900, 0, 100].entries()) tally.progress('a', report(ops), 1000 * second)
  expect(opsAt(tally, 3000)).toBe(1000)
})

it('histograms add up the chosen agents in the last stages', () => {
  const tally = new WorkTally()
  for (let stage = 1; stage <= 80; stage++) for (const agent of 'abc') tally.progress(agent, report(stage, stage), 0)
  const latencies = tally.latencies((agent) => agent !== 'c', 2, 1000)
  expect(latencies.map(({ sequence, totalNs, below }) => [sequence, totalNs, ...below.slice(0, 3)])).toEqual([
    [79, 173_800, 0, 158, 158],
    [80, 176_000, 0, 160, 160],
  ])
})
