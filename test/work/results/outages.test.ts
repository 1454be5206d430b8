/** Seeded loads on a storage whose objects fail in known ways. */

import { describe, expect, it } from 'vitest'
import { Random } from '../../../src/work/random.ts'
import { keyOf, type Outage, OutageTracker } from '../../../src/work/results/outages.ts'
import { PauseDetector } from '../../../src/work/results/pauses.ts'

const SEEDS = [1, 2, 3, 4, 5]
const END_MS = 30_000

type Fails = (object: number, ms: number, random: Random) => boolean

/** 200 gets per second, of objects that are chosen at random. */
function outagesOf(objects: number, seed: number, fails: Fails): Outage[] {
  const random = new Random(seed)
  const sums = { succeeded: 0, failed: 0 }
  const tracker = new OutageTracker(() => sums.succeeded)
  const detector = new PauseDetector(0, 100)
  for (let ms = 5; ms <= END_MS; ms += 5) {
    const object = random.below(objects)
    const hasFailed = fails(object, ms, random)
    sums[hasFailed ? 'failed' : 'succeeded']++
    if (hasFailed) tracker.failed('get', keyOf(0, object), ms - 1, ms)
    else tracker.succeeded(keyOf(0, object), ms)
    if (ms % 100 === 0) detector.read(ms, [{ op: 'get', ...sums, bytes: 0, waiting: 0, oldestAt: 0 }])
  }
  return detector.outages(tracker.finish(END_MS), () => 0)
}

const isDown = (ms: number): boolean => ms >= 5000 && ms < 15_000
const shardDown: Fails = (object, ms) => object % 4 === 0 && isDown(ms)

describe('an outage of 10 s is found', () => {
  it.each<[string, number, Fails]>([
    ['one of four shards', 20, shardDown],
    ['one of four shards', 1000, shardDown],
    ['one of four shards', 1e9, shardDown],
    ['one object', 20, (object, ms) => object === 7 && isDown(ms)],
    ['a shard, with random errors', 20, (...all) => shardDown(...all) || all[2].fraction() < 0.02],
  ])('for %s, among %d objects', (_, objects, fails) => {
    for (const seed of SEEDS) {
      const [outage, ...others] = outagesOf(objects, seed, fails)
      expect([others, outage?.isOpen]).toEqual([[], undefined])
      expect(Math.abs((outage?.fromMs ?? 0) - 5000)).toBeLessThan(1000)
      expect(Math.abs((outage?.ms ?? 0) - 10_000)).toBeLessThan(1000)
    }
  })

  it.each([20, 1e9])('and is open if the stage ends first, among %d objects', (objects) => {
    const outages = outagesOf(objects, 1, (object, ms) => object % 4 === 0 && ms > 20_000)
    expect(outages.map(({ ms, isOpen }) => [Math.round(ms / 1000), isOpen])).toEqual([[10, true]])
  })
})

describe.each([20, 500, 1e9])('among %d objects', (objects) => {
  const expectLengths = (fails: Fails, lengths: readonly number[]): void => {
    for (const seed of SEEDS) {
      const found = outagesOf(objects, seed, fails).map(({ ms }) => ms)
      expect(found).toHaveLength(lengths.length)
      for (const [at, ms] of lengths.entries()) expect(Math.abs((found[at] ?? 0) - ms)).toBeLessThan(200)
    }
  }

  it.each([600, 4000])('two faults with a calm of %d ms between them stay two', (calmMs) => {
    const isEither = (ms: number): boolean => isDown(ms) || (ms >= 15_000 + calmMs && ms < 17_000 + calmMs)

    expectLengths((_, ms) => isEither(ms), [])
    expectLengths((object, ms) => object % 2 === 0 && isEither(ms), [10_000, 2000])
  })

  it('half of them are back 0.7 s after the others, and the outage lasts until then', () => {
    expectLengths((object, ms) => isDown(ms) || (object % 2 === 0 && isDown(ms - 700)), [10_700])
  })
})

