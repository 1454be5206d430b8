/** The lanes of a fixed rate in TypeScript, on a virtual clock. */

import { describe, expect, it } from 'vitest'
import { waitWarning } from '../../../src/io/engine/meters/backlog.ts'
import { collectStats, headSum, measuredSeconds } from '../../../src/io/engine/meters/gauge.ts'
import { countOf, unsentOf, withUnsent } from '../../../src/io/engine/meters/unsent.ts'
import { lanesOf } from '../../../src/io/lanes/assignments.ts'
import { HEAD } from '../../../src/io/lanes/counters/board.ts'
import { noteStop } from '../../../src/io/lanes/stop-time.ts'
import { describeAgentCause } from '../../../src/work/results/causes.ts'
import { summarize } from '../../../src/work/results/stats.ts'
import type { ExecuteWork, RateSpec } from '../../../src/work/types.ts'
import { context, execute, objectSet, op } from '../works.ts'
import { CASES, DURATION_MS, expectSame, oneQueue, timesOf } from './one-queue.ts'
import { BASE, play, START } from './virtual-lanes.ts'

const FILES = `${BASE}prepared-*`
const equal = (opsPerSecond: number | null): RateSpec => ({ opsPerSecond, arrivals: 'fixed' })

function workOf(concurrency: number, rate: RateSpec, more: Partial<ExecuteWork> = {}): ExecuteWork {
  const usual = { prepared: [objectSet(BASE)], durationMs: DURATION_MS, opTimeoutMs: 1e9 }
  return execute([op('get', FILES)], { ...usual, concurrency, rate, ...more })
}

function figuresOf(played: ReturnType<typeof play>, atMs = Number.POSITIVE_INFINITY) {
  const stats = withUnsent(collectStats(played.boards), unsentOf(played, START + atMs))
  return stats.map((one) => ({ op: one.op, ...summarize(one, measuredSeconds(played.boards)) }))
}

it.each(CASES)('lanes are one queue with $name and $arrivals gaps, and all that was due counts', (one) => {
  const played = play(workOf(one.lanes, one), one)
  const times = timesOf(played.assignments[0]?.schedule)
  const truth = oneQueue(times, one)
  expectSame(played.sent, truth, headSum(played.boards, HEAD.QUEUED), headSum(played.boards, HEAD.QUEUED_MS))

  const ends = truth.map(({ begunMs }, number) => begunMs + one.takesMs(number))
  const totalMs = times.reduce((sum, dueMs, number) => sum + (ends[number] ?? DURATION_MS) - dueMs, 0)
  const [get] = figuresOf(played)
  expect([get?.count, get?.unanswered ?? 0]).toEqual([truth.length, times.length - truth.length])
  expect(get?.meanUs).toBeCloseTo((1000 * totalMs) / times.length, 1)
})

describe('the times', () => {
  const agents = ['a', 'b', 'c', 'd']
  const timesAt = (agentIndex: number, rate: RateSpec): number[] =>
    timesOf(lanesOf(workOf(4, rate), context({ agents, agentIndex }), 4)[0]?.schedule)

  it('of equal gaps are exact, and agents take turns', () => {
    expect(agents.map((_, at) => timesAt(at, equal(50))[1])).toEqual([20, 25, 30, 35])
    for (const rate of [3, 7, 60, 333]) expect(timesAt(0, equal(rate)).length).toBe(10 * rate)
  })

  it('of random gaps are those of independent clients, and the same in each run', () => {
    const rate = { opsPerSecond: 3000, arrivals: 'exponential' } as const
    const times = timesAt(0, rate)
    const gaps = times.map((ms, at) => 3 * (ms - (times[at - 1] ?? 0)))
    expect(Math.abs(times.length - 30_000)).toBeLessThan(4 * Math.sqrt(30_000))
    for (const least of [0.1, 1, 3])
      expect(gaps.filter((gap) => gap > least).length / gaps.length).toBeCloseTo(Math.exp(-least), 1.7)
    expect(timesAt(0, rate).at(-1)).toBe(times.at(-1))
    expect(timesAt(1, rate).at(-1)).not.toBe(times.at(-1))
  })
})

