import { describe, expect, it } from 'vitest'
import { type Activity, PauseDetector } from '../../../src/work/results/pauses.ts'

type Step = Partial<Pick<Activity, 'succeeded' | 'failed' | 'waiting' | 'bytes' | 'movedAt'>> | 'suspended'

/** Reads the counters every 100 ms. `step` says what has happened in the interval that ends at `ms`. */
function watch(untilMs: number, step: (ms: number) => Step): PauseDetector {
  const detector = new PauseDetector(5000, 100)
  const sums = { succeeded: 0, failed: 0, bytes: 0 }
  let oldestAt = 0
  for (let ms = 100; ms <= untilMs; ms += 100) {
    const now = step(ms)
    if (now === 'suspended') continue
    const { succeeded = 0, failed = 0, waiting = 0, bytes = succeeded * 4096 } = now
    Object.assign(sums, {
      succeeded: sums.succeeded + succeeded,
      failed: sums.failed + failed,
      bytes: sums.bytes + bytes,
    })
    if (waiting === 0) oldestAt = 0
    else if (succeeded > 0 || oldestAt === 0) oldestAt = 5000 + ms - 50
    detector.read(5000 + ms, [{ op: 'put', ...sums, waiting, oldestAt, movedAt: now.movedAt ?? 0 }])
  }
  return detector
}

const busy = { succeeded: 100, waiting: 4 }
const between = (ms: number, from: number, until: number): boolean => ms > from && ms <= until

describe('a pause', () => {
  it('is a time in which operations hang', () => {
    const pauses = watch(8000, (ms) => (between(ms, 2000, 5000) ? { waiting: 4 } : busy)).pauses()
    expect(pauses).toEqual([{ op: 'put', fromMs: 1950, ms: 3150 }])
  })

  it.each([
    ['is no time in which a large operation moves', 0, 0, []],
    ['is the part of a large operation in which it stands still', 3000, 0, [{ fromMs: 3950, ms: 3100 }]],
    ['is the whole time in which operations move and then fail', 0, 1, [{ fromMs: 1950, ms: 8150 }]],
  ])('%s', (_, stillMs, failed, pauses) => {
    const large = (ms: number): Step =>
      between(ms, 4000, 4000 + stillMs) ? { waiting: 4 } : { waiting: 4, failed, movedAt: 5000 + ms }

    expect(watch(12_000, (ms) => (between(ms, 2000, 10_000) ? large(ms) : busy)).pauses()).toMatchObject(pauses)
  })

  it('is a time in which operations fail, even if only one is tried each second', () => {
    const step = (ms: number): Step =>
      ms % 1000 !== 0 ? {} : between(ms, 3000, 7000) ? { failed: 1 } : { succeeded: 1 }
    expect(watch(9000, step).pauses()).toEqual([{ op: 'put', fromMs: 3950, ms: 3050 }])
  })

  it('counts 0.1 s of a time after the last failure in which no operation was due', () => {
    const step = (ms: number): Step =>
      between(ms, 2000, 5000) ? { failed: 3 } : between(ms, 5000, 5400) ? {} : { succeeded: 3 }
    expect(watch(8000, step).pauses()).toEqual([{ op: 'put', fromMs: 2050, ms: 3100 }])
  })

  it('includes such a time if an operation hangs after it', () => {
    const afterFailures = (ms: number): Step => (ms <= 5400 ? {} : ms <= 7000 ? { waiting: 1 } : { succeeded: 3 })
    const step = (ms: number): Step => (ms <= 2000 ? { succeeded: 3 } : ms <= 5000 ? { failed: 3 } : afterFailures(ms))
    expect(watch(8000, step).pauses()).toEqual([{ op: 'put', fromMs: 2050, ms: 5000 }])
  })

  it('shows after a short hang of many lanes, which is not the usual time', () => {
    const hangs = (ms: number): boolean => between(ms, 2000, 2700) || between(ms, 4000, 6500)
    const step = (ms: number): Step => (hangs(ms) ? { waiting: 64 } : { succeeded: hangs(ms - 100) ? 64 : 5 })
    expect(watch(7000, step).pauses()).toMatchObject([{ op: 'put', ms: expect.closeTo(2500, -3) }])
  })

  it('shows at a low rate, although the lanes that waited make up many of all operations', () => {
    const step = (ms: number): Step =>
      between(ms, 2000, 6000) ? { waiting: 8 } : ms === 6100 ? { succeeded: 8 } : { succeeded: 1 }
    expect(watch(8000, step).pauses()).toMatchObject([{ op: 'put', ms: expect.closeTo(4000, -3) }])
  })

  it('is open if the stage ends first, and shows what waits', () => {
    const detector = watch(5000, (ms) => (ms > 2000 ? { waiting: 4 } : busy))
    expect(detector.waiting()).toEqual({ kinds: ['put'], pausedMs: 3050, ops: 4, oldestMs: 3050 })
    expect(detector.pauses()).toEqual([{ op: 'put', fromMs: 1950, ms: 3050, isOpen: true }])
  })

  it('leaves out the time in which the agent stood still', () => {
    const step = (ms: number): Step =>
      between(ms, 3000, 5000) ? 'suspended' : between(ms, 2000, 6000) ? { waiting: 4 } : busy
    expect(watch(8000, step).pauses()).toEqual([{ op: 'put', fromMs: 1950, ms: 2150 }])
  })
})

