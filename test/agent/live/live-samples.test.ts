/** The live chart of a stage: its rates must add up to the work done, however long the stage runs. */

import { describe, expect, it } from 'vitest'
import { newPlanView, withProgress } from '../../../src/agent/control/progress.ts'
import { doneShare, timeShare, totalsOf } from '../../../src/agent/control/totals.ts'
import { StageSamples } from '../../../src/agent/live/live-samples.ts'
import { ProgressReports } from '../../../src/agent/progress-reports.ts'
import { sum } from '../../../src/shared/numbers.ts'
import type { PerfSample } from '../../../src/work/results/rows.ts'
import { sampleInLine } from '../../../src/work/results/sample-cells.ts'
import type { StageProgress } from '../../../src/work/types.ts'
import { History } from '../../results/histories.ts'
import { sampleOf } from '../../results/operations.ts'

const OPS = 5000

/** By their latency. Making one takes much longer than adding it. */
const singleOperations = new Map<number, PerfSample>()

/** A report with a row of its last second, in which each operation took `ns`. */
function progress(seconds: number, ops: number, ns = 1e6, opsInRow = OPS): StageProgress {
  const one = { ...singleOperations.getOrInsertComputed(ns, () => sampleOf(0, [ns])), second: seconds }
  const get = { ...one.get, ops: opsInRow, bytes: opsInRow * 4096 }
  const histogram = one.histogram && { ...one.histogram, counts: [opsInRow] }
  const row = { ...one, ...get, get, histogram, from: Math.max(0, seconds - 1) }
  return { seconds, ops, bytes: ops * 4096, errors: 0, opsPerSecond: 0, bytesPerSecond: 0, p99Ns: ns, row, done: null }
}

const seriesOf = (samples: StageSamples, awaited: readonly string[] = []) =>
  samples.series(1, 0, samples.until(awaited))

describe('a load of 5,000 operations a second', () => {
  it.each([5, 100, 3600, 43_200])('is a flat line after %i s', (length) => {
    const samples = new StageSamples()
    for (let second = 1; second <= length; second += 1) samples.add('a', progress(second, second * OPS))
    const series = seriesOf(samples)
    const rates = series?.agents[0]?.opsPerSecond ?? []
    expect(rates.length).toBeLessThanOrEqual(600)
    expect([Math.round(Math.min(...rates)), Math.round(Math.max(...rates))]).toEqual([OPS, OPS])
    expect(series?.agents[0]?.p99Us).toEqual(rates.map(() => expect.closeTo(1000, -2)))
    expect(series?.to).toBe(length)
  })

  it('shows a pause of ten minutes in a stage of twelve hours', () => {
    const samples = new StageSamples()
    const paused = (second: number) => Math.min(600, Math.max(0, second - 20_000))
    for (let second = 1; second <= 43_200; second += 1)
      samples.add(
        'a',
        progress(second, (second - paused(second)) * OPS, 1e6, paused(second) > paused(second - 1) ? 0 : OPS),
      )

    const rows = samples.total(43_200)
    expect(Math.min(...rows.map(({ ops }) => ops))).toBe(0)
    expect(sum(rows, ({ ops }) => ops)).toBeCloseTo((43_200 - 600) * OPS, 0)
  })
})

describe('the total of 1,000 agents', () => {
  const names = Array.from({ length: 1000 }, (_, at) => `h${at}`)

  it('has no dip at its end while some reports are on their way, and the percentiles of all operations', () => {
    const samples = new StageSamples(names.length)
    for (let second = 1; second <= 6; second += 1) {
      for (const name of second === 6 ? names.slice(0, 300) : names) {
        samples.add(name, progress(second + 0.002, second * OPS, name === 'h7' && second === 3 ? 5e8 : 1e6))
      }
    }

    const { total, agents = [] } = seriesOf(samples, names) ?? {}
    expect(total?.opsPerSecond.map(Math.round)).toEqual(Array(5).fill(1000 * OPS))
    expect(total?.maxUs?.map((us) => (us ?? 0) > 400_000)).toEqual([false, false, true, false, false])
    expect(total?.p99Us).toEqual(Array(5).fill(expect.closeTo(1000, -2)))
    expect(agents).toHaveLength(1)
  })

  it('shows a stall between two reports, which come every four seconds', () => {
    const samples = new StageSamples(names.length)
    const reports = new ProgressReports('plan', names.length)
    for (let second = 1; second <= 12; second++) {
      const sent = reports.next(1, progress(second, second * OPS, second === 6 ? 5e8 : 1e6))
      if (second % 4 === 0) samples.add('h1', { ...sent.progress, row: sampleInLine(sent.row ?? '', ',') ?? undefined })
    }

    const ms = seriesOf(samples)?.total.p99Us.map((us) => Math.round((us ?? 0) / 1000))
    expect(ms).toEqual([1, 1, 1, 1, 495, 495, 495, 495, 1, 1, 1, 1])
  })

  it('counts the rate of an agent until two of its reports are overdue', () => {
    const rates = { ...progress(1, 1), opsPerSecond: 1 }
    const agents = names.map((name) => ({ peer: name, name, state: 'working' as const, progress: rates, heardAt: 0 }))
    const view = { ...newPlanView('run', [], 0), sequence: 1, agents }
    expect([5000, 11_000].map((now) => totalsOf(view, now).opsPerSecond)).toEqual([1000, 0])
  })
})

describe('a time in which nobody listened', () => {
  const history = new History({ seed: 1, agents: 1, seconds: 200, plants: [{ kind: 'stall', from: 120, until: 130 }] })
  const rows = [...history.samplesOf(0)]
  const opsUntil = (second: number): number => sum(rows.slice(0, second), ({ ops }) => ops)
  const edition = (second: number) => ({
    ...{ peer: 'a', agent: 'a', second, samples: () => rows.slice(0, second) },
    counts: { ops: opsUntil(second), bytes: 4096 * opsUntil(second), errors: 0 },
  })
  const hear = (samples: StageSamples, from: number, until: number): void => {
    for (const row of rows.slice(from, until))
      samples.add('a', { ...progress(row.second, opsUntil(row.second)), row: { ...row, from: row.second - 1 } })
  }
  const expectAllRows = (samples: StageSamples): void => {
    const known = samples.total(samples.until([]))
    expect(known.map(({ ops }) => Math.round(ops))).toEqual(rows.map(({ ops }) => ops))
    expect(known.map(({ histogram }) => histogram)).toEqual(rows.map(({ histogram }) => histogram))
    expect(samples.gaps().size).toBe(0)
  }

  it('has the average and no latency, until an edition reaches its end', () => {
    const samples = new StageSamples()
    hear(samples, 0, 100)
    hear(samples, 179, 200)
    samples.fill(edition(150))

    const { opsPerSecond = [], p99Us = [] } = seriesOf(samples)?.total ?? {}
    expect([
      new Set(opsPerSecond.slice(100, 179).map((rate) => Math.round(rate / 5))).size,
      [...new Set(p99Us.slice(100, 179))],
    ]).toEqual([1, [null]])
    expect([...samples.gaps()]).toEqual([['a', 179]])

    samples.fill(edition(200))
    expectAllRows(samples)
  })

  it('counts once if the edition comes before the reports, and they repeat some of it', () => {
    const samples = new StageSamples()
    samples.fill(edition(180))
    hear(samples, 178, 200)
    samples.fill(edition(200))
    expectAllRows(samples)
  })

  it('has the last work of an agent that was lost in it', () => {
    const samples = new StageSamples()
    hear(samples, 0, 100)
    samples.fill(edition(200))
    expectAllRows(samples)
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
