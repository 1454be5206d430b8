import { expect, it } from 'vitest'
import { countOf } from '../../../src/io/engine/meters/unsent.ts'
import { newSchedule, Schedule } from '../../../src/io/system/schedule.ts'
import { Random } from '../../../src/work/random.ts'

/** 1,000 bytes take a millisecond. */
function scheduleOf(meanBytes: number, arrivals: 'fixed' | 'exponential' = 'fixed', phase = 0): Schedule {
  return new Schedule(newSchedule({ perSecond: 1e6, meanBytes, arrivals, seed: 1, phase, durationMs: 10_000 }))
}

it('an operation is due when the bytes before it have had their time', () => {
  const schedule = scheduleOf(1)
  expect([5000, 8000, 6000, 1].map((bytes) => schedule.take(bytes))).toEqual([0, 5, 13, 19])
})

it('operations without bytes are spread out, and the next large one gives their time back', () => {
  const schedule = scheduleOf(1)
  expect([12_000, 0, 0, 12_000, 1].map((bytes) => schedule.take(bytes))).toEqual([0, 12, 15, 17, 24])
})

it.each([
  ['one large object among 50 small ones', 'fixed', (share: number) => (share < 0.02 ? 50_000 : 10)],
  ['nine stats for each get', 'fixed', (share: number) => (share < 0.1 ? 50_000 : 0)],
  ['random gaps', 'exponential', (share: number) => Math.round(200 * share)],
] as const)('the rate holds with %s, however wrong the estimate is', (_, arrivals, sizeAt) => {
  for (let seed = 0; seed < 4; seed++) {
    const random = new Random(seed)
    const schedule = scheduleOf(1000 ** seed, arrivals, 0.5)
    let moved = 0
    while (schedule.nextMs < 10_000) {
      const bytes = sizeAt(random.fraction())
      schedule.take(bytes)
      moved += bytes
    }
    expect(Math.abs(moved / 1e7 - 1)).toBeLessThan(0.02)
  }
})

it('later operations make up for a wrong guess', () => {
  const schedule = scheduleOf(1000)
  schedule.take(schedule.guessedBytes)
  schedule.settle(1000, 9000)
  schedule.take(5000)
  expect([schedule.nextMs, schedule.guessedBytes]).toEqual([14, 2000])
})

it('a backlog has operations of the mean size so far', () => {
  const schedule = scheduleOf(1)
  schedule.take(1000)
  schedule.take(3000)
  expect([104, 10_003].map((ms) => countOf(schedule.backlog(ms)))).toEqual([50, 5000])
})
