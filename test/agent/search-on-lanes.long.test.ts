/** `io_rate: auto` with real lanes on a virtual clock, against the simulation of one queue. */

import { expect, it } from 'vitest'
import { nextSearchRate } from '../../src/agent/rate-search.ts'
import { collectStats } from '../../src/io/engine/meters/gauge.ts'
import { unsentOf, withUnsent } from '../../src/io/engine/meters/unsent.ts'
import type { Tried } from '../../src/results/mod.ts'
import { summarizeTimes } from '../../src/work/results/stats.ts'
import { DURATION_MS, oneQueue } from '../io/lanes/one-queue.ts'
import { BASE, play, START } from '../io/lanes/virtual-lanes.ts'
import { execute, objectSet, op } from '../io/works.ts'

const LANES = 16
const STEPS = 24

it.each([
  { every: 40, slowMs: 1000, limitMs: 1100 },
  { every: 200, slowMs: 500, limitMs: 150 },
])('finds the highest rate within 10 % if one get in $every takes $slowMs ms', ({ every, slowMs, limitMs }) => {
  const takesMs = (number: number): number => (number % every === 0 ? slowMs : 50)

  const trulyHolds = (opsPerSecond: number): boolean => {
    const times = Array.from({ length: (opsPerSecond * DURATION_MS) / 1000 }, (_, at) => (1000 * at) / opsPerSecond)
    const ends = oneQueue(times, { lanes: LANES, takesMs }).map(({ begunMs }, at) => begunMs + takesMs(at))
    return times.filter((dueMs, at) => (ends[at] ?? DURATION_MS) - dueMs > limitMs).length <= times.length / 100
  }
  let truth = 100
  while (trulyHolds(truth + 2)) truth += 2

  const holds = (opsPerSecond: number): boolean => {
    const rate = { opsPerSecond, arrivals: 'fixed' } as const
    const more = { prepared: [objectSet(BASE)], concurrency: LANES, durationMs: DURATION_MS, rate }
    const played = play(execute([op('get', `${BASE}prepared-*`)], more), { takesMs })
    const stats = withUnsent(collectStats(played.boards), unsentOf(played, START + DURATION_MS))
    return stats.every((one) => summarizeTimes(one).p99Us <= 1000 * limitMs)
  }
  const tried: Tried[] = []
  let next: ReturnType<typeof nextSearchRate> = { rate: 100 }
  while ('rate' in next) {
    tried.push({ total: next.rate, isWithin: holds(next.rate) })
    next = nextSearchRate(tried, 1, STEPS - tried.length)
  }
  expect(Math.abs((tried.at(-1)?.total ?? 0) / truth - 1)).toBeLessThan(0.1)
})
