/** Calibrates the note about a rate that doesn't hold, on generated loads whose truth is known. */

import { describe, expect, test } from 'vitest'
import type { Cause, IterationOutline } from '../../../../src/criteria/mod.ts'
import { trendsIn } from '../../../../src/results/figures/rates/rate-note.ts'
import type { AgentStage, StageRecord } from '../../../../src/results/reports/plan-record.ts'
import { sum } from '../../../../src/shared/numbers.ts'
import { hashText } from '../../../../src/work/random.ts'
import { plainResult } from '../../../../src/work/results/result.ts'
import { STARTED_AT, statsOf } from '../../samples.ts'
import { Dice, type Load, type Noise, resultsOf } from '../generated-loads.ts'

const HOUR = 3600
const NOISES: [Noise, ...Noise[]] = ['even', 'poisson', 'bursts', 'correlated', 'wandering', 'dips']
const ONE_GET = statsOf('get', [1])

/** It skips the encoding of reports, which would take a hundred times as long. rate-note.test.ts goes the whole way. */
function noteOf(load: Load, dice: Dice): Cause['values'] | undefined {
  const { seconds, warmupSeconds = 0, lanes = 8, size = 4096, drainShare } = load
  const reports = resultsOf(load, dice).map((own, at) => {
    const startedAt = STARTED_AT + dice.between(0, 30)
    const plain = plainResult({ startedAt, endedAt: startedAt + 1000 * (warmupSeconds + seconds) })
    const stats = [{ ...ONE_GET, totalNs: 1e9 * lanes * seconds }]
    const result = { ...plain, ...own, stats, measuring: { ...plain.measuring, lanes } }
    return { process: `${at}`, delivered: true, offsetMs: 0, result } as Partial<AgentStage>
  })

  const stage = { reports, decision: null } as StageRecord
  const planned = { role: 'answer', expectedSeconds: drainShare ? null : warmupSeconds + seconds } as IterationOutline
  const count = sum(reports, ({ result }) => sum(result?.perf ?? [], ({ ops }) => ops))
  const ops = [{ op: 'get', count, bytes: count * size }] as never
  return trendsIn(stage, { ops }, 'execute', planned)[0]?.values
}

function anyLoad(dice: Dice): Load {
  return {
    seconds: Math.round(dice.spread(5, 300)),
    rate: dice.spread(2, 200_000),
    noise: dice.oneOf(NOISES),
    lanes: dice.oneOf([1, 8, 64]),
  }
}

/** Each changes a random load in one way. */
const STEADY: Record<string, (dice: Dice) => Partial<Load>> = {
  'low rates': (dice) => ({ rate: dice.spread(0.2, 10), lanes: dice.oneOf([1, 4]) }),
  'high rates': (dice) => ({ rate: dice.spread(10_000, 2e6) }),
  'short stages': (dice) => ({ seconds: 5 + dice.below(26) }),
  'stages of hours': (dice) => ({ seconds: Math.round(dice.spread(HOUR / 2, 3 * HOUR)) }),
  'even gaps': () => ({ noise: 'even' }),
  'Poisson counts': () => ({ noise: 'poisson' }),
  bursts: () => ({ noise: 'bursts' }),
  'short dips': () => ({ noise: 'dips' }),
  'correlated noise': () => ({ noise: 'correlated' }),
  'noise as slow as a tenth of the stage': () => ({ noise: 'wandering' }),
  'several agents': (dice) => ({ agents: 2 + dice.below(7) }),
  'a late start': (dice) => ({ agents: 2, seconds: 40, lateSeconds: 1 + dice.below(30) }),
  'objects that take longer than a sample': (dice) => {
    const lanes = dice.oneOf([1, 4, 16, 64])
    return { lanes, rate: lanes / dice.spread(0.9, 20), size: 2 ** 30, noise: dice.oneOf(['even', 'even', 'poisson']) }
  },
  'a last partial sample': (dice) => ({ seconds: dice.spread(8, 60) }),
  'lanes that end one after another': (dice) => ({ drainShare: dice.between(0.05, 0.7) }),
  'a warm-up at another rate': (dice) => ({ warmupSeconds: 1 + dice.below(20) }),
}

describe('steady loads get a note in at most 1 % of their rows', () => {
  test.each(Object.entries(STEADY))('%s', (name, vary) => {
    const dice = new Dice(hashText(name))
    const rows = name === 'stages of hours' ? 200 : 1500
    const noted = Array.from({ length: rows }, () => noteOf({ ...anyLoad(dice), ...vary(dice) }, dice)).filter(Boolean)

    expect(noted.length / rows).toBeLessThanOrEqual(0.01)
  })
})

