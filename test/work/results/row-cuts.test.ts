/** One row for all agents, from their own samples. */

import { describe, expect, it } from 'vitest'
import { sum } from '../../../src/shared/numbers.ts'
import { joinSamplePairs } from '../../../src/work/results/measuring.ts'
import { rowsBetween, type Track, totalRows } from '../../../src/work/results/row-cuts.ts'
import type { PerfSample, Row } from '../../../src/work/results/rows.ts'
import { type Operation, sampleOf, samplesOf } from '../../results/operations.ts'
import { Prng } from '../../sim/prng.ts'

const totalOf = (...tracks: Track[]): Row[] => [...totalRows(tracks)]
const rateOf = ({ from, second, ops }: Row): number => ops / (second - from)

/** Samples that end at these seconds, of an agent with an even rate. */
function even(ends: readonly number[], perSecond: number, ns = 1e6): PerfSample[] {
  return ends.map((second, at) => {
    const ops = Math.round(perSecond * second) - Math.round(perSecond * (ends[at - 1] ?? 0))
    return sampleOf(second, new Array(ops).fill(ns))
  })
}

it('adds up rates, weighs means, and takes the worst percentile and the mean use of CPUs', () => {
  const busy = (user: number) => (sample: PerfSample) => ({ ...sample, cpu: { user, system: 0, iowait: 0 } })
  const rows = totalOf(
    { start: 0, samples: even([1, 2.001], 100, 1000).map(busy(0.1)) },
    { start: 0, samples: even([1.001, 2], 300, 2000).map(busy(0.5)) },
  )
  expect(rows.map((sample) => [sample.second, sample.ops])).toEqual([
    [1.001, 400],
    [2.001, 400],
  ])
  expect(rows[0]).toMatchObject({ get: { meanNs: 1750, p50Ns: 2007 }, maxNs: 2007, cpu: { user: 0.3 } })
})

it('keeps a single agent as it is', () => {
  const samples = even([0.3, 1.3, 2.304, 9, 10, 11.6], 50).map((one, at) => ({ ...one, warm: at === 0 }))
  expect(totalOf({ start: 0, samples })).toMatchObject(samples)
  expect(totalOf()).toEqual([])
})

it('counts the work of an agent that stood still for the row in which it went on', () => {
  const seconds = Array.from({ length: 12 }, (_, at) => at + 1)
  const frozen = [
    ...even([1, 2], 10),
    sampleOf(10, new Array(80).fill(7.9e9)),
    sampleOf(11, [1e6]),
    sampleOf(12, [1e6]),
  ]
  const rows = totalOf(...[even(seconds, 10), even(seconds, 10), frozen].map((samples) => ({ start: 0, samples })))

  expect(rows.filter((sample) => (sample.maxNs ?? 0) > 1e9).map((sample) => sample.second)).toEqual([10])
  expect(rows.map((sample) => sample.ops)).toEqual([30, 30, 20, 20, 20, 20, 20, 20, 20, 100, 21, 21])
})

it('has empty rows while all agents stood still, and also knows a stall in the first row', () => {
  const frozen = [...even([1, 2], 10), sampleOf(7, new Array(50).fill(4.9e9)), sampleOf(8, [1e6])]
  expect(totalOf({ start: 0, samples: frozen }).map(({ ops }) => ops)).toEqual([10, 10, 0, 0, 0, 0, 50, 1])

  const early = { start: 0, samples: [sampleOf(4, new Array(40).fill(3.5e9))] }
  const usual = { start: 0, samples: even([1, 2, 3, 4], 10) }
  expect(totalOf(usual, early).map(({ ops }) => ops)).toEqual([10, 10, 10, 50])
})

it('cuts rows at any seconds, and leaves out the work before and after them', () => {
  const rows = rowsBetween([1.5, 2, 4, 9], [{ start: 1, samples: even([1, 2, 3, 4], 100) }])
  expect(rows.map(({ from, second, ops }) => [from, second, ops])).toEqual([
    [1.5, 2, 50],
    [2, 4, 200],
    [4, 9, 100],
  ])
})

it('keeps short rows on their side of the edges of long intervals', () => {
  const tenths = Array.from({ length: 400 }, (_, at) => (at + 1) / 10)
  const rows = rowsBetween([0, 20, 40], [{ start: 0, samples: even(tenths, 10) }])
  expect(rows.map(({ ops }) => ops)).toEqual([200, 200])
})

it('begins the first measured row where the warm-up ends, although agents end that a moment apart', () => {
  const samples = even([1, 2, 3], 100).map((one, at) => ({ ...one, warm: at === 0 }))
  const rows = totalOf({ start: 0, samples }, { start: 0.015, samples })
  expect(rows.map(({ from }) => from)).toEqual([0, ...rows.slice(0, -1).map(({ second }) => second)])
})

it('has no spike if agents end a moment apart', () => {
  const rows = totalOf(...[3.06, 3.12, 3.18].map((end) => ({ start: 0, samples: even([1, 2, end], 6) })))
  expect(rows.map((sample) => sample.second)).toEqual([1, 2, 3.18])
  for (const row of rows) expect(rateOf(row)).toBeLessThan(19)
})

