/** Histories of an hour to a week, on 1 to 1,000 agents, have true percentiles and exact counts in their charts and logs. */

import { mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { PERF_CHARS_ALL_MAX } from '../../src/work/limits.ts'
import { samplesMax } from '../../src/work/results/measuring.ts'
import { History, type HistorySketch, type Plant } from './histories.ts'
import { expectTrueCharts, expectTrueTotal } from './true-percentiles.ts'

const [HOUR, DAY, WEEK] = [3600, 86_400, 604_800]

let out: string
beforeEach(async () => {
  out = await mkdtemp(path.join(tmpdir(), 'paceline-percentiles-'))
})
afterEach(() => rm(out, { recursive: true }))

function plantsIn(seconds: number): Plant[] {
  const during = (share: number, length: number) => ({ from: share * seconds, until: share * seconds + length })
  return [
    { kind: 'stall', ...during(0.11, 30) },
    { kind: 'errors', ...during(0.27, 20), share: 0.3 },
    { kind: 'dip', ...during(0.43, seconds / 10), share: 0.3 },
    { kind: 'latency', ...during(0.71, seconds), factor: 2 },
    { kind: 'latency', ...during(0, seconds), factor: 5, agents: [0] },
  ]
}

const loadsOf = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ name: `tenant ${at}`, latencyMs: 0.2 * 3 ** at, opsPerSecond: 50 }))

it.each<HistorySketch>([
  { seed: 1, agents: 1, seconds: HOUR },
  { seed: 2, agents: 1, seconds: WEEK, shape: 'bursty' },
  { seed: 3, agents: 3, seconds: DAY, intervalSeconds: 16, shape: 'bursty', loads: loadsOf(2) },
  { seed: 4, agents: 64, seconds: 8 * HOUR, opsPerSecond: 0.5 },
  { seed: 5, agents: 1000, seconds: WEEK, shape: 'bursty' },
])('$agents agents for $seconds s have true percentiles in their joined rows', { timeout: 300_000 }, async (sketch) => {
  const history = new History({ ...sketch, plants: plantsIn(sketch.seconds) })
  const dir = await history.writeFolder(out)

  await expectTrueCharts(history, dir)
  await expectTrueCharts(history, dir, 0)
  expect(await expectTrueTotal(history, dir)).toBeLessThanOrEqual(samplesMax(sketch.agents))
})

it('a log with all rows is thinned for the page to true percentiles', { timeout: 300_000 }, async () => {
  const seconds = 3 * HOUR
  const history = new History({
    seed: 6,
    agents: 3,
    seconds,
    shape: 'bursty',
    loads: loadsOf(2),
    plants: plantsIn(seconds),
  })
  const dir = await history.writeFolder(out, { keepsAll: true })

  expect(await expectTrueCharts(history, dir, 0)).toMatchObject({ step: 9 })
  expect(await expectTrueTotal(history, dir)).toBe(seconds)
})

it('eight loads get longer rows, so that a decision keeps its size', { timeout: 300_000 }, async () => {
  const sketch = { seed: 7, agents: 40, seconds: 990, shape: 'bursty', loads: loadsOf(8) } as const
  const history = new History(sketch)
  const dir = await history.writeFolder(out)

  const reports = (await readdir(dir, { recursive: true })).filter((name) => name.endsWith('_report.json'))
  const sizes = await Promise.all(reports.map(async (name) => (await stat(path.join(dir, name))).size))
  expect(sizes).toHaveLength(sketch.agents)
  expect(sum(sizes)).toBeLessThan(1.05 * PERF_CHARS_ALL_MAX)
  expect(await expectTrueCharts(history, dir)).toMatchObject({ loads: { length: 8 } })
})

it('bytes and nanoseconds may pass 2^53', { timeout: 300_000 }, async () => {
  const sketch = {
    seed: 8,
    agents: 20,
    seconds: WEEK,
    intervalSeconds: WEEK / 4,
    opsPerSecond: 1e6,
    bytesOfOp: 2 ** 20,
  }
  const history = new History(sketch)
  const dir = await history.writeFolder(out, { keepsAll: true })

  const { ops, bytes } = history.truth(0, WEEK)
  expect(history.truth(0, WEEK / 4, { agent: 0 }).bytes).toBeGreaterThan(2 ** 53)
  const { stages, damaged } = await readSummary(dir)
  expect([damaged, stages[0]?.missing]).toEqual([undefined, []])
  expect(stages[0]?.ops).toMatchObject([{ count: ops, bytes }])
  await expectTrueCharts(history, dir)
  expect(await expectTrueTotal(history, dir)).toBe(4)
})
