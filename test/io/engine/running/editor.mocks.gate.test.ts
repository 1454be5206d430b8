import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { withAmendedEditions, withEditions } from '../../../../src/io/engine/running/editor.ts'
import { now } from '../../../../src/io/mod.ts'
import { type Edition, editionOf, withSamples } from '../../../../src/work/results/editions.ts'
import { intervalOf, SampleList } from '../../../../src/work/results/measuring.ts'
import { plainResult } from '../../../../src/work/results/result.ts'
import type { PerfSample, Row } from '../../../../src/work/results/rows.ts'
import type { RunOptions, StageResult } from '../../../../src/work/types.ts'

vi.mock('../../../../src/io/system/clock.ts', async (original) => ({ ...(await original()), now: () => Date.now() }))

const PLAIN = plainResult({ startedAt: 0, endedAt: 0 })
const EMPTY = intervalOf([])

describe('the editor', () => {
  beforeEach(() => void vi.useFakeTimers())
  afterEach(() => void vi.useRealTimers())

  function start() {
    const editions: Edition[] = []
    const end = Promise.withResolvers<StageResult>()
    const stop = new AbortController()
    let options: RunOptions = { startAt: now(), signal: stop.signal, onEdition: (one) => editions.push(one) }
    const ended = withEditions(options, (inner) => {
      options = inner
      return end.promise
    })
    const times = () => editions.map(({ result }) => (result.soFar?.at ?? 0) - options.startAt)
    return { editions, options, end, ended, stop, times }
  }

  it('publishes each second until the end, and calls the figures of a silent stage unknown', async () => {
    const { editions, end, ended, times, options } = start()
    vi.advanceTimersByTime(3500)
    end.resolve(PLAIN)
    await ended
    options.draft?.urge()
    vi.advanceTimersByTime(3000)

    expect(times()).toEqual([1000, 2000, 3000])
    expect(editions[0]?.result.soFar?.unknown).toEqual(['figures'])
  })

  it('publishes at once when urged, but not for each lane', () => {
    const { options, times } = start()
    vi.advanceTimersByTime(300)
    for (let lane = 0; lane < 100; lane++) {
      options.draft?.urge()
      vi.advanceTimersByTime(1)
    }
    vi.advanceTimersByTime(1000)

    expect(times()).toEqual([300, 500, 1000])
  })

  it('goes on after an edition that could not be made, and stops at a cancellation', () => {
    const { options, editions, stop } = start()
    options.draft?.show(() => JSON.parse('{'))
    vi.advanceTimersByTime(1000)
    withAmendedEditions(options, (result) => ({ ...result, repeated: 7 })).draft?.show(() => PLAIN)
    vi.advanceTimersByTime(1000)
    stop.abort()
    vi.advanceTimersByTime(1000)

    expect(editions).toMatchObject([{ result: { repeated: 7, soFar: { unknown: [] } } }])
  })
})

describe('the samples of editions', () => {
  /** A stage with 10 operations in each second. */
  function editionsOf(seconds: number, max: number): { results: StageResult[]; told: Row[] } {
    const list = new SampleList(max)
    const told: Row[] = []
    const results = Array.from({ length: seconds }, (_, at) => {
      list.add({ ...EMPTY, ops: 10, second: at + 1, warm: true, cpu: null })
      const whole = { ...PLAIN, warmup: { ops: 10 * (at + 1), bytes: 0, errors: 0 }, perf: list.all() }
      const { result, samples } = editionOf(whole, told.at(-1)?.second ?? 0)
      told.push(...samples)
      return result
    })
    return { results, told }
  }

  const ratesOf = (perf: readonly PerfSample[]): Set<number> =>
    new Set(perf.map(({ ops, second }, at) => ops / (second - (perf[at - 1]?.second ?? 0))))

  it.each([1, 2, 21, 700, 5000])('cover each of %i seconds once, in any order', (seconds) => {
    const { results, told } = editionsOf(5000, 20)
    const { perf, soFar } = withSamples(results[seconds - 1] ?? PLAIN, [...told.toReversed(), ...told], 20)

    expect(told.length).toBeLessThan(110)
    expect(perf.length).toBeLessThanOrEqual(20)
    expect(perf.at(-1)?.second).toBe(seconds)
    expect(ratesOf(perf)).toEqual(new Set([10]))
    expect(soFar?.unknown).toEqual([])
  })

  it('show no pause where a receiver has missed some, and say that they are missing', () => {
    const { results, told } = editionsOf(12, 20)
    const { perf, soFar } = withSamples(results[11] ?? PLAIN, [...told.slice(2, 4), ...told.slice(9)])

    expect(perf.map(({ second }) => second)).toEqual([2, 3, 4, 9, 10, 11, 12])
    expect(ratesOf(perf)).toEqual(new Set([10]))
    expect(soFar?.unknown).toEqual(['samples'])
  })
})
