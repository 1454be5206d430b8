/**
 * Rates and latencies of the running stage over time. They come from the agents' progress reports. A time in which a process wasn't heard
 * is a gap: it has the average rate, until the samples of an edition fill it. No clock.
 */

import { type StageSeries, stageSeries } from '../../report/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { type FineHistogram, sumOfHistograms } from '../../work/results/fine-histogram.ts'
import type { PerfSample } from '../../work/results/measuring.ts'
import type { StageProgress } from '../../work/types.ts'
import { reportSecondsOf } from '../control/progress.ts'
import { type Counts, JITTER, LiveRows, type TimedWork } from './live-rows.ts'

/** The most rows of one line, and of all lines together. The page gets all of them every second. */
const ROWS_MAX = 600
const ROWS_OF_ALL_MAX = 9600
/** With more agents, only the total has a line. */
const OWN_LINES_MAX = 32
/** The name of the total's line. No agent has a space in its name. */
export const ALL = 'all agents'
/** The gaps that one process keeps while no page is open. Older ones keep their average. */
const GAPS_MAX = 100
/** A last row that is shorter than this many reports isn't shown yet: some agents have added more to it than others. */
const LAST_ROW_REPORTS_MIN = 20
/** An agent is compared with others by at least this much of its latest work, and at most twice as much. */
export const RECENT_SECONDS = 4

const NOTHING: Counts = { ops: 0, bytes: 0, errors: 0 }

/** What an agent has done in the last seconds. */
export interface RecentWork {
  readonly opsPerSecond: number
  readonly errors: number
  /** Operations with a latency, which those of a warm-up lack. */
  readonly timed: number
  readonly meanNs: number
}

/** The work of a process so far, as an edition has it. */
export interface ToldWork {
  readonly peer: string
  readonly agent: string
  /** The second of the load up to which it is known, and its totals then, with the warm-up. */
  readonly second: number
  readonly counts: Counts
  /** Returns all its samples, which takes time. */
  samples(): readonly PerfSample[]
}

interface Process {
  readonly agent: string
  /** The rows have its work up to this second of the load, when it had these totals. */
  until: number
  counts: Counts
  /** Each has the work that was added as an average. */
  gaps: TimedWork[]
}

/** An agent's last report, and two earlier ones of the same process, for the recent work. */
interface Heard {
  readonly peer: string
  readonly last: StageProgress
  readonly older: StageProgress
  readonly newer: StageProgress
}

/** Turns the agents' progress reports and editions in one stage into time series of rates and latencies, for the live page. */
export class StageSamples {
  /** A process wasn't heard for some time, as before `--attach`. So an agent that has stopped may have done more than was heard. */
  hasMissed = false
  /** The last second that is known to belong to the warm-up. */
  warmUntil = 0
  /** By peer ID. */
  readonly #processes = new Map<string, Process>()
  /** By name: the second up to which any process of the agent is known. */
  readonly #ends = new Map<string, number>()
  readonly #heard = new Map<string, Heard>()
  readonly #reportSeconds: number
  /** A longer time between two reports is a gap. */
  readonly #gapSeconds: number
  readonly #hasOwnLines: boolean
  readonly #rows: LiveRows

  constructor(agents = 1) {
    this.#reportSeconds = reportSecondsOf(agents)
    this.#gapSeconds = 2 * this.#reportSeconds + 1.5
    this.#hasOwnLines = agents <= OWN_LINES_MAX
    this.#rows = new LiveRows(this.#hasOwnLines ? Math.min(ROWS_MAX, ROWS_OF_ALL_MAX / agents) : ROWS_MAX)
  }

  /** The length of a row, seconds. */
  get step(): number {
    return this.#rows.step
  }