it('an object that stays broken after a pause has one outage, although it is seldom chosen', () => {
  for (const seed of SEEDS) {
    const [outage] = outagesOf(200, seed, (object, ms) => isDown(ms) || (object === 7 && ms > 5000))
    expect(outage?.ms).toBeGreaterThan(20_000)
  }
})

describe('at 5 gets a second, all objects fail for 2 s, and later some fail for 6 s', () => {
  /** Each object is chosen once. Only `isBack` repeats one that has failed, between the faults. In the second one, a get in `oneIn` fails. */
  function lengthsOf(between: number, isBack: boolean, oneIn = 3): number[] {
    const later = 'x'.padEnd(oneIn, '.').repeat(30 / oneIn)
    const turns = [...'x'.repeat(10), ...'.'.repeat(between), ...later, 'x']
    let successes = 0
    const tracker = new OutageTracker(() => successes)
    for (const [at, turn] of turns.entries()) {
      const key = keyOf(0, isBack && at === 10 ? 0 : at)
      if (turn === 'x') {
        tracker.failed('get', key, 200 * at, 200 * at)
      } else {
        successes++
        tracker.succeeded(key, 200 * at)
      }
    }
    return tracker.finish(END_MS).map(({ ms }) => ms)
  }

  it('they are two outages if 20 gets succeed in between, and a broken object works again', () => {
    expect(lengthsOf(20, true)).toEqual([6000, 1800])
  })

  it('they are one outage if no broken object is seen to work', () => {
    expect(lengthsOf(20, false)).toEqual([12_000])
  })

  it('they are one outage if 8 gets succeed in between, which may be luck', () => {
    expect(lengthsOf(8, true)).toEqual([9600])
  })

  it('the first outage does not last until the later errors, if under a tenth of the gets after it fail', () => {
    expect(lengthsOf(20, false, 15)).toContain(1800)
  })
})

describe('20 objects fail for 2 s, then gets succeed, and object 0 times out twice', () => {
  /** The object `back` works again at `backMs`. The first timeout begins at `againMs`, and `between` gets succeed until it ends. */
  function trackerOf({ back = 0, backMs = 2050, againMs = 2500, between = 10, othersWork = false } = {}) {
    let successes = 0
    const tracker = new OutageTracker(() => successes)
    for (let object = 0; object < 20; object++) {
      if (othersWork) successes++
      tracker.failed('get', keyOf(0, object), 100 * object, 100 * object + 100)
    }

    tracker.succeeded(keyOf(0, back), backMs)
    successes += between
    tracker.failed('get', keyOf(0, 0), againMs, 4500)
    successes += 9
    tracker.failed('get', keyOf(0, 0), 3000, 5000)
    return tracker
  }
  const lengthsOf = (outages: readonly Outage[]): number[] => outages.map(({ ms }) => ms)

  it('they are two outages if object 0 has worked in between', () => {
    expect(lengthsOf(trackerOf().finish(END_MS))).toEqual([2500, 2000])
  })

  it('a limit must still be above both together, also with the try that waited after the timeouts', () => {
    const detector = new PauseDetector(0, 100)
    for (let ms = 100; ms <= 10_000; ms += 100) {
      const oldestAt = ms > 5000 && ms < 6900 ? 5000 : ms
      detector.read(ms, [{ op: 'get', succeeded: ms, failed: 0, bytes: 0, waiting: 1, oldestAt }])
    }
    const tracker = trackerOf()
    const outages = detector.outages(tracker.finish(END_MS), () => 0)

    expect(lengthsOf(detector.unsureOutages(tracker.streaks(END_MS), outages))).toEqual([6900])
  })

  it.each([
    ['only another object has worked', { back: 1 }],
    ['object 0 only worked after its first timeout began', { backMs: 2600 }],
    ['a tenth of the gets still fail', { between: 9 }],
    ['the break is too short to measure', { againMs: 2200 }],
    ['the first fault was no pause', { othersWork: true }],
  ])('they are one outage if %s', (_, how) => {
    expect(lengthsOf(trackerOf(how).finish(END_MS))).toEqual([5000])
  })

  it('they are one open outage if the stage ends then', () => {
    expect(trackerOf().finish(5000)).toMatchObject([{ ms: 5000, isOpen: true }])
  })
})