it('counts the work of a late agent for the time in which it was done', () => {
  const rows = totalOf({ start: 0, samples: even([1, 2, 3, 4], 100) }, { start: 2, samples: even([1, 2, 3, 4], 100) })
  expect(rows.map(rateOf)).toEqual([100, 100, 200, 200, 100, 100])
})

it('spreads the few operations of many agents with joined samples over their time', () => {
  const fine = new Array<Track>(600).fill({ start: 0, samples: even([1, 2, 3, 4, 5, 6, 7, 8], 0) })
  const wide = new Array<Track>(400).fill({ start: 0, samples: [sampleOf(8, [1e6])] })
  for (const row of totalOf(...fine, ...wide)) expect(Math.abs(rateOf(row) - 50)).toBeLessThan(5)
})

describe('in generated runs', () => {
  interface Agent extends Track {
    readonly samples: readonly PerfSample[]
    readonly log: readonly Operation[]
  }

  /** It may start late, end early, stall, have timers that fire late, and have joined its samples. */
  function agentOf(prng: Prng, warmupSeconds: number, seconds: number): Agent {
    const share = (): number => prng.int(0, 1000) / 1000
    const start = [0, share() / 100, share() / 10, 3 * share()][prng.int(0, 3)] ?? 0
    const end = prng.int(0, 5) === 0 ? warmupSeconds + 1 + share() * (seconds - warmupSeconds) : seconds + share() / 5
    const meanSeconds = [0.002, 0.02, 0.3][prng.int(0, 2)] ?? 0

    const log: Operation[] = []
    for (let second = 0; ;) {
      const took = prng.int(0, 500) === 0 ? 0.5 + share() : meanSeconds * (0.5 + share())
      second += took
      if (second > end) break
      log.push({ second, ns: took * 1e9 })
    }
    const ticks = Array.from({ length: Math.ceil(end - 0.9) - 1 }, (_, at) => at + 1 + share() ** 8 / 12)
    const warmEnd = ticks[warmupSeconds - 1] ?? 0
    const samples = samplesOf(log, [...ticks, end]).map((one) => ({ ...one, warm: one.second <= warmEnd }))
    return { start, log, samples: prng.int(0, 7) === 0 ? joinSamplePairs(samples) : samples }
  }

  const runs = Array.from({ length: 60 }, (_, seed) => {
    const prng = new Prng(seed + 1)
    const [warmupSeconds, seconds] = [prng.int(0, 2), prng.int(5, 12)]
    const agents = Array.from({ length: prng.int(1, 7) }, () => agentOf(prng, warmupSeconds, seconds))
    return { seed, agents, rows: totalOf(...agents) }
  })

  it('the rows add up to the counts of the warm-up and of the measured time, and keep every latency', () => {
    const countsOf = (samples: readonly PerfSample[]) =>
      [true, false].map((warm) => {
        const own = samples.filter((one) => one.warm === warm)
        const latencies = sum(own, ({ histogram }) => sum(histogram?.counts ?? []))
        const highest = Math.max(...own.map(({ maxNs = 0 }) => maxNs))
        return [sum(own, ({ ops }) => ops), sum(own, ({ get }) => get.bytes), latencies, highest]
      })
    for (const { seed, agents, rows } of runs) {
      const expected = countsOf(agents.flatMap(({ samples }) => samples))
      expect(countsOf(rows), `seed ${seed}`).toEqual(expected)
    }
  })

  it('no row has a higher rate than the log has around that time', () => {
    for (const { seed, agents, rows } of runs) {
      for (const row of rows) {
        // The fastest sample of each agent that touches the row, and one operation for rounding.
        const fastest = agents.map(({ start, log, samples }) => {
          const rates = samples.map(({ second }, at) => {
            const from = samples[at - 1]?.second ?? 0
            if (start + second < row.from || start + from > row.second) return 0
            return log.filter((one) => one.second > from && one.second <= second).length / (second - from)
          })
          return Math.max(...rates)
        })
        const rounding = agents.length / (row.second - row.from)
        expect(row.second - row.from, `seed ${seed}`).toBeGreaterThan(0.4)
        expect(rateOf(row), `seed ${seed}, at ${row.from} s`).toBeLessThanOrEqual(1.05 * sum(fastest) + rounding)
      }
    }
  })
})

it('follows the rows of an agent that were joined once more, so that its slow operations stay in their time', () => {
  const rowsOf = (length: number, latenciesIn: (second: number) => number[]): PerfSample[] =>
    Array.from({ length: 8 / length }, (_, at) => sampleOf((at + 1) * length, latenciesIn((at + 1) * length)))
  const usual = { start: 0, samples: rowsOf(1, () => [1e6]) }
  const joined = { start: 0.001, samples: rowsOf(2, (second) => new Array(3).fill(second === 4 ? 5e8 : 1e6)) }

  const rows = [...totalRows([usual, usual, joined])].map((sample) => [
    Math.round(sample.second),
    sample.ops,
    sample.p99Ns > 1e8,
  ])
  expect(rows).toEqual([
    [2, 7, false],
    [4, 7, true],
    [6, 7, false],
    [8, 7, false],
  ])
})