  /** Adds a report of the process `peer`. Returns what it has done since its last one; null if that was long ago, or if nothing is new. */
  add(agent: string, progress: StageProgress, peer = agent): TimedWork | null {
    const known = this.#heard.get(agent)
    const same = known?.peer === peer ? known : undefined
    if (progress.seconds === 0 || (same !== undefined && isOutdated(progress, same.last))) return null

    this.#heard.set(agent, heardAfter(same, progress, peer))
    const process = this.#processOf(peer, agent)
    // An edition may have told this time already.
    if (isOutdated(progress, { seconds: process.until, ops: process.counts.ops })) return null

    const work = this.#advance(process, progress.seconds, progress)
    if (this.#isLong(work)) {
      this.#addGap(process, work)
      return null
    }
    // The latencies since the start leave out the warm-up.
    if (progress.latencies?.length === 0 && work.ops > 0) this.warmUntil = Math.max(this.warmUntil, work.second)
    // An agent repeats its last report while it waits for a command.
    const latencies = work.ops > 0 && { maxNs: progress.maxNs, histogram: progress.histogram }
    this.#rows.add(this.#lineOf(agent), { ...work, ...latencies })
    return work
  }

  /** Fills the gaps of a process with its samples. If it has worked on since its last report, it adds that time too. */
  fill(told: ToldWork): void {
    const process = this.#processOf(told.peer, told.agent)
    if (this.#isLong({ from: process.until, second: told.second }))
      this.#addGap(process, this.#advance(process, told.second, told.counts))

    const covered = process.gaps.filter(({ second }) => !this.#isLong({ from: told.second, second }))
    if (covered.length === 0) return

    const line = this.#lineOf(told.agent)
    const samples = told.samples()
    this.warmUntil = Math.max(this.warmUntil, samples.findLast(({ warm }) => warm)?.second ?? 0)
    for (const gap of covered) {
      this.#rows.add(line, { ...gap, ...countsBy((key) => -gap[key]) })
      for (const part of partsOf(gap, samples)) this.#rows.add(line, part)
    }
    process.gaps = process.gaps.filter((gap) => !covered.includes(gap))
  }

  /** Returns the agents that have gaps, each with the second at which its last gap ends. */
  gaps(): Map<string, number> {
    const ends = [...this.#processes.values()].flatMap(({ agent, gaps }) =>
      gaps.map(({ second }) => [agent, second] as const),
    )
    return new Map(ends.sort(([, a], [, b]) => a - b))
  }

  /** Returns the totals of all processes, also of those that were lost before anybody listened. */
  counts(): Counts {
    const processes = [...this.#processes.values()]
    return countsBy((key) => sum(processes, ({ counts }) => counts[key]))
  }

  /** Returns the latencies in the last reports of these agents together. */
  lastLatencies(agents: readonly string[]): FineHistogram | undefined {
    return sumOfHistograms(agents.map((agent) => this.#heard.get(agent)?.last.histogram))
  }

  /** Returns the second of the load up to which an agent's work is known. */
  endOf(agent: string): number {
    return this.#ends.get(agent) ?? 0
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

  /** Returns the second at which the lines end. All of `awaited` have reported up to it, so the end shows no false dip. */
  until(awaited: readonly string[]): number {
    const end =
      awaited.length > 0 ? Math.min(...awaited.map((agent) => this.endOf(agent))) : Math.max(0, ...this.#ends.values())
    const whole = this.step * Math.floor((end + JITTER) / this.step)
    return end - whole >= LAST_ROW_REPORTS_MIN * this.#reportSeconds ? end : whole
  }

  /** Returns the rows of all agents together, up to the second `until`. */
  total(until: number): TimedWork[] {
    return this.#rows.rows(this.#rows.names, until)
  }

  /**
   * Returns a line for each agent, or one for all if they are many. Null before the first row. `from`: when the load began, on the
   * report's clock.
   */
  series(sequence: number, from: number, until: number): StageSeries | null {
    if (until === 0) return null

    const all = this.#rows.names.map((name) => ({
      name,
      start: 0,
      rows: this.#rows
        .rows([name], until)
        .map(({ maxNs = 0, ...row }) => ({ ...row, p50Us: 0, p99Us: 0, maxUs: maxNs / 1000 })),
    }))
    return stageSeries(sequence, from, all, this.step, (value) => Number(value.toPrecision(5)))
  }

  #lineOf(agent: string): string {
    return this.#hasOwnLines ? agent : ALL
  }

  #isLong({ from, second }: Pick<TimedWork, 'from' | 'second'>): boolean {
    return second - from > this.#gapSeconds
  }

  /** A process that has come back begins with a gap too, because only its samples say when it began. */
  #processOf(peer: string, agent: string): Process {
    return this.#processes.getOrInsertComputed(peer, () => ({ agent, until: 0, counts: NOTHING, gaps: [] }))
  }

  /** Notes that a process had the totals `counts` at `second`, and returns what it has done since the last call. */
  #advance(process: Process, second: number, counts: Counts): TimedWork {
    // fio starts again from 0 after its ramp time.
    const grown = countsBy((key) => Math.max(0, counts[key] - process.counts[key]))
    const work = { from: Math.min(process.until, second), second, ...grown }

    process.until = second
    process.counts = countsBy((key) => counts[key])
    this.#ends.set(process.agent, Math.max(second, this.endOf(process.agent)))
    return work
  }

