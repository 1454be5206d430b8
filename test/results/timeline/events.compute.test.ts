/** Calibrates events and trends on made-up histories, whose truth is known. */

import { describe, expect, test } from 'vitest'
import type { RunEvent } from '../../../src/criteria/mod.ts'
import { readSummary } from '../../../src/results/mod.ts'
import { EventFinder } from '../../../src/results/timeline/events/finder.ts'
import { hashText } from '../../../src/work/random.ts'
import { EMPTY_SAMPLE } from '../../../src/work/results/rows.ts'
import { Dice, type Load, type Noise, resultsOf } from '../figures/generated-loads.ts'
import { History, type HistorySketch, type Plant } from '../histories.ts'
import { planOf, summaryOf } from '../runs.ts'
import { statsOf } from '../samples.ts'
import { expectPlanted, folderOfHistory, summaryOfHistory, trendsOf } from './planted.ts'

const HOUR = 3600
const DAY = 24 * HOUR
const WEEK = 7 * DAY
const MINUTES = 10 * 60_000

/** Two stalls, a burst of errors and two dips, at random times that are far apart. `rowSeconds`: a dip lasts three such rows. */
function plantsIn({ seed, seconds, agents, shape }: HistorySketch, rowSeconds: number, dips = 2): Plant[] {
  const dice = new Dice(seed)
  const timeIn = (part: number, length: number) => {
    const from = Math.round(10 * seconds * (0.2 + 0.15 * part + dice.between(0, 0.02))) / 10
    return { from, until: from + length }
  }
  // Bursts lower the rate to 40 % all the time.
  const share = () => (shape === 'bursty' ? dice.between(0.02, 0.05) : dice.between(0.1, 0.5))
  return [
    { kind: 'stall', ...timeIn(0, 3 + dice.below(20)) },
    { kind: 'errors', ...timeIn(1, 4 + dice.below(20)), share: 0.2 },
    { kind: 'stall', ...timeIn(2, 4), ...(agents > 1 && { agents: [agents - 1] }) },
    ...[3, 4].slice(0, dips).map((part): Plant => ({ kind: 'dip', ...timeIn(part, 3 * rowSeconds), share: share() })),
  ]
}

describe('each planted fault is one event', () => {
  const hour = { seconds: HOUR, intervalSeconds: 1 }
  test.each<HistorySketch>([
    { seed: 1, agents: 1, ...hour, opsPerSecond: 300 },
    { seed: 2, agents: 3, ...hour, shape: 'bursty' },
    { seed: 3, agents: 20, ...hour, warmupSeconds: 60 },
    { seed: 4, agents: 3, seconds: DAY, intervalSeconds: 10 },
    { seed: 5, agents: 1000, seconds: HOUR, intervalSeconds: 30 },
    { seed: 6, agents: 1, seconds: WEEK, intervalSeconds: 1, opsPerSecond: 300 },
  ])('in the finest rows of $agents agents in $seconds s', { timeout: MINUTES }, async (calm) => {
    const rowSeconds = calm.intervalSeconds ?? 1
    const sketch = { ...calm, plants: plantsIn(calm, rowSeconds) }
    const summary = await readSummary(await folderOfHistory(sketch))

    expectPlanted(summary.events, sketch, rowSeconds)
    expect(trendsOf(summary)).toEqual([])
  })

  test.each<HistorySketch>([
    { seed: 7, agents: 1, seconds: DAY },
    { seed: 8, agents: 3, seconds: WEEK },
    { seed: 9, agents: 100, seconds: DAY },
    { seed: 10, agents: 1000, seconds: WEEK },
  ])('in the joined rows of $agents agents in $seconds s', { timeout: MINUTES }, async (calm) => {
    const [first] = new History(calm).resultOf(0).perf ?? []
    const rowSeconds = first?.second ?? 0
    // With few rows, two dips would be neighbours.
    const sketch = { ...calm, plants: plantsIn(calm, rowSeconds, calm.agents < 1000 ? 2 : 1) }

    expectPlanted((await summaryOfHistory(sketch)).events, sketch, rowSeconds)
  })
})

