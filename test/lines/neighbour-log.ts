/** Judges a run with `--beside` by the log of the reference storage. Only the times of the stages come from Paceline. */

import { expect } from 'vitest'
import type { Served } from '../../bench/calibration/storage/service.ts'
import type { Behavior } from '../../bench/calibration/storage/timetable.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { readingIn, type StageSummary } from '../../src/criteria/mod.ts'
import { besideTable } from '../../src/report/load/beside.ts'
import { overviewOf } from '../../src/report/mod.ts'

/** Four slots, which the writes of the second neighbour can fill. The times are long, so that a starved machine changes little. */
export const CROWDED: Behavior = { ms: 100, putMs: 400, slots: 4 }

/** A reader without a fixed rate, so that its latencies are the storage's, beside a writer that the storage can and can't keep up with. */
export function crowdedLine(on: 'folder' | 'bucket', agents: number): string[] {
  const write = on === 'folder' ? 'write --size 256k --block-size 64k' : 'put --size 64k'
  const neighbour = `${write} --concurrency ${12 / agents} --io-rate 1,60`
  return ['randread', '--size', '64k', '--concurrency', '1', '--duration', '6s', '--beside', neighbour]
}

interface Truth {
  readonly count: number
  readonly p99Ms: number
}

function truthOf(requests: readonly Served[]): Truth {
  const times = requests.map(({ arrivedAt, endedAt }) => endedAt - arrivedAt).sort((a, b) => a - b)
  return { count: times.length, p99Ms: times[Math.ceil(0.99 * times.length) - 1] ?? 0 }
}

/** The client adds time to each request, but it can't take any away. */
function expectLatency(us: number | undefined, { p99Ms }: Truth, what: string): void {
  expect((us ?? 0) / 1000, what).toBeGreaterThan(0.98 * p99Ms - 2)
  expect((us ?? 0) / 1000, what).toBeLessThan(1.1 * p99Ms + 150)
}

/** Expects the table of a `crowdedLine` to have each load's rate and p99 as `log` has them. */
export function expectTableOfLog(summary: RunSummary, log: readonly Served[]): void {
  const measured = summary.stages.filter(({ name }) => name.startsWith('randread'))
  const { rows } = besideTable(summary)
  expect(rows.map(({ cells }) => cells[0]?.text)).toEqual([
    'randread',
    expect.stringMatching(/^randread beside (write|put) 1 ops\/s$/),
    expect.stringMatching(/^randread beside (write|put) 60 ops\/s$/),
  ])

  // Only the measured stages read, and the neighbour's prepare ends before the first of them.
  const startOf = ({ agents }: StageSummary): number => Math.min(...agents.map(({ startedAt }) => startedAt)) - 50
  // After the last of them, the cleanup reads a sample.
  const end = Math.max(...measured.flatMap(({ agents }) => agents.map(({ endedAt }) => endedAt)))
  const bounds = [...measured.map(startOf), end]
  const truths = measured.map((_, at) => {
    const own = log.filter(({ arrivedAt }) => arrivedAt >= (bounds[at] ?? 0) && arrivedAt < (bounds[at + 1] ?? 0))
    const { reads = [], writes = [] } = Object.groupBy(own, ({ op }) => (op === 'get' ? 'reads' : 'writes'))
    expect(writes.filter(({ key }) => !key.includes('/data-neighbour'))).toEqual([])
    expect(reads.filter(({ key }) => !key.includes('/data/'))).toEqual([])
    return { main: truthOf(reads), neighbour: truthOf(writes) }
  })

  for (const [at, { main, neighbour }] of truths.entries()) {
    const { name, seconds, loads = [], metrics } = measured[at] as StageSummary
    expect(rows[at]?.cells[4]?.unit).toBe(at === 0 ? undefined : 'ops/s')
    const [, rate, p99, ratio, reached] = rows[at]?.cells ?? []
    const secondsOf = (isOfNeighbour: boolean): number =>
      loads.find(({ isNeighbour = false }) => isNeighbour === isOfNeighbour)?.seconds ?? seconds

    expect(secondsOf(false), name).toBeGreaterThan(5.9)
    expect((rate?.value ?? 0) * secondsOf(false), name).toBeCloseTo(main.count, 1)
    const stored = readingIn(metrics, 'p99')?.value
    expectLatency(stored, main, name)
    // The table leaves out a p99 of too few operations.
    expect(p99?.value, name).toBe(main.count < 100 ? undefined : stored)
    expect((reached?.value ?? 0) * secondsOf(true), name).toBeCloseTo(neighbour.count, 1)
    if (at === 0) continue

    const alone = rows[0]?.cells[2]?.value
    expect(ratio?.value, name).toBe(p99?.value && alone && p99.value / alone)
    // At a fixed rate, a latency also has the wait for a lane, which the storage doesn't see. The first neighbour never waits.
    const ofNeighbour = readingIn(loads.find(({ isNeighbour }) => isNeighbour)?.metrics ?? [], 'p99')?.value
    if (at === 1) expectLatency(ofNeighbour, neighbour, `neighbour of ${name}`)
    else expect((ofNeighbour ?? 0) / 1000).toBeGreaterThan(neighbour.p99Ms)
  }

  expect(truths[2]?.main.p99Ms).toBeGreaterThan(2 * CROWDED.ms)
  const missed = overviewOf(summary).checks.filter(({ code }) => code === 'NEIGHBOUR_BELOW_RATE')
  expect(missed.map(({ text }) => text)).toEqual([expect.stringContaining(`(stage ${measured[2]?.name})`)])
}