interface Changing extends Partial<Load> {
  readonly seconds: number
  readonly speed: (second: number) => number
  /** When a sudden change comes. */
  readonly at?: number
}

function sudden(seconds: number, at: number, factor: number): Changing {
  return { seconds, at, speed: (second) => (second < at ? 1 : factor) }
}

function gradual(seconds: number, factor: number): Changing {
  return { seconds, speed: (second) => 1 - ((1 - factor) * second) / seconds }
}

const CHANGING: Record<string, (dice: Dice) => Changing> = {
  'a cache is full in a short stage': (dice) => sudden(20, 3 + dice.below(13), dice.between(0.05, 0.3)),
  'a cache is full after one or two seconds': (dice) => sudden(30, 1 + dice.below(2), dice.between(0.05, 0.15)),
  'a cache is full after the first minute of 4 hours': (dice) => sudden(4 * HOUR, 60, dice.between(0.1, 0.4)),
  'burst credits end': (dice) => sudden(HOUR, dice.between(600, 3400), dice.between(0.03, 0.65)),
  'the rate halves': (dice) => sudden(60, 10 + dice.below(40), 0.5),
  'two caches are full, one after the other': () => ({
    seconds: 120,
    speed: (second) => (second < 20 ? 1 : second < 70 ? 0.4 : 0.1),
  }),
  'the rate declines for a minute': (dice) => gradual(60, dice.between(0.2, 0.45)),
  'the rate declines for hours': (dice) => gradual(3 * HOUR, dice.between(0.2, 0.65)),
  'the rate settles at a quarter': () => ({ seconds: 60, speed: (second) => 0.25 + 0.75 * Math.exp(-second / 10) }),
  'the rate rises a lot': (dice) => sudden(60, 10 + dice.below(40), dice.between(2.5, 10)),
  'objects of several seconds get slow': () => ({ ...sudden(600, 200, 0.25), rate: 4, size: 2 ** 30, noise: 'even' }),
  'a cache is full in a load with a count': () => ({ ...sudden(60, 15, 0.2), drainShare: 0.3 }),
  'a cache is full after a late start': () => ({ ...sudden(60, 30, 0.2), agents: 3, lateSeconds: 5 }),
  'a cache is full after the warm-up': () => ({ ...sudden(30, 20, 0.2), warmupSeconds: 10 }),
}

describe('the note is there in at least 95 % of the rows, and its figures are right', () => {
  test.each(Object.entries(CHANGING))('%s', (name, make) => {
    const dice = new Dice(hashText(name))
    const rows = name.includes('hours') ? 40 : 200
    const right = Array.from({ length: rows }).filter(() => {
      const usual = { rate: dice.spread(200, 200_000), noise: dice.oneOf<Noise>(['even', 'poisson']) }
      const load = { ...usual, agents: dice.oneOf([1, 1, 3]), ...make(dice) }
      const note = noteOf(load, dice)
      return note !== undefined && isRight(note, load)
    })

    expect(right.length / rows).toBeGreaterThanOrEqual(0.95)
  })

  test.each<Noise>(['bursts', 'correlated', 'wandering', 'dips'])('a fall to a fifth among %s', (noise) => {
    const dice = new Dice(hashText(noise))
    const notes = Array.from({ length: 200 }, () =>
      noteOf({ rate: dice.spread(200, 200_000), noise, ...sudden(300, 60 + dice.below(180), 0.2) }, dice),
    )

    expect(notes.filter((note) => Number(note?.after) < Number(note?.before) / 2).length).toBeGreaterThanOrEqual(190)
  })
})

/** Both rates within 25 % of those at the start and at the end, and the time of a sudden change within 2 s or 5 %. */
function isRight({ before, after, from, until }: Cause['values'], load: Load & Changing): boolean {
  const { rate, agents = 1, size = 4096, speed, seconds, warmupSeconds = 0, at } = load
  const full = agents * rate * (size > 4096 ? size / 2 ** 20 : 1)
  const isNear = (told: unknown, truth: number): boolean => Math.abs(Number(told) / (full * truth) - 1) <= 0.25
  const isInTime = (told: unknown): boolean =>
    at === undefined || Math.abs(Number(told) - at) <= Math.max(2, 0.05 * at, seconds / 1500)

  return (
    isNear(before, speed(warmupSeconds)) &&
    isNear(after, speed(warmupSeconds + seconds)) &&
    [from, until].every(isInTime)
  )
}