describe('no operation waits for a lane', () => {
  const longestWait = ({ sent }: ReturnType<typeof play>): number =>
    Math.max(...sent.map((one) => one.begunMs - one.dueMs))

  it('that pauses after an error', () => {
    const played = play(workOf(4, equal(100)), {
      takesMs: () => 1,
      pausesMs: (number) => (number % 200 === 0 ? 1000 : 0),
    })
    expect([played.sent.length, longestWait(played)]).toEqual([1000, 0])
  })

  it('that was slow in an epoch', () => {
    const prepared = [objectSet(BASE, { count: 200 })]
    const work = workOf(4, equal(100), { ops: [op('read', FILES)], prepared, isEpoch: true, durationMs: null })
    const played = play(work, { takesMs: (number) => (number === 0 ? 1900 : 15) })
    expect([played.sent.length, longestWait(played)]).toEqual([200, 0])
    expect(unsentOf(played, START + 5000)).toEqual([])
  })

  it('that holds a later operation of an entry with a concurrency', () => {
    const played = play(workOf(8, equal(100), { ops: [op('get', FILES, { concurrency: 1 })] }), { takesMs: () => 5 })
    expect([played.sent.length, longestWait(played)]).toEqual([1000, 0])
  })
})

describe('operations that were never sent', () => {
  const hangs = { takesMs: () => 7_200_000 }

  it('count in trillions, by the weights of their entries', () => {
    const ops = [op('get', FILES, { weight: 3 }), op('stat', FILES, { weight: 1 })]
    const figures = figuresOf(play(workOf(2, equal(1e9), { ops, durationMs: 3_600_000 }), hangs))
    expect(figures.reduce((sum, { count, unanswered = 0 }) => sum + count + unanswered, 0)).toBe(3.6e12)
    for (const { op, unanswered = 0, meanUs, p90Us } of figures) {
      expect(unanswered / 3.6e12).toBeCloseTo(op === 'get' ? 0.75 : 0.25, 6)
      expect(meanUs / 3.6e9).toBeCloseTo(0.5, 6)
      expect(p90Us / 3.6e9).toBeCloseTo(0.9, 2)
    }
  })

  it('count until now, or until the stage was stopped', () => {
    const played = play(workOf(2, equal(100)), hangs)
    expect(figuresOf(played, 3000)).toMatchObject([{ count: 2, unanswered: 298 }])
    noteStop(played.job, START + 2000)
    expect(figuresOf(played)).toMatchObject([{ count: 2, unanswered: 198 }])
  })

  it('are named as a wait for a lane', () => {
    const played = play(workOf(2, equal(100)), { takesMs: (number) => (number < 968 ? 1 : 500) })
    const warning = waitWarning(played.boards, unsentOf(played, START + DURATION_MS))
    expect(warning?.values).toEqual({ percent: 3, ms: 160 })
  })

  it('are no more than the work that is left', () => {
    const played = play(workOf(2, equal(100), { opsMax: 50 }), hangs)
    expect(countOf(unsentOf(played, START + DURATION_MS).flatMap(({ due }) => due))).toBe(48)
  })

  it('include those that wait for the concurrency of their entry', () => {
    const work = workOf(4, equal(100), { ops: [op('get', FILES, { concurrency: 1 })], durationMs: 500 })
    expect(figuresOf(play(work, hangs))).toMatchObject([{ count: 1, unanswered: 49 }])
  })
})

it('a long wait for a lane is told, and a late timer is not', () => {
  const warningAt = (lanes: number, lateMs = 0) =>
    waitWarning(
      play(workOf(lanes, { opsPerSecond: 60, arrivals: 'exponential' }), { takesMs: () => 100, lateMs }).boards,
    )
  const warning = warningAt(7)
  expect(warning && describeAgentCause(warning)).toMatch(/operations queued in the client/)
  expect(warningAt(16)).toBeNull()
  expect(warningAt(16, 100)).toBeNull()
})

it('lanes that begin late, even after the end, do not change the measured time', () => {
  const played = play(workOf(5, equal(null)), { takesMs: () => 100, beginsMs: (lane) => 3000 * lane })
  expect(measuredSeconds(played.boards)).toBe(10)
})

it('slow operations at the end of the warm-up do not raise a rate that was kept', () => {
  const played = play(workOf(16, equal(10), { warmupMs: 2000 }), { takesMs: () => 1400 })
  expect(figuresOf(played)).toMatchObject([{ count: 100, opsPerSecond: 10 }])
})

it('a load ends at a number of operations above 2³¹', () => {
  const work = workOf(2, equal(100), { opsMax: 2 ** 31 + 5 })
  expect(play(work, { takesMs: () => 1, taken: 2 ** 31 - 5 }).sent).toHaveLength(10)
})
