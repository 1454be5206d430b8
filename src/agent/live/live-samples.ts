/** Rates and latencies of the running stage over time, from the counters in its agents' progress reports. No clock. */

import { type SeriesRow, type StageSeries, stageSeries } from '../../report/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { BIN_BOUNDS_NS, countIn } from '../../work/results/latency-bins.ts'
import type { StageProgress } from '../../work/types.ts'
import { reportSecondsOf } from '../control/progress.ts'

/** When a line has this many rows, each two become one. */
const ROWS_MAX = 600
/** Intervals of each agent's line in a chart. */
const INTERVALS_MAX = 120
/** With more agents, only the total has a line: the page gets all lines every second. */
const OWN_LINES_MAX = 32
/** The name of the total's line. No agent has a space in its name. */
const ALL = 'all agents'
/** Timers jitter by less than this, seconds. */
const JITTER = 0.05
/** An agent is compared with others by at least this much of its latest work, and at most twice as much. */
export const RECENT_SECONDS = 4

type Counts = Pick<SeriesRow, 'ops' | 'bytes' | 'errors'>
type Latencies = Omit<SeriesRow, keyof Counts | 'second'>
type Row = Counts & Latencies

const EMPTY: Row = { ops: 0, bytes: 0, errors: 0, p50Us: 0, p99Us: 0, maxUs: 0 }

/** What an agent has done in the last seconds. */
export interface RecentWork {
  readonly opsPerSecond: number
  readonly errors: number
  /** Operations with a latency, which those of a warm-up lack. */
  readonly timed: number
  readonly meanNs: number
}

interface Heard {
  readonly peer: string
  /** The second of the load at which this process began to count. */
  readonly offset: number
  readonly last: StageProgress
  /** Two earlier reports, for the recent work. */
  readonly older: StageProgress
  readonly newer: StageProgress
}

/** Who has sent a report, and how long the load had run when it arrived. */
interface Arrival {
  readonly peer: string
  readonly loadSeconds: number
}

/** Turns the agents' progress reports in one stage into time series of rates and latencies, for the charts of the live page. */
export class StageSamples {
  /** Up to this second, the lines only have averages, because nobody listened. 0 unless the stage was joined late. */
  averagedUntil = 0
  readonly #heard = new Map<string, Heard>()
  readonly #reportSeconds: number
  readonly #total: BoundedRows
  readonly #lines: Map<string, BoundedRows> | null

  constructor(agents = 1) {
    this.#reportSeconds = reportSecondsOf(agents)
    this.#total = new BoundedRows(this.#reportSeconds)
    this.#lines = agents > OWN_LINES_MAX ? null : new Map()
  }

