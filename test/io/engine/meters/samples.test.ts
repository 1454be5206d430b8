import { describe, expect, it } from 'vitest'
import { collectStats } from '../../../../src/io/engine/meters/gauge.ts'
import { PerfLog } from '../../../../src/io/engine/meters/samples.ts'
import { newBoard, newCounts, openBoard } from '../../../../src/io/lanes/counters/board.ts'
import { untilBeat } from '../../../../src/io/lanes/counters/news.ts'
import { Recorder } from '../../../../src/io/lanes/counters/recorder.ts'
import { OPS } from '../../../../src/work/operations.ts'
import { samplesMax } from '../../../../src/work/results/measuring.ts'
import type { PerfSample } from '../../../../src/work/results/rows.ts'
import { execute } from '../../helpers.ts'

const PUT = OPS.indexOf('put')

/** A log, and a function that counts operations. */
function startLog(
  warmupSeconds = 0,
  agents = 1,
): { readonly log: PerfLog; readonly put: (count: number, ns?: number) => void } {
  const board = openBoard({ board: newBoard(1), counts: newCounts(1) }, 1)
  const recorder = new Recorder(board, 1)
  const put = (count: number, ns = 1000): void => {
    for (let i = 0; i < count; i++) recorder.success(PUT, 10, ns)
  }
  return { log: new PerfLog([board], { agents, intervalSeconds: 1, warmupSeconds }), put }
}

/** Operations per second of each row, as the perf log shows them. */
function ratesOf(samples: readonly PerfSample[]): number[] {
  return samples.map(({ second, ops }, at) => ops / (second - (samples[at - 1]?.second ?? 0)))
}

describe('samples', () => {
  it('have all operations if the stage ends just after they were joined', () => {
    const { log, put } = startLog(0, 10_000)
    for (let second = 1; second <= 5; second++) {
      put(10)
      log.tick(second)
    }
    expect(log.finish(5).map(({ ops }) => ops)).toEqual([20, 30])
  })

  it('do not show a higher rate in a short last interval', () => {
    const { log, put } = startLog()
    // 16 lanes end an operation every 0.4 s: 40 operations per second.
    put(32)
    log.tick(1.001)
    put(32)
    log.tick(2)
    put(16, 5000)
    const samples = log.finish(2.11)
    expect(samples.map(({ ops }) => ops)).toEqual([32, 48])
    expect(Math.max(...ratesOf(samples))).toBeLessThan(48)
    // Percentiles cover all of the last row: a third of its operations took 5 us.
    expect(samples[1]?.p50Ns).toBeLessThan(1010)
    expect(samples[1]?.p99Ns).toBeGreaterThanOrEqual(5000)
  })

  it('belong either to the warm-up or to the measured time', () => {
    const { log, put } = startLog(1.5)
    const ends: number[] = []
    for (let second = log.next(0); second < 5; second = log.next(second)) {
      ends.push(second)
      put(second <= 1.5 ? 10 : 100)
      log.tick(second)
    }
    expect(ends).toEqual([1, 1.5, 2.5, 3.5, 4.5])
    const samples = log.finish(4.6)
    expect(samples.map(({ second, ops, warm }) => [second, ops, warm])).toEqual([
      [1.5, 20, true],
      [2.5, 100, false],
      [3.5, 100, false],
      [4.6, 100, false],
    ])
  })

  it('stay separate when there are too many and pairs are joined', () => {
    const agents = 10_000
    expect(samplesMax(agents)).toBe(4)
    const { log, put } = startLog(3, agents)
    for (let second = 1; second <= 40; second++) {
      put(1)
      log.tick(second)
    }
    const samples = log.finish(40)
    expect(samples.reduce((sum, { ops }) => sum + ops, 0)).toBe(40)
    expect(samples.filter(({ warm }) => warm).at(-1)?.second).toBe(3)
    expect(samples.length).toBeLessThanOrEqual(4)
    for (const rate of ratesOf(samples)) expect(rate).toBe(1)
  })

  it('are missing for a short stage without operations', () => {
    expect(startLog().log.finish(0.5)).toEqual([])
  })
})

it.each([
  [1, 3600],
  [11, 3600],
  [12, 3332],
  [64, 624],
  [1000, 40],
  [4096, 8],
  [1_000_000, 2],
])('each of %i agents keeps up to %i samples, so that all results fit into one message', (agents, samples) => {
  expect(samplesMax(agents)).toBe(samples)
})

describe('counters', () => {
  const open = () => {
    const board = openBoard({ board: newBoard(2), counts: newCounts(2) }, 2)
    return { boards: [board], recorder: new Recorder(board, 2) }
  }

  it('give progress the p99 of all kinds of operations since the last report', () => {
    const { boards, recorder } = open()
    const log = new PerfLog(boards, { agents: 1, intervalSeconds: 1, warmupSeconds: 0 })
    const p99At = (second: number) => log.recent(second).p99Ns
    recorder.success(PUT, 10, 1000)
    recorder.success(OPS.indexOf('stat'), 0, 2000)
    expect(p99At(1)).toBe(2007)
    recorder.success(PUT, 10, 1000)
    expect([p99At(2), p99At(3)]).toEqual([1007, 0])
  })

  it('give progress the row of the log, with each kind of operation apart', () => {
    const { boards, recorder } = open()
    const log = new PerfLog(boards, { agents: 1, intervalSeconds: 1, warmupSeconds: 0 })
    recorder.success(PUT, 10, 1000)
    recorder.success(OPS.indexOf('stat'), 0, 2000)
    log.tick(1)
    recorder.success(PUT, 10, 1000)

    const row = log.recent(1.001)
    expect(row.loads?.map(({ kind, ops, maxNs }) => [kind, ops, maxNs])).toEqual([
      ['put', 1, 1007],
      ['meta', 1, 2007],
    ])
    expect(log.finish(2)[0]).toMatchObject({ second: row.second, ops: row.ops, loads: row.loads })
  })

  it('count more than 2 ** 32 operations with the same latency', () => {
    const { boards, recorder } = open()
    for (let i = 0; i < 3; i++) recorder.addCounters(0, PUT, 1, Float64Array.of(40, 2 ** 31))
    expect(collectStats(boards)[0]?.count).toBe(3 * 2 ** 31)
  })

  it('are collected once before each reading and twice before a sample while all operations succeed, and otherwise every 20 ms', () => {
    const beats = (isFlowing: boolean, more = {}): number[] => {
      const work = execute([], { warmupMs: 0, perfLogIntervalMs: 1000, ...more })
      const times = [0]
      for (const at of times) if (times.length < 6) times.push(at + untilBeat(at, work, isFlowing))
      return times.slice(1)
    }
    expect(beats(true)).toEqual([77, 177, 277, 377, 477])
    expect(beats(true, { perfLogIntervalMs: 200 })).toEqual([77, 177, 197, 277, 377])
    expect(beats(true, { warmupMs: 100, perfLogIntervalMs: 200 })).toEqual([77, 97, 177, 277, 297])
    expect(beats(false)).toEqual([17, 37, 57, 77, 97])
    expect(beats(true, { perfLogIntervalMs: 250 })).toEqual(beats(false))
    expect(beats(true, { warmupMs: 150 })).toEqual(beats(false))
  })
})