describe('it is no pause if', () => {
  const cases: Record<string, (ms: number) => Step> = {
    'it is shorter than a second': (ms) => (between(ms, 2000, 2800) ? { waiting: 4 } : busy),
    'the agent was suspended': (ms) => (between(ms, 2000, 6000) ? 'suspended' : ms === 6100 ? { waiting: 4 } : busy),
    'all operations take 3 s': (ms) => ({ waiting: 4, succeeded: ms % 3000 === 0 ? 4 : 0 }),
    'nothing was asked of the storage': (ms) => (between(ms, 2000, 9000) ? {} : busy),
    'one operation failed long before the next one': (ms) =>
      ms === 2100 ? { failed: 1 } : ms === 9000 ? { waiting: 1 } : between(ms, 2000, 9000) ? {} : busy,
    'a much larger object took its time': (ms) =>
      ms === 4100
        ? { succeeded: 1, waiting: 1, bytes: 2 ** 30 }
        : between(ms, 2000, 4000)
          ? { waiting: 1 }
          : { ...busy, waiting: 1 },
  }
  it.each(Object.entries(cases))('%s', (_, step) => {
    const detector = watch(12_000, step)
    expect(detector.pauses()).toEqual([])
    expect(detector.waiting()).toBeUndefined()
  })
})

it('is unsure while no operation has ever ended', () => {
  expect(watch(5000, () => ({ waiting: 4 })).unsureMs).toBe(4950)
})

it.each([
  ['are failing', 1, [1100, 1900, 2700], 1800],
  ['hang', 0, [1100, 1200, 1300, 1400, 1500, 1600, 2700], 1800],
  ['may have gone on', 0, [2700], 0],
])('is unsure about a time in which the agent mostly stood still, if operations %s', (_, fails, times, unsureMs) => {
  const detector = new PauseDetector(0, 100)
  const read = (at: number, succeeded: number, failed: number): void =>
    detector.read(at, [{ op: 'get', succeeded, failed, bytes: 0, waiting: 1, oldestAt: 0 }])
  for (let at = 100; at <= 1000; at += 100) read(at, at, 0)
  for (const at of times) read(at, 1000, fails * at)
  read(2800, 1100, fails * 2700)
  expect(detector.pauses()).toEqual([])
  expect(detector.unsureMs).toBe(unsureMs)
})

it('the operations that catch up after a hang of some objects do not make that hang usual', () => {
  const detector = new PauseDetector(0, 100)
  let succeeded = 0
  for (let ms = 100; ms <= 8000; ms += 100) {
    const hangs = between(ms, 4000, 5600)
    // From 4.8 s on, all lanes are stuck.
    if (!between(ms, 4800, 5600)) succeeded += ms === 5700 ? 36 : 3
    const lanes = hangs ? { waiting: 16, oldestAt: 4000 } : { waiting: 0, oldestAt: 0 }
    detector.read(ms, [{ op: 'get', succeeded, failed: 0, bytes: 0, ...lanes }])
  }

  expect(detector.hangs(() => 0)).toEqual([{ op: 'get', fromMs: 4000, ms: 1700, hasHung: true }])
})