  add(agent: string, progress: StageProgress, arrival: Arrival = { peer: agent, loadSeconds: progress.seconds }): void {
    if (progress.seconds === 0) return
    const known = this.#heard.get(agent)
    const same = known?.peer === arrival.peer ? known : undefined
    if (same !== undefined && isOutdated(progress, same.last)) return
    if (this.#heard.size === 0 && progress.seconds > RECENT_SECONDS * this.#reportSeconds)
      this.averagedUntil = progress.seconds

    const heard = heardAfter(known, progress, arrival)
    this.#heard.set(agent, heard)
    const to = heard.offset + progress.seconds
    const from = Math.min(to, same === undefined ? heard.offset : same.offset + same.last.seconds)
    // fio starts again from 0 after its ramp time.
    const grown = (key: keyof Counts): number => Math.max(0, progress[key] - (same?.last[key] ?? 0))
    const counts = { ops: grown('ops'), bytes: grown('bytes'), errors: grown('errors') }

    if (this.#lines?.has(agent) === false) this.#lines.set(agent, new BoundedRows(this.#reportSeconds))
    // After a longer gap, nobody knows when a slow operation was.
    const before = to - from <= this.#reportSeconds + 1 + JITTER ? same?.last : undefined
    const latencies = latenciesOf(progress, before)
    for (const line of [this.#total, this.#lines?.get(agent)]) line?.add(from, to, counts, latencies)
  }

  /** Returns what an agent has done in the last 4 to 8 s. Null until it has been heard for long enough. */
  recent(agent: string): RecentWork | null {
    const heard = this.#heard.get(agent)
    if (heard === undefined || heard.older === heard.newer) return null

    const grown = (read: (one: StageProgress) => number): number => Math.max(0, read(heard.last) - read(heard.older))
    const timed = grown(({ latencies = [] }) => sum(latencies, ({ counts }) => sum(counts)))
    const totalNs = grown(({ latencies = [] }) => sum(latencies, (one) => one.totalNs))
    return {
      opsPerSecond: grown(({ ops }) => ops) / grown(({ seconds }) => seconds),
      errors: grown(({ errors }) => errors),
      timed,
      meanNs: timed === 0 ? 0 : totalNs / timed,
    }
  }

  /** A line for each agent; null if there are too many, and before the first report. `from`: when the stage began, on the report's clock. */
  series(sequence: number, from: number): StageSeries | null {
    if (this.#lines === null || this.#lines.size === 0) return null
    const all = [...this.#lines].map(([name, line]) => ({ name, start: 0, rows: line.rows(this.#endOf(name)) }))
    const seconds = Math.max(...all.map(({ name }) => this.#endOf(name)))
    return stageSeries(sequence, from, all, Math.ceil(seconds / INTERVALS_MAX))
  }

  /** One line for all agents. It ends with the last row that all of `awaited` have reported, so its end shows no false dip. */
  total(sequence: number, from: number, awaited: readonly string[]): StageSeries | null {
    const ends = (awaited.length > 0 ? awaited : [...this.#heard.keys()]).map((agent) => this.#endOf(agent))
    const until = awaited.length > 0 ? Math.min(...ends) : Math.max(0, ...ends)
    const { step } = this.#total
    const rows = this.#total.rows(step * Math.floor((until + JITTER) / step))
    return rows.length === 0 ? null : stageSeries(sequence, from, [{ name: ALL, start: 0, rows }], step)
  }

  #endOf(agent: string): number {
    const heard = this.#heard.get(agent)
    return heard === undefined ? 0 : heard.offset + heard.last.seconds
  }
}

/**
 * Tells whether a progress report is older than `last`: it has fewer seconds, and no more operations. Such a report may come again after a
 * change of the followed agent. An agent that takes over a lost agent's work also restarts at second 0, but with more operations.
 */
export function isOutdated(report: Pick<StageProgress, 'seconds' | 'ops'>, last: typeof report): boolean {
  return report.seconds < last.seconds && report.ops <= last.ops
}

function heardAfter(known: Heard | undefined, last: StageProgress, { peer, loadSeconds }: Arrival): Heard {
  if (known === undefined) return { peer, offset: 0, last, older: last, newer: last }

  // A process that has come back counts its own seconds, and so does a make-up.
  const hasRestarted = known.peer !== peer || last.seconds < known.last.seconds
  if (hasRestarted) return { peer, offset: Math.max(0, loadSeconds - last.seconds), last, older: last, newer: last }

  const isDue = last.seconds - known.newer.seconds >= RECENT_SECONDS - JITTER
  return isDue ? { ...known, last, older: known.newer, newer: last } : { ...known, last }
}

/** A report has the latencies of its last second. Its histograms also show a slow operation between the report `before` and that second. */
function latenciesOf(report: StageProgress, before: StageProgress | undefined): Latencies {
  const { p50Ns = 0, p99Ns, maxNs = 0 } = report
  const atLeastNs = before === undefined ? 0 : slowestBinSince(before, report)
  if (p99Ns === 0) return { ...EMPTY, maxUs: atLeastNs / 1000 }
  return { p50Us: p50Ns / 1000, p99Us: p99Ns / 1000, maxUs: Math.max(maxNs, atLeastNs) / 1000 }
}

/** Where the highest bin that has grown begins, ns. */
function slowestBinSince({ latencies: earlier = [] }: StageProgress, { latencies = [] }: StageProgress): number {
  const lowerBounds = latencies.map(({ op, first, counts }) => {
    const known = earlier.find((one) => one.op === op) ?? { first: 0, counts: [] }
    const at = counts.findLastIndex((count, index) => count > countIn(known, first + index))
    return at === -1 ? 0 : (BIN_BOUNDS_NS[first + at - 1] ?? 0)
  })
  return Math.max(0, ...lowerBounds)
}

function joined(a: Row = EMPTY, b: Row = EMPTY): Row {
  return {
    ops: a.ops + b.ops,
    bytes: a.bytes + b.bytes,
    errors: a.errors + b.errors,
    p50Us: Math.max(a.p50Us, b.p50Us),
    p99Us: Math.max(a.p99Us, b.p99Us),
    maxUs: Math.max(a.maxUs ?? 0, b.maxUs ?? 0),
  }
}

/** Rows of equal length from the start of the load. Their number is bounded, however long the stage runs. */
class BoundedRows {
  /** Seconds. */
  step = 1
  #rows: (Row | undefined)[] = []
  readonly #latencySeconds: number

  /** The latencies of a report stand for the time since the report before it was due, however long ago one was heard. */
  constructor(reportSeconds: number) {
    this.#latencySeconds = Math.ceil(reportSeconds)
  }

  /** Spreads work evenly over the time in which it was done. */
  add(from: number, to: number, { ops, bytes, errors }: Counts, latencies: Latencies): void {
    while (to / this.step > ROWS_MAX) this.#halve()

    for (let at = Math.floor(from / this.step); at * this.step <= to; at++) {
      const [begin, end] = [Math.max(from, at * this.step), Math.min(to, (at + 1) * this.step)]
      const share = to > from ? (end - begin) / (to - from) : 1
      const hasLatencies = end - Math.max(begin, to - this.#latencySeconds) > JITTER
      const part = { ops: ops * share, bytes: bytes * share, errors: errors * share }
      this.#rows[at] = joined(this.#rows[at], { ...EMPTY, ...(hasLatencies && latencies), ...part })
    }
  }

  /** The last one ends at `until`. */
  rows(until: number): SeriesRow[] {
    return Array.from({ length: Math.ceil(until / this.step) }, (_, at) => ({
      ...(this.#rows[at] ?? EMPTY),
      second: Math.min(until, (at + 1) * this.step),
    }))
  }

  #halve(): void {
    const rows = this.#rows
    this.#rows = Array.from({ length: Math.ceil(rows.length / 2) }, (_, at) => joined(rows[2 * at], rows[2 * at + 1]))
    this.step *= 2
  }
}