  #addGap(process: Process, gap: TimedWork): void {
    this.#rows.add(this.#lineOf(process.agent), gap)
    process.gaps = [...process.gaps, gap].slice(-GAPS_MAX)
    this.hasMissed = true
  }
}

/**
 * Tells whether a progress report is older than `last`: it has fewer seconds, and no more operations. Such a report may come again after a
 * change of the followed agent.
 */
export function isOutdated(report: Pick<StageProgress, 'seconds' | 'ops'>, last: typeof report): boolean {
  return report.seconds < last.seconds && report.ops <= last.ops
}

function heardAfter(known: Heard | undefined, last: StageProgress, peer: string): Heard {
  if (known === undefined || last.seconds < known.last.seconds) return { peer, last, older: last, newer: last }

  const isDue = last.seconds - known.newer.seconds >= RECENT_SECONDS - JITTER
  return isDue ? { ...known, last, older: known.newer, newer: last } : { ...known, last }
}

function countsBy(countOf: (key: keyof Counts) => number): Counts {
  return { ops: countOf('ops'), bytes: countOf('bytes'), errors: countOf('errors') }
}

/**
 * Divides the work of a gap among the samples in its time. A sample may reach beyond the gap, and the last one may end a moment before
 * it, so the samples only give the proportions. The counts of the parts add up to those of the gap.
 */
function partsOf(gap: TimedWork, samples: readonly PerfSample[]): TimedWork[] {
  const timeShareOf = ({ from, second }: Pick<TimedWork, 'from' | 'second'>): number =>
    (second - from) / (gap.second - gap.from)
  const parts = samples.flatMap((sample, at): TimedWork[] => {
    const begin = samples[at - 1]?.second ?? 0
    const [from, second] = [Math.max(begin, gap.from), Math.min(sample.second, gap.second)]
    if (second <= from) return []

    const shares = { from: (from - begin) / (sample.second - begin), until: (second - begin) / (sample.second - begin) }
    const counts = countsBy((key) => sample[key] * (shares.until - shares.from))
    return [{ from, second, ...counts, maxNs: sample.maxNs, histogram: sample.histogram, shares }]
  })

  const rest = { from: parts.at(-1)?.second ?? gap.from, second: gap.second }
  if (rest.from < rest.second) {
    const beyond = (key: keyof Counts): number => Math.max(0, gap[key] - sum(parts, (part) => part[key]))
    parts.push({ ...rest, ...countsBy(beyond) })
  }

  const sampled = countsBy((key) => sum(parts, (part) => part[key]))
  return parts.map((part) => ({
    ...part,
    ...countsBy((key) => gap[key] * (sampled[key] > 0 ? part[key] / sampled[key] : timeShareOf(part))),
  }))
}
