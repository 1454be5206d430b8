/** Throughput and latency over time, in few enough intervals for one page. Pure. */

import { pointsOfEach } from '../../results/folder/read-thinned.ts'
import type { Observation, PerfRow } from '../../results/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import type { AgentSeries, ReportStage, StageSeries } from '../types.ts'
import type { Samples } from './stage-samples.ts'

/** What an agent did from the end of its last row up to `second`. */
export type SeriesRow = Pick<PerfRow, 'second' | 'ops' | 'bytes' | 'errors' | 'p50Us' | 'p99Us' | 'maxUs'>

/** `start`: seconds between the start of the load and that of the agent. */
interface AgentRows {
  readonly name: string
  readonly start: number
  readonly rows: readonly SeriesRow[]
}

/** Returns each agent's rates and latencies over time for each stage that has samples, in few enough intervals for one page. */
export function seriesOf(
  stages: readonly ReportStage[],
  samples: readonly Samples[],
  observed: readonly Observation[] = [],
): StageSeries[] {
  const seconds = sum(stages, ({ from, agents }) => Math.max(from, ...agents.map(({ to }) => to)) - from)
  const step = stepOf(samples, seconds, pointsOfEach(new Set(samples.map(({ agent }) => agent)).size))
  return stages.flatMap(({ sequence, from: released, agents }) => {
    const startOf = (agent: string) => Math.max(released, agents.find(({ name }) => name === agent)?.from ?? released)
    const own = samples.filter((one) => one.sequence === sequence)
    // Only folders of format 5 have these rows: their samples lack the work of lost processes.
    const heard = observed.filter(({ work }) => work?.sequence === sequence)
    const names = new Set([...own.map(({ agent }) => agent), ...heard.map(({ name }) => name)])
    // Agents get ready after the release. That wait would look like a slow first second.
    const from = Math.min(...[...names].map(startOf))
    const rows = [...names].map((name) => {
      const former = heard.flatMap((one) => (one.name === name ? (one.work?.rows ?? []) : []))
      const reported = own.find(({ agent }) => agent === name)?.rows ?? []
      return {
        name,
        start: startOf(name) - from,
        rows: inOrder([...former.map((row) => ({ ...row, p50Us: 0 })), ...reported]),
      }
    })
    return rows.length === 0 ? [] : [stageSeries(sequence, from, rows, step, short)]
  })
}

/** A process that was only cut off may have been heard after its successor began. The rows of each process begin with an empty one. */
function inOrder(rows: readonly SeriesRow[]): SeriesRow[] {
  const kept: SeriesRow[] = []
  for (const row of rows) {
    while ((kept.at(-1)?.second ?? -1) > row.second) kept.pop()
    kept.push(row)
  }
  return kept
}

/**
 * Returns the length of a chart's intervals in seconds: the samples' own interval, or a multiple of it if `seconds` would have more than
 * `most` intervals.
 */
export function stepOf(samples: readonly Samples[], seconds: number, most: number): number {
  const intervals = samples.flatMap(({ rows }) => rows.slice(1).map((row, at) => row.second - (rows[at]?.second ?? 0)))
  const interval = medianOf(intervals) || 1
  // Rounds jitter away: to whole seconds, or to tenths for shorter intervals.
  const own = interval >= 0.75 ? Math.round(interval) : Math.max(0.1, Math.round(interval * 10) / 10)
  return own * Math.max(1, Math.ceil(seconds / own / most))
}

/**
 * Resamples the agents' rows of one stage into rates and latencies for intervals of `step` seconds. `from`: when its load began, s. `round`
 * shortens the values for a page that contains many.
 */
export function stageSeries(
  sequence: number,
  from: number,
  all: readonly AgentRows[],
  step: number,
  round = (value: number) => value,
): StageSeries {
  const length = Math.max(1e-3, ...all.map(({ start, rows }) => start + (rows.at(-1)?.second ?? 0)))
  // A very short last interval would show a meaningless rate, so it is merged into the one before.
  const grid = { step, count: Math.max(1, Math.floor(length / step + 0.75)), length }
  return {
    sequence,
    from,
    to: from + Number(length.toFixed(4)),
    step,
    agents: all.map((own) => agentSeries(own, grid, round)),
  }
}

interface Grid {
  readonly step: number
  readonly count: number
  readonly length: number
}

function agentSeries({ name, rows, start }: AgentRows, grid: Grid, round: (value: number) => number): AgentSeries {
  const zeros = () => Array.from({ length: grid.count }, () => 0)
  const sums = { ops: zeros(), bytes: zeros(), errors: zeros(), p50: zeros(), p99: zeros(), max: zeros() }
  let before = 0
  for (const row of rows) {
    const interval = { from: start + before, to: start + row.second }
    before = row.second
    const parts = overlaps(interval, grid)
    const largest = Math.max(...parts.map(({ share }) => share))
    for (const { at, share } of parts) {
      sums.ops[at] = (sums.ops[at] ?? 0) + row.ops * share
      sums.bytes[at] = (sums.bytes[at] ?? 0) + row.bytes * share
      sums.errors[at] = (sums.errors[at] ?? 0) + row.errors * share
      // Starts differ, so a sample may only touch this interval. One slow operation must not look like two.
      if (share < largest / 2) continue
      sums.max[at] = Math.max(sums.max[at] ?? 0, row.maxUs ?? 0)
      if (row.ops === 0) continue
      sums.p50[at] = Math.max(sums.p50[at] ?? 0, row.p50Us)
      sums.p99[at] = Math.max(sums.p99[at] ?? 0, row.p99Us)
    }
  }
  const rate = (sum: number, at: number) => round(sum / widthAt(at, grid))
  const percentile = (us: number) => (us === 0 ? null : round(us))
  return {
    name,
    opsPerSecond: sums.ops.map(rate),
    mibPerSecond: sums.bytes.map((bytes, at) => rate(bytes / 1048576, at)),
    errors: sums.errors.map(round),
    p50Us: sums.p50.map(percentile),
    p99Us: sums.p99.map(percentile),
    ...(sums.max.some((us) => us > 0) && { maxUs: sums.max.map(percentile) }),
  }
}

function widthAt(at: number, { step, count, length }: Grid): number {
  return at === count - 1 ? length - at * step : step
}

/** The grid's intervals that a sample overlaps, and the share of the sample in each. */
function overlaps({ from, to }: { from: number; to: number }, grid: Grid): { at: number; share: number }[] {
  const found: { at: number; share: number }[] = []
  const last = grid.count - 1
  for (let at = Math.min(last, Math.floor(from / grid.step)); at <= last; at += 1) {
    const begin = at * grid.step
    if (begin >= to && found.length > 0) break
    const inside = Math.min(to, at === last ? Number.POSITIVE_INFINITY : begin + grid.step) - Math.max(from, begin)
    if (to <= from) return [{ at, share: 1 }]
    if (inside > 0) found.push({ at, share: inside / (to - from) })
  }
  return found
}

function short(value: number): number {
  return Number(value.toPrecision(5))
}
