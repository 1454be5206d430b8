/** The live chart of a stage: its rates must add up to the work done, however long the stage runs. */

import { describe, expect, it } from 'vitest'
import { doneShare, newPlanView, timeShare, totalsOf, withProgress } from '../../../src/agent/control/progress.ts'
import { StageSamples } from '../../../src/agent/live/live-samples.ts'
import { BIN_BOUNDS_NS } from '../../../src/work/results/latency-bins.ts'

const OPS = 5000
const progress = (seconds: number, ops: number) => ({
  seconds,
  ops,
  bytes: ops * 4096,
  errors: 0,
  opsPerSecond: 0,
  bytesPerSecond: 0,
  p99Ns: 1_000_000,
  done: null,
})

describe('a load of 5,000 operations a second', () => {
  it.each([5, 100, 3600, 43_200])('is a flat line after %i s', (length) => {
    const samples = new StageSamples()
    for (let second = 1; second <= length; second += 1) samples.add('a', progress(second, second * OPS))
    const series = samples.series(1, 0)
    const rates = series?.agents[0]?.opsPerSecond ?? []
    expect(rates.length).toBeLessThanOrEqual(120)
    expect([Math.round(Math.min(...rates)), Math.round(Math.max(...rates))]).toEqual([OPS, OPS])
    expect(series?.agents[0]?.p99Us).toEqual(rates.map(() => 1000))
    expect(series?.to).toBe(length)
  })

  it('shows a pause of ten minutes in a stage of twelve hours', () => {
    const samples = new StageSamples()
    const paused = (second: number) => Math.min(600, Math.max(0, second - 20_000))
    for (let second = 1; second <= 43_200; second += 1)
      samples.add('a', progress(second, (second - paused(second)) * OPS))
    const { agents = [], step = 0, to = 0 } = samples.series(1, 0) ?? {}
    const rates = agents[0]?.opsPerSecond ?? []
    expect(Math.min(...rates)).toBeLessThan(OPS * 0.1)
    const total = rates.reduce((sum, rate, at) => sum + rate * (Math.min(to, (at + 1) * step) - at * step), 0)
    expect(total).toBeCloseTo((43_200 - 600) * OPS, 0)
  })
})

describe('the total of 1,000 agents', () => {
  const names = Array.from({ length: 1000 }, (_, at) => `h${at}`)

  it('has no dip at its end while some reports are on their way, and keeps one stall of one agent', () => {
    const samples = new StageSamples(names.length)
    for (let second = 1; second <= 6; second += 1) {
      for (const name of second === 6 ? names.slice(0, 300) : names) {
        const maxNs = name === 'h7' && second === 3 ? 5e8 : 2e6
        samples.add(name, { ...progress(second + 0.002, (second + 0.002) * OPS), maxNs })
      }
    }

    const [line] = samples.total(1, 0, names)?.agents ?? []
    expect(line?.opsPerSecond.map(Math.round)).toEqual(Array(5).fill(1000 * OPS))
    expect(line?.maxUs).toEqual([2000, 2000, 500_000, 2000, 2000])
    expect(samples.series(1, 0)).toBeNull()
  })

  it('shows a stall between two reports, which come every four seconds', () => {
    const samples = new StageSamples(names.length)
    const slow = BIN_BOUNDS_NS.findIndex((bound) => bound > 5e8)
    for (const second of [4, 8, 12]) {
      const counts = Array.from({ length: slow + 1 }, (_, bin) =>
        bin === 0 ? second : Number(bin === slow && second >= 8),
      )
      samples.add('h1', {
        ...progress(second, second * OPS),
        maxNs: 2e6,
        latencies: [{ op: 'get', totalNs: 1, first: 0, counts }],
      })
    }

    const [line] = samples.total(1, 0, [])?.agents ?? []
    expect(line?.maxUs?.map((us) => Math.round((us ?? 0) / 1000))).toEqual([2, 2, 2, 2, 403, 403, 403, 403, 2, 2, 2, 2])
  })

  it('counts the rate of an agent until two of its reports are overdue', () => {
    const rates = { ...progress(1, 1), opsPerSecond: 1 }
    const agents = names.map((name) => ({ peer: name, name, state: 'working' as const, progress: rates, heardAt: 0 }))
    const view = { ...newPlanView('run', [], 0), sequence: 1, agents }
    expect([5000, 11_000].map((now) => totalsOf(view, now).opsPerSecond)).toEqual([1000, 0])
  })

  it('has the average, and no latency, for the time before a command attached', () => {
    const samples = new StageSamples(names.length)
    samples.add('h1', progress(100, 100 * OPS))

    const [line] = samples.total(1, 0, [])?.agents ?? []
    expect(new Set(line?.opsPerSecond.map(Math.round))).toEqual(new Set([OPS]))
    expect(line?.p99Us).toEqual([...Array(96).fill(null), ...Array(4).fill(1000)])
    expect(samples.averagedUntil).toBe(100)
  })
})

describe('the progress bar', () => {
  const stage = { name: 'read', type: 'execute', expectedSeconds: 10 }
  const agents = ['a', 'b'].map((name) => ({ peer: name, name, state: 'working' as const, progress: null }))
  const view = { ...newPlanView('run', [stage], 0), sequence: 1, agents }

  it('shows 37 % after 37 % of the time, even if the last report is old', () => {
    const reported = withProgress(view, 'a', 1, { ...progress(1.1, 0), done: 0.11 })
    expect(totalsOf(reported, 3700).done).toBeCloseTo(0.37)
    expect(totalsOf(view, 3700).done).toBeCloseTo(0.37)
  })

  it('is empty while the agents prepare the load, and then counts from its start', () => {
    const preparing = withProgress(view, 'a', 1, progress(0, 0), 0)
    expect(totalsOf(preparing, 20_000)).toMatchObject({ done: null, secondsLeft: null, silence: 'preparing the load' })
    const begun = withProgress(preparing, 'a', 1, progress(1, 5), 21_000)
    // An agent that comes back prepares while the others work.
    const returned = withProgress(begun, 'b', 1, progress(0, 0), 21_500)
    expect(totalsOf(returned, 22_000)).toMatchObject({ done: 0.2, secondsLeft: 8, silence: '' })
  })

  it('counts agents that are done, and those ahead of the clock', () => {
    const [a, b] = agents
    if (a === undefined || b === undefined) throw new Error('There are two agents')
    expect(totalsOf({ ...view, agents: [{ ...a, state: 'ready' }, b] }, 5000).done).toBeCloseTo(0.75)
    const byTime = timeShare(view, 2000)
    expect(doneShare({ state: 'working', progress: { ...progress(1, 0), done: 0.9 } }, byTime)).toBe(0.9)
    expect(doneShare({ state: 'working', progress: { ...progress(1, 0), done: 0.3 } }, null)).toBe(0.3)
  })
})