describe('at 10 gets and 10 puts a second, all fail for 2 s', () => {
  const [ALL, FIFTH] = ['x'.repeat(20), 'x....'.repeat(6)]
  const calm = (successes: number): string => '.'.repeat(successes)

  /** `x` is a failure. Puts have new names. Gets choose a new object, except for `r`, which reads a broken one with success. */
  function longestOf(op: string, turns: Record<string, string>): number {
    const successes: Record<string, number> = { get: 0, put: 0 }
    const tracker = new OutageTracker((kind) => successes[kind] ?? 0)
    for (let at = 0; at < 200; at++) {
      for (const [kind, own] of Object.entries(turns)) {
        if (own[at] === 'x') tracker.failed(kind, kind === 'get' ? keyOf(0, at) : null, 100 * at, 100 * at)
        else if (own[at] !== ' ') successes[kind] = (successes[kind] ?? 0) + 1
        if (own[at] === 'r') tracker.succeeded(keyOf(0, 0), 100 * at)
      }
    }
    return Math.max(...tracker.finish(END_MS).flatMap((one) => (one.op === op ? one.ms : [])))
  }

  const get = `${ALL}r${calm(27)}${FIFTH}`
  const put = ALL + calm(28) + FIFTH

  it('a later fault is a second outage of the puts, if the gets have the same calm', () => {
    expect(longestOf('put', { get, put })).toBe(2500)
  })

  it('the puts have one outage if only they fail again', () => {
    expect(longestOf('put', { get: `${ALL}r`, put })).toBe(7300)
  })

  it('the puts have one outage if too few of them were tried in the calm', () => {
    expect(longestOf('put', { get, put: ALL + '.   '.repeat(7) + FIFTH })).toBe(7300)
  })

  it('a fifth stay broken, and a lucky gap soon after the others are back does not end the outage', () => {
    expect(longestOf('get', { get: `${ALL}${calm(10)}x...xr${calm(29)}${FIFTH}${FIFTH}` })).toBe(12_000)
  })
})

describe('with an operation that waits from second 2 to 12', () => {
  type Step = { readonly successes: number; readonly waiting: number }

  function watch(during: (ms: number) => Step): PauseDetector {
    const detector = new PauseDetector(0, 100)
    let succeeded = 0
    for (let ms = 100; ms <= 14_000; ms += 100) {
      const hangs = ms > 2000 && ms < 12_000
      const { successes, waiting } = hangs ? during(ms) : { successes: 4, waiting: 0 }
      succeeded += successes
      detector.read(ms, [{ op: 'get', succeeded, failed: 0, bytes: 0, waiting, oldestAt: hangs ? 2000 : 0 }])
    }
    return detector
  }

  it.each<[string, (ms: number) => Step]>([
    ['a few answers divide the pause', (ms) => ({ successes: ms === 7000 ? 16 : 0, waiting: 32 })],
    ['the pause begins 0.8 s later', (ms) => ({ successes: ms <= 2800 ? 2 : 0, waiting: 16 })],
    ['more and more lanes wait with it', (ms) => ({ successes: 2, waiting: (ms - 2000) / 50 })],
  ])('the hang counts whole if %s', (_, during) => {
    expect(watch(during).outages([], () => 0)).toEqual([{ op: 'get', fromMs: 2000, ms: 10_000, hasHung: true }])
  })

  it('an outage lasts until its answer, if it is the try after a timeout', () => {
    const timeouts = { op: 'get', fromMs: 0, ms: 2000, hasWaited: true }
    const detector = watch(() => ({ successes: 4, waiting: 1 }))

    expect(detector.outages([timeouts], () => 0)).toEqual([{ op: 'get', fromMs: 0, ms: 12_000 }])
  })
})

