/** Seeded loads in which chance can shorten an outage. */

import { describe, expect, it } from 'vitest'
import { Random } from '../../../src/work/random.ts'
import { keyOf, OutageTracker } from '../../../src/work/results/outages.ts'
import { PauseDetector } from '../../../src/work/results/pauses.ts'

const SEEDS = Array.from({ length: 100 }, (_, seed) => seed + 1)

type Fails = (object: number, second: number, random: Random) => boolean

/** Gets of random objects. `failingMs`: from the first failure to the last. `atMostMs`: what a limit must be above. */
function play(rate: number, objects: number, seed: number, fails: Fails, endMs = 30_000) {
  const random = new Random(seed)
  const failedAt: number[] = []
  let successes = 0
  const tracker = new OutageTracker(() => successes)
  for (let ms = 1000 / rate; ms <= endMs; ms += 1000 / rate) {
    const object = random.below(objects)
    if (fails(object, ms / 1000, random)) {
      failedAt.push(ms)
      tracker.failed('get', keyOf(0, object), ms - 1, ms)
    } else {
      successes++
      tracker.succeeded(keyOf(0, object), ms)
    }
  }

  const detector = new PauseDetector(0, 100)
  const outages = detector.outages(tracker.finish(endMs), () => 0)
  const unsure = detector.unsureOutages(tracker.streaks(endMs), outages)
  const outageMs = Math.max(0, ...outages.map(({ ms }) => ms))
  const failingMs = (failedAt.at(-1) ?? 0) - (failedAt[0] ?? 0)
  return { failingMs, outageMs, unsure, atMostMs: Math.max(outageMs, ...unsure.map(({ ms }) => ms)) }
}

const isIn = (second: number, from: number, until: number): boolean => second >= from && second < until
const shard: Fails = (object, second) => object % 5 === 0 && isIn(second, 5, 15)
const allThenShard: Fails = (...all) => isIn(all[1], 5, 8) || shard(...all)

describe.each([20, 300, 1e9])('among %d objects', (objects) => {
  it.each<[string, Fails]>([
    ['a shard is away', shard],
    ['a shard stays away after a pause', allThenShard],
  ])('if %s at 6 gets a second, no limit of 2 s less is met', (_, fails) => {
    const loads = SEEDS.map((seed) => play(6, objects, seed, fails))

    expect(loads.some(({ outageMs, failingMs }) => outageMs < failingMs - 2000)).toBe(true)
    expect(loads.filter(({ atMostMs, failingMs }) => atMostMs < failingMs - 2000)).toEqual([])
  })

  // The longest fault takes 4 s. The smaller its share, the less exact are its edges.
  it.each<[string, number, number, Fails]>([
    ['two pauses', 6, 4200, (_, second) => isIn(second, 5, 9) || isIn(second, 13, 15)],
    [
      'two faults of half the objects',
      50,
      4500,
      (object, at) => object % 2 === 0 && (isIn(at, 5, 9) || isIn(at, 13, 17)),
    ],
    ['a pause, and later a shard', 50, 5000, (object, at) => isIn(at, 5, 8) || (object % 5 === 0 && isIn(at, 12, 16))],
    ['one random error in 100', 200, 4200, (_, __, random) => random.fraction() < 0.01],
  ])('%s at %d gets a second leave no doubt beyond %d ms', (_, rate, mostMs, fails) => {
    const doubts = SEEDS.flatMap((seed) => play(rate, objects, seed, fails).unsure)

    expect(doubts.filter(({ ms }) => ms > mostMs)).toEqual([])
  })
})

it('the objects that come back after a pause do not end the outage of a shard', () => {
  const loads = SEEDS.map((seed) => play(20, 300, seed, allThenShard))

  // Chance still splits a few.
  expect(loads.filter(({ outageMs, failingMs }) => outageMs < failingMs - 2000).length).toBeLessThan(10)
})

it.each([
  { seconds: 10, objects: 1e9, seeds: 100 },
  { seconds: 20, objects: 1e9, seeds: 100 },
  { seconds: 20, objects: 2000, seeds: 50 },
  { seconds: 300, objects: 1e9, seeds: 10 },
])(
  'one server of 20 is away for $seconds s, among $objects objects at 100 gets a second',
  ({ seconds, objects, seeds }) => {
    const server: Fails = (object, second) => object % 20 === 0 && isIn(second, 5, 5 + seconds)
    const found = SEEDS.slice(0, seeds).map((seed) => play(100, objects, seed, server, 1000 * (seconds + 15)).atMostMs)

    expect(Math.min(...found)).toBeGreaterThan(800 * seconds)
    expect(Math.max(...found)).toBeLessThan(1000 * (seconds + 3))
  },
)

it('each end grows by the successes of three gaps, but not beyond the load', () => {
  const everyTwentieth =
    (from: number, until: number): Fails =>
    (_, second) =>
      Math.round(100 * second) % 20 === 0 && isIn(second, from, until)

  expect(play(100, 1e9, 1, everyTwentieth(5, 15.1)).unsure).toEqual([
    { op: 'get', fromMs: 4999 - 570, ms: 10_001 + 2 * 570 },
  ])
  expect(play(100, 1e9, 1, everyTwentieth(0, 31)).unsure).toEqual([{ op: 'get', fromMs: 0, ms: 30_000 }])
})