describe('a latency that doubles gets its sentence', () => {
  test.each<HistorySketch>([
    { seed: 11, agents: 1, seconds: HOUR },
    { seed: 12, agents: 3, seconds: HOUR, shape: 'bursty' },
    { seed: 13, agents: 3, seconds: WEEK, shape: 'bursty' },
    { seed: 14, agents: 1, seconds: HOUR, opsPerSecond: 0.5 },
    { seed: 15, agents: 1000, seconds: DAY },
  ])('with $agents agents in $seconds s, beside other faults', { timeout: MINUTES }, async (calm) => {
    const { seconds } = calm
    const plants: Plant[] = [
      ...plantsIn(calm, 1),
      { kind: 'latency', from: 0.2 * seconds, until: 0.25 * seconds, factor: calm.agents < 1000 ? 5 : 1 },
      { kind: 'latency', from: 0.6 * seconds, until: seconds, factor: 2 },
    ]
    const causes = (await summaryOfHistory({ ...calm, plants })).stages[0]?.causes ?? []
    const [trend, ...others] = causes.filter(({ code }) => code.endsWith('_CHANGED'))
    const { percent, beforeUs, afterUs, from, until } = trend?.values ?? {}

    expect([percent, others]).toEqual([50, []])
    expect(Math.abs(Number(afterUs) / Number(beforeUs) - 2)).toBeLessThan(0.25)
    for (const second of [from, until]) expect(Math.abs(Number(second) / seconds - 0.6)).toBeLessThan(0.07)
  })
})

describe('at most 2 of 100 steady histories get a dip or a trend', () => {
  test.each(['steady', 'bursty'] as const)('%s, from an hour to a week', { timeout: MINUTES }, async (shape) => {
    const dice = new Dice(hashText(shape))
    const alarms: unknown[] = []
    for (let seed = 0; seed < 100; seed++) {
      const seconds = Math.round(dice.spread(HOUR, WEEK))
      const sketch = {
        ...{ seed, shape, seconds, agents: dice.oneOf([1, 1, 2, 3]) },
        intervalSeconds: Math.ceil(seconds / dice.spread(200, 2000)),
        opsPerSecond: dice.spread(0.05, 5000),
        bytesOfOp: dice.oneOf([4096, 2 ** 26]),
        warmupSeconds: dice.oneOf([0, 60]),
      }
      const summary = await summaryOfHistory(sketch)
      const found = [...(summary.events ?? []), ...trendsOf(summary)]
      if (found.length > 0) alarms.push([sketch, found])
    }

    expect(alarms.slice(2), JSON.stringify(alarms)).toEqual([])
  })

  const NOISES: [Noise, ...Noise[]] = ['even', 'poisson', 'bursts', 'correlated', 'wandering']
  const FAMILIES: Record<string, (dice: Dice) => Partial<Load>> = {
    'few operations in a row': (dice) => ({ rate: dice.spread(0.2, 10), lanes: dice.oneOf([1, 4]) }),
    'short stages': (dice) => ({ seconds: 8 + dice.below(40) }),
    'short lows that come all the time': () => ({ noise: 'dips', seconds: 600 }),
    'objects that take longer than a row': (dice) => {
      const lanes = dice.oneOf([1, 4, 16, 64])
      return { lanes, rate: lanes / dice.spread(0.9, 20), size: 2 ** 30, noise: dice.oneOf(['even', 'poisson']) }
    },
    'periodic loads': (dice) => {
      const [period, lowShare, low] = [dice.spread(4, 100), dice.between(0.1, 0.9), dice.between(0, 0.6)]
      return { seconds: 1000, speed: (second) => (second % period < lowShare * period ? low : 1) }
    },
    ramps: (dice) => {
      const seconds = dice.spread(5, 200)
      return { speed: (second) => Math.min(1, 0.05 + second / seconds) }
    },
    'a warm-up at another rate': (dice) => ({ warmupSeconds: 1 + dice.below(60) }),
    'the end of a counted stage': (dice) => ({ drainShare: dice.between(0.05, 0.7) }),
    'a late start': (dice) => ({ agents: 2, seconds: 60, lateSeconds: 1 + dice.below(50) }),
  }

  test.each(Object.entries(FAMILIES))('no dips in %s', { timeout: MINUTES }, (name, vary) => {
    const dice = new Dice(hashText(name))
    const alarms = Array.from({ length: 200 }, () => {
      const usual = {
        seconds: Math.round(dice.spread(20, 600)),
        rate: dice.spread(2, 200_000),
        noise: dice.oneOf(NOISES),
      }
      const load: Load = { ...usual, ...vary(dice) }
      const events = eventsOfLoad(load, dice)
      return events.length === 0 ? [] : [JSON.stringify([load, events.map(({ fromMs, ms }) => [fromMs, ms])])]
    }).flat()

    expect(alarms.length, alarms.join('\n')).toBeLessThanOrEqual(4)
  })

  test('no dips in the 600,000 rows of a week', { timeout: MINUTES }, () => {
    const dice = new Dice(600_000)
    const kinds = Object.entries(WEEKS)
    const alarms = Array.from({ length: 50 }, (_, at) => {
      const [name, noiseOf] = kinds[at % kinds.length] as (typeof kinds)[number]
      const [rate, factorAt] = [dice.spread(0.5, 50_000), noiseOf(dice)]
      const finder = new EventFinder({
        sequence: 1,
        startAt: 0,
        known: [],
        evenTimes: [{ from: 0, until: WEEK, inFlight: 4 }],
      })
      for (let from = 0; from < WEEK; from++) {
        finder.add({
          ...EMPTY_SAMPLE,
          from,
          second: from + 1,
          ops: dice.poisson(rate * factorAt(from)),
          bytes: 0,
          errors: 0,
        })
      }
      const { events } = finder.finish()
      return events.length === 0 ? [] : `${name} at ${rate} ops/s: ${events.length}, ${JSON.stringify(events[0])}`
    }).flat()

    expect(alarms.length, alarms.join('\n')).toBeLessThanOrEqual(1)
  })
})