it('nothing hangs on a storage that has become slower for good', () => {
  const detector = new PauseDetector(0, 100)
  let succeeded = 0
  for (let ms = 100; ms <= 60_000; ms += 100) {
    succeeded += ms <= 5000 ? 20 : 1
    const oldestAt = ms <= 5000 ? ms - 99 : Math.max(5000, ms - 2000)
    detector.read(ms, [{ op: 'get', succeeded, failed: 0, bytes: 0, waiting: 20, oldestAt }])
  }
  expect(detector.outages([], () => 0)).toEqual([])
})

describe('there is no outage', () => {
  const cases: Record<string, Fails> = {
    'after one error': (_, ms) => ms === 5000,
    'if 1 % of the operations fail at random': (_, __, random) => random.fraction() < 0.01,
    'if 5 % fail at random': (_, __, random) => random.fraction() < 0.05,
    'if all objects fail, because that is a pause': (_, ms) => isDown(ms),
  }
  it.each(Object.entries(cases))('%s', (_, fails) => {
    for (const objects of [1, 20, 1000, 1e9]) {
      expect(SEEDS.flatMap((seed) => outagesOf(objects, seed, fails))).toEqual([])
    }
  })
})

it('keeps its memory bounded, however many objects fail', () => {
  const list = { keys: new Int32Array(1024), count: new Int32Array(1) }
  const tracker = new OutageTracker(() => 0)
  tracker.shareList(list)
  for (let object = 0; object < 100_000; object++) tracker.failed('get', keyOf(0, object), object, object)
  expect(list.count[0]).toBe(1024)
  expect(tracker.finish(100_000)).toMatchObject([{ fromMs: 0, ms: 99_999, isOpen: true }])
})

describe('an operation that hangs from second 2', () => {
  function hangs(untilMs: number, { othersWork = true, largest = 4096, sleeps = false } = {}): Outage[] {
    const detector = new PauseDetector(0, 100)
    let succeeded = 0
    for (let ms = 100; ms <= 10_000; ms += 100) {
      const isHanging = ms > 2000 && ms <= untilMs
      if (sleeps && ms > 2100 && ms < untilMs) continue
      if (othersWork || !isHanging) succeeded += 100
      const oldestAt = isHanging ? 2000 : ms - 1
      detector.read(ms, [{ op: 'get', succeeded, failed: 0, bytes: 4096 * succeeded, waiting: 4, oldestAt }])
    }
    return detector.outages([], () => largest)
  }

  it('is an outage while others work, and open if it never ends', () => {
    expect(hangs(8000)).toEqual([{ op: 'get', fromMs: 2000, ms: 6100, hasHung: true }])
    expect(hangs(10_000)).toEqual([{ op: 'get', fromMs: 2000, ms: 8000, hasHung: true, isOpen: true }])
  })

  it.each([{ othersWork: false }, { largest: 2 ** 30 }, { sleeps: true }])('is none with %j', (how) => {
    expect(hangs(8000, how)).toEqual([])
  })
})

it.each([2, 4])('%i timeouts of one object in a row are one outage, although each of them is a pause', (timeouts) => {
  const sums = { succeeded: 0, failed: 0 }
  const tracker = new OutageTracker(() => sums.succeeded)
  const detector = new PauseDetector(0, 100)
  const backMs = 3000 + 3000 * timeouts
  for (let ms = 100; ms <= END_MS; ms += 100) {
    const hangs = ms > 3000 && ms <= backMs
    // After each timeout, a few other objects work before all lanes hang again.
    if (!hangs || ms % 3000 === 0) sums.succeeded += 20
    if (hangs && ms % 3000 === 0) {
      sums.failed++
      tracker.failed('put', keyOf(0, 1), ms - 3000, ms)
    }
    if (!hangs) tracker.succeeded(keyOf(0, 1), ms)
    const oldestAt = hangs ? ms - (ms % 3000) : ms
    detector.read(ms, [{ op: 'put', ...sums, bytes: 0, waiting: 1, oldestAt }])
  }
  expect(detector.pauses()).toHaveLength(timeouts)
  expect(detector.outages(tracker.finish(END_MS), () => 0)).toEqual([{ op: 'put', fromMs: 3000, ms: backMs - 3000 }])
})
