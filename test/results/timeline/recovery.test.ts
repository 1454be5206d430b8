/** Seeded series of samples: noise is no disturbance, and a disturbance has its length. */

import { describe, expect, it } from 'vitest'
import { recoveriesOf } from '../../../src/results/timeline/recovery.ts'
import { Random } from '../../../src/work/random.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'

/** Factors of the rate and the latencies, and the share of errors, in the second that begins at `second`. */
type Fault = (second: number) => { rate?: number; p50?: number; p99?: number; errors?: number } | false

const SEEDS = Array.from({ length: 50 }, (_, seed) => seed + 1)
const NO_GROUP = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }

/** A minute. The rate varies by 10 % and the p99 by 30 %, and every 25th second has a spike. */
function seriesOf(seed: number, fault: Fault = () => false): StageResult['perf'] {
  const random = new Random(seed)
  const normal = (): number =>
    Math.sqrt(-2 * Math.log(1 - random.fraction())) * Math.cos(2 * Math.PI * random.fraction())
  return Array.from({ length: 60 }, (_, second) => {
    const { rate = 1, p50 = 1, p99 = 1, errors = 0 } = fault(second) || {}
    const isSpike = (second + seed) % 25 === 0
    const ops = 1000 * rate * (isSpike ? 0.6 : 1) * Math.exp(0.1 * normal())
    return {
      ...{ second: second + 1, ops: Math.round(ops * (1 - errors)), errors: Math.round(ops * errors), bytes: 0 },
      p50Ns: Math.round(MS * p50 * Math.exp(0.1 * normal())),
      p99Ns: Math.round(5 * MS * p99 * (isSpike ? 10 : 1) * Math.exp(0.3 * normal())),
      ...{ get: NO_GROUP, put: NO_GROUP, meta: NO_GROUP, warm: false, cpu: null },
    }
  })
}

const between =
  (from: number, until: number, how: ReturnType<Fault>): Fault =>
  (second) =>
    second >= from && second < until && how
const SLOW = { rate: 0.05, p50: 20, p99: 20 }

/** Seconds for each command; negative if the stage ended first. */
function secondsOf(times: readonly number[], ...agents: StageResult['perf'][]): (number | null)[] {
  const commands = times.map((second) => ({ name: 'fault', atMs: 1000 * second }))
  return recoveriesOf(commands, agents).map(({ ms, isOpen }) => ms && (isOpen ? -ms : ms) / 1000)
}

describe('the recovery from a command at second 20', () => {
  it.each<[string, Fault, number]>([
    ['nothing happens', () => false, 0],
    ['all operations are 20 times slower for 5 s', between(20, 25, SLOW), 5],
    ['they are, at a fixed rate', between(20, 25, { p50: 20, p99: 20 }), 5],
    ['only the p99 is', between(20, 25, { p99: 20 }), 5],
    ['a fifth of the operations fail', between(20, 30, { errors: 0.2 }), 10],
    ['the fault shows late', between(30, 35, SLOW), 15],
    ['the load falls again', (second) => between(20, 25, SLOW)(second) || between(40, 44, SLOW)(second), 24],
    ['one second stands still', between(20, 21, { rate: 0 }), 1],
    ['the storage stays slow', between(20, 60, SLOW), -40],
  ])('if %s', (_, fault, seconds) => {
    const found = SEEDS.map((seed) => secondsOf([20], seriesOf(seed, fault))[0] ?? Number.NaN)
    // A spike right after the fault looks like a part of it.
    expect(found.filter((one) => !(one >= seconds && one <= seconds + (seconds === 0 ? 0 : 3)))).toEqual([])
    expect(found.toSorted((a, b) => a - b)[SEEDS.length / 2]).toBe(seconds)
  })

  it('includes one slow agent of four', () => {
    const agents = [seriesOf(1, between(20, 28, SLOW)), seriesOf(2), seriesOf(9), seriesOf(16)]
    expect(secondsOf([20], ...agents)).toEqual([8])
  })
})

it('is unknown without a level before the command', () => {
  expect(secondsOf([0], seriesOf(1))).toEqual([null])
  expect(secondsOf([20], seriesOf(1, between(0, 20, { rate: 0 })))).toEqual([null])
})