/** Each gives the factor on the storage's speed in a second. */
const WEEKS: Record<string, (dice: Dice) => (second: number) => number> = {
  'random arrivals': () => () => 1,
  'independent noise': (dice) => {
    const deviation = dice.between(0.05, 0.4)
    return () => Math.exp(deviation * dice.normal())
  },
  'correlated noise': (dice) => {
    const [correlation, deviation] = [1 - dice.spread(0.001, 0.5), dice.between(0.03, 0.2)]
    let state = 0
    return () => {
      state = correlation * state + Math.sqrt(1 - correlation ** 2) * dice.normal()
      return Math.exp(deviation * state)
    }
  },
  'slow seconds': (dice) => {
    const [chance, low] = [dice.between(0.02, 0.3), dice.between(0.1, 0.6)]
    return () => (dice.fraction() < chance ? low : 1)
  },
  'a flush at regular times': (dice) => {
    const [period, low] = [dice.spread(10, 120), dice.between(0, 0.6)]
    return (second) => (second % period < 5 ? low : 1)
  },
}

/** Sends the reports of a load through their encoding and the summary. */
function eventsOfLoad(load: Load, dice: Dice): readonly RunEvent[] {
  const { seconds, warmupSeconds = 0, lanes = 8 } = load
  const stats = [{ ...statsOf('get', [1]), totalNs: 1e9 * lanes * seconds }]
  const works = resultsOf(load, dice).map((result) => ({
    seconds: warmupSeconds + seconds,
    result: { ...result, stats, pauses: [] },
  }))
  const yaml = planOf(`name: get, type: execute, duration: ${warmupSeconds + seconds}s`)
  return summaryOf(yaml, [works], { agents: ['a', 'b'].slice(0, works.length) }).events ?? []
}
