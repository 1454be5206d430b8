/** The arithmetic of the calibration: the storage's times, the simulated client, and the verdict. */

import { describe, expect, it } from 'vitest'
import { type Comparison, isWithin, verdictOf } from '../../bench/calibration/comparison.ts'
import { markdownOf } from '../../bench/calibration/print.ts'
import { busyShare, equalGaps, highestRate, latencyOf, simulateQueue } from '../../bench/calibration/simulation.ts'
import { type Behavior, Timetable } from '../../bench/calibration/storage/timetable.ts'
import { percentile } from '../../bench/calibration/truth.ts'
import { sum } from '../../bench/statistics.ts'
import { Random } from '../../src/work/random.ts'

describe('the reference storage', () => {
  const pauses = [
    { atMs: 200, ms: 50 },
    { atMs: 20, ms: 100 },
  ]

  it.each<[string, Behavior, number[], number[]]>([
    ['serves all requests at once', { ms: 10 }, [0, 0, 5], [10, 10, 15]],
    ['has a long tail', { ms: 10, tail: { every: 2, ms: 99 } }, [0, 0, 0, 1], [10, 99, 10, 100]],
    ['has one queue for its slots', { ms: 10, slots: 2, tail: { every: 2, ms: 99 } }, [0, 0, 0, 0], [10, 99, 20, 119]],
    ['has one link', { ms: 10, bytesPerSecond: 50_000 }, [0, 0, 100], [30, 50, 130]],
    ['stands still in pauses', { ms: 10, pauses }, [1000, 1015, 1050, 1150, 1195], [1010, 1125, 1130, 1160, 1255]],
    ['lets one request cross two pauses', { ms: 150, pauses }, [0], [300]],
  ])('%s', (_, behavior, arrivals, ends) => {
    const timetable = new Timetable(behavior)
    expect(arrivals.map((at) => timetable.book(at, 'get', 1000).endsAt)).toEqual(ends)
  })

  it('gives puts their own time, and fails as planned', () => {
    const timetable = new Timetable({ ms: 10, putMs: 30, failEvery: 2 })
    expect(timetable.book(0, 'put', 0)).toEqual({ endsAt: 30, fails: false })
    expect(timetable.book(0, 'get', 0)).toEqual({ endsAt: 10, fails: true })
  })
})

describe('the simulated client', () => {
  it('lets nothing wait behind a slow answer while a lane is free', () => {
    expect(simulateQueue(equalGaps(100, 40), 2, (at) => (at === 0 ? 500 : 10)).map(latencyOf)).toEqual([
      500, 10, 10, 10,
    ])
  })

  it('counts the wait for a lane, and that of operations which are never sent', () => {
    const queue = simulateQueue(equalGaps(100, 50), 1, () => 30, 50)
    expect(queue.map(latencyOf)).toEqual([30, 50, 30, 20, 10])
    expect(queue.map(({ isSent }) => isSent)).toEqual([true, true, false, false, false])
  })

  it("agrees with Erlang's formula: of two lanes that are half busy, a third of the operations find none free", () => {
    const random = new Random(1)
    const exponential = (): number => -Math.log(1 - random.fraction())
    const dues = [0]
    while (dues.length < 100_000) dues.push((dues.at(-1) ?? 0) + exponential())

    const queue = simulateQueue(dues, 2, exponential)
    expect(Math.abs(queue.filter(({ dueAt, begunAt }) => begunAt > dueAt).length / dues.length - 1 / 3)).toBeLessThan(
      0.01,
    )
    expect(sum(queue.map(latencyOf)) / dues.length).toBeCloseTo(4 / 3, 1)
  })

  it.each([
    [99, 0],
    [101, 40],
    [60_000, 42],
  ])('finds the highest rate of four lanes of 100 ms within %i ms: %i', (p99Ms, rate) => {
    expect(highestRate({ lanes: 4, stepMs: 10_000, p99Ms }, () => 100)).toBe(rate)
  })

  it.each([
    [4, 2, 0.4],
    [8, 2, 0.8],
    [16, 1, 0.8],
    [16, 2, 1],
  ])('feeds accelerators with %i lanes and %i steps ahead for %f of the time', (lanes, prefetch, share) => {
    expect(busyShare({ lanes, prefetch, steps: 20, samples: 8, computeMs: 40 }, () => 50)).toBeCloseTo(share)
  })

  it('takes the nearest rank as a percentile', () => {
    const values = Array.from({ length: 200 }, (_, at) => 200 - at)
    expect([0.5, 0.99, 0.991].map((share) => percentile(values, share))).toEqual([100, 198, 199])
  })
})

describe('the verdict', () => {
  it.each<[Comparison['kind'], number, number, number]>([
    ['count', 1e6, 1e6, 1e6 + 1],
    ['count', 0, 0, Number.NaN],
    ['rate', 100, 98.1, 97.9],
    ['latency', 100, 104.9, 105.1],
    ['latency', 10, 11.9, 12.1],
    ['pause', 30, 29.85, 29.75],
    ['search', 200, 181, 179],
  ])('on a %s of %f allows %f, but not %f', (kind, truth, ...figures) => {
    expect(figures.map((figure) => isWithin({ name: '', kind, truth, figure }))).toEqual([true, false])
  })

  it('never takes a case without figures for a good one', () => {
    expect(verdictOf({ name: '', comparisons: [] })).toBe('NOT RUN')
  })

  it('shows the worst latency in the table', () => {
    const comparisons = [101, 348, 99].map(
      (figure, at): Comparison => ({ name: `p${at}`, kind: 'latency', truth: 100, figure }),
    )
    expect(markdownOf([{ name: 'a', comparisons }])).toMatch(/p1 +\| 100.0 ms \| 348.0 ms \| \+248.0 % +\| OUTSIDE/)
  })
})