it('a command that ends a fault has the level before that fault, and a later fault has its own recovery', () => {
  const fault: Fault = (second) => between(10, 18, SLOW)(second) || between(40, 44, SLOW)(second)
  expect(secondsOf([10, 15, 40], seriesOf(1, fault))).toEqual([8, 3, 4])
})

it.each<[string, number, Fault, string, string, number?]>([
  ['recovery_below: 2m', 20, between(20, 25, SLOW), 'passed', ': 5 s', 5],
  ['recovery_below: 3s', 20, between(20, 25, SLOW), 'not_met', 'recovery below 3 s: 5 s', 5],
  ['recovery_below: 2m', 20, between(20, 60, SLOW), 'not_met', 'at least 40 s, but execute ended before the load'],
  ['recovery_below: 2m', 0, () => false, 'not_met', 'has no load to compare before and after "x"'],
])('%s with a command at second %d', (limit, second, fault, verdict, text, value) => {
  const keys = `during: [{ at: ${second}s, name: x, command: x, on: a }], expect: { ${limit} }`
  const actions = [{ name: 'x', atMs: 1000 * second, ms: 1, exitCode: 0, reason: '' }]
  const pauses = [{ op: 'get', fromMs: 20_000, ms: 2000 }]
  const work = { ...gets(100, 1, { perf: seriesOf(1, fault), pauses, actions }), seconds: 60 }
  const summary = summaryOf(planOf(`type: execute, name: execute, duration: 60s, ${keys}`), [work])
  expect(summary.checks.find(({ name }) => name === 'recovery_below')?.text).toContain(text)
  const reading = summary.stages[0]?.metrics.find(({ name }) => name === 'recovery')
  expect([summary.verdict, reading?.value]).toEqual([verdict, value])
})

it.each([
  [1, { ms: 0, isOpen: false }],
  [0.6, { ms: 40_000, isOpen: true }],
])("an agent that comes back doesn't make up for others with %d of their rate", (rate, result) => {
  const keys = 'during: [{ at: 20s, name: x, command: x, on: a }], expect: { recovery_below: 20s }'
  const actions = [{ name: 'x', atMs: 20_000, ms: 1, exitCode: 0, reason: '' }]
  const samples = (before: number, from: number) =>
    seriesOf(1).map((one, at) => ({ ...one, ops: at < from ? before : 1000 * rate }))
  const works = [{ actions }, {}, { lateByMs: 24_000, perf: samples(0, 24) }].map((more) => ({
    ...gets(100, 1, { perf: samples(1000, 20), pauses: [], ...more }),
    seconds: 60,
  }))
  const plan = planOf(`type: execute, name: execute, duration: 60s, ${keys}`)
  const { stages } = summaryOf(plan, [works], { agents: ['a', 'b', 'c'] })
  expect(stages[0]?.recoveries).toMatchObject([result])
})

it.each([
  ['30s', 'unchecked'],
  ['5m', 'held'],
])('with samples of 128 s that show nothing, a limit of %s is %s', (limit, result) => {
  const keys = `during: [{ at: 2560s, name: x, command: x, on: a }], expect: { recovery_below: ${limit} }`
  const actions = [{ name: 'x', atMs: 2_560_000, ms: 1, exitCode: 0, reason: '' }]
  const perf = seriesOf(1).map((one) => ({ ...one, second: 128 * one.second }))
  const work = { ...gets(100, 1, { perf, pauses: [], actions }), seconds: 7680 }
  const { checks } = summaryOf(planOf(`type: execute, duration: 7680s, ${keys}`), [work])
  expect(checks.find(({ name }) => name === 'recovery_below')?.result).toBe(result)
})

it.each([
  [{ extendedMs: 20_000 }, false],
  [{}, true],
])('with %o, a lower rate after the duration leaves a recovery open: %s', (more, isOpen) => {
  const perf = seriesOf(1, (second) => second >= 40 && { rate: 0.2 })
  const actions = [{ name: 'x', atMs: 20_000, ms: 1, exitCode: 0, reason: '' }]
  const plan = planOf('type: execute, duration: 40s, during: [{ at: 20s, name: x, command: x, on: a }]')
  const { stages } = summaryOf(plan, [{ ...gets(10, 1, { perf, actions, pauses: [], ...more }), seconds: 60 }])

  expect(stages[0]?.recoveries).toMatchObject([{ isOpen }])
})
