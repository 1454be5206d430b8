/**
 * Rates and latencies of the running stage over time, as rows of a chart. No clock. There are two sources:
 * - `add` takes a progress report. It has the process's totals, and usually a row with the latencies since its last report.
 * - `fill` takes an edition: a process's results so far, with all its samples.
 *
 * If reports are missing, the totals still say how much was done. A short time gets one row with those counts. A long time is a gap: it shows
 * the average rate until an edition fills it.
 */

import { type StageSeries, stageSeries } from '../../report/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { type FineHistogram, sumOfHistograms } from '../../work/results/fine-histogram.ts'
import { EMPTY_SAMPLE, type PerfSample, type Row } from '../../work/results/rows.ts'
import type { StageProgress } from '../../work/types.ts'
import { reportSecondsOf } from '../control/totals.ts'
import { JITTER, LiveRows } from './live-rows.ts'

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

type Counts = Pick<Row, 'ops' | 'bytes' | 'errors'>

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
export interface EditionWork {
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
  /** The times of which only the counts are known. They aren't in the rows yet. */
  gaps: Row[]
}

/** An agent's last report. Its recent work is what it has done since `windowStart`, which moves on to `nextWindowStart` every 4 s. */
interface Reports {
  readonly peer: string
  readonly last: StageProgress
  readonly windowStart: StageProgress
  readonly nextWindowStart: StageProgress
}

export class StageSamples {
  /** A process wasn't heard for some time, as before `--attach`. So an agent that has stopped may have done more than was heard. */
  hasMissed = false
  /** By peer ID. */
  readonly #processes = new Map<string, Process>()
  /** By name: the second up to which any process of the agent is known. */
  readonly #ends = new Map<string, number>()
  readonly #reports = new Map<string, Reports>()
  readonly #reportSeconds: number
  /** A longer time without reports is a gap. A shorter one just lacks its latencies. */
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
  add(agent: string, progress: StageProgress, peer = agent): Row | null {
    const known = this.#reports.get(agent)
    const ofSameProcess = known?.peer === peer ? known : undefined
    if (progress.seconds === 0 || (ofSameProcess !== undefined && isOutdated(progress, ofSameProcess.last))) return null

    this.#reports.set(agent, withReport(ofSameProcess, progress, peer))
    const process = this.#processOf(peer, agent)
    // An edition may have told this time already.
    if (isOutdated(progress, { seconds: process.until, ops: process.counts.ops })) return null

    const work = this.#advance(process, progress.seconds, progress)
    const { row } = progress
    const added = row === undefined ? NOTHING : this.#addReported(agent, row, work.from)
    const isRowWhole = row !== undefined && row.from <= work.from + JITTER
    if (isRowWhole) return work

    // Reports were lost before this row, or the stage has no rows. Only the counts of that time are known.
    const missedUntil = row?.from ?? work.second
    const missed = { ...work, ...countsBeyond(work, added), second: missedUntil, warm: row?.warm === true }
    this.#addMissed(process, missed)
    return this.#isGap(missed) ? null : work
  }

  /** Adds the part of a row that is new. An agent repeats its last report while it waits for a command, and an edition may be ahead. */
  #addReported(agent: string, row: Row, knownUntil: number): Counts {
    if (row.second <= knownUntil) return NOTHING

    const track = { start: 0, samples: [row], usualSeconds: this.#reportSeconds }
    return this.#rows.add(
      this.#lineOf(agent),
      track,
      row.from < knownUntil - JITTER ? knownUntil : row.from,
      row.second,
    )
  }

  /** Fills the gaps of a process with its samples. If it has worked on since its last report, it adds that time too. */
  fill(edition: EditionWork): void {
    const process = this.#processOf(edition.peer, edition.agent)
    if (this.#isGap({ from: process.until, second: edition.second }))
      this.#addMissed(process, this.#advance(process, edition.second, edition.counts))

    // An edition covers a gap unless it ends long before the gap does.
    const covered = process.gaps.filter(({ second }) => !this.#isGap({ from: edition.second, second }))
    if (covered.length === 0) return

    const samples = edition.samples()
    const sampledUntil = samples.at(-1)?.second ?? 0
    process.gaps = process.gaps.filter((gap) => !covered.includes(gap))
    for (const gap of covered) {
      const added = this.#rows.add(this.#lineOf(edition.agent), { start: 0, samples }, gap.from, gap.second)
      const rest = { ...gap, ...countsBeyond(gap, added), from: Math.max(gap.from, sampledUntil) }
      if (rest.second - rest.from > JITTER) this.#addRow(process, rest)
    }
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
    return sumOfHistograms(agents.map((agent) => this.#reports.get(agent)?.last.row?.histogram))
  }

  /** Returns the second of the load up to which an agent's work is known. */
  endOf(agent: string): number {
    return this.#ends.get(agent) ?? 0
  }

  /** Returns what an agent has done in the last 4 to 8 s. Null until it has been heard for long enough. */
  recent(agent: string): RecentWork | null {
    const reports = this.#reports.get(agent)
    // The two are the same report until the window has moved once.
    if (reports === undefined || reports.windowStart === reports.nextWindowStart) return null

    const grown = (read: (one: StageProgress) => number): number =>
      Math.max(0, read(reports.last) - read(reports.windowStart))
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
  total(until: number): Row[] {
    return this.#rows.rows(this.#rows.names, this.#gapsOf(ALL), until)
  }

  /** Returns a line for each agent, or one for all if they are many; null before the first row. `from`: the load's start in the report. */
  series(sequence: number, from: number, until: number): StageSeries | null {
    if (until === 0) return null

    const agents = this.#rows.names.map((name) => ({
      name,
      start: 0,
      samples: this.#rows.rows([name], this.#gapsOf(name), until),
    }))
    return stageSeries({ sequence, from, step: this.step, rows: this.total(until), agents })
  }

  #gapsOf(line: string): Row[] {
    return [...this.#processes.values()].flatMap(({ agent, gaps }) => (line === ALL || line === agent ? gaps : []))
  }

  #lineOf(agent: string): string {
    return this.#hasOwnLines ? agent : ALL
  }

  #isGap({ from, second }: Pick<Row, 'from' | 'second'>): boolean {
    return second - from > this.#gapSeconds
  }

  /** A process that has come back begins with a gap too, because only its samples say when it began. */
  #processOf(peer: string, agent: string): Process {
    return this.#processes.getOrInsertComputed(peer, () => ({ agent, until: 0, counts: NOTHING, gaps: [] }))
  }

  /** Notes that a process had the totals `counts` at `second`, and returns what it has done since the last call. */
  #advance(process: Process, second: number, counts: Counts): Row {
    // fio starts again from 0 after its ramp time.
    const grown = countsBeyond(counts, process.counts)
    const work = { ...EMPTY_SAMPLE, ...grown, from: Math.min(process.until, second), second }

    process.until = second
    process.counts = countsBy((key) => counts[key])
    this.#ends.set(process.agent, Math.max(second, this.endOf(process.agent)))
    return work
  }

  /** Adds a time of which only the counts are known: as a row if it is short, or else as a gap. */
  #addMissed(process: Process, missed: Row): void {
    if (!this.#isGap(missed)) {
      this.#addRow(process, missed)
      return
    }

    this.#rows.reach(this.#lineOf(process.agent), missed.second)
    this.hasMissed = true
    if (process.gaps.push(missed) > GAPS_MAX) this.#addRow(process, process.gaps.shift() as Row)
  }

  #addRow({ agent }: Process, row: Row): void {
    this.#rows.add(this.#lineOf(agent), { start: 0, samples: [row] }, row.from, row.second)
  }
}

/**
 * Tells whether a progress report is older than `last`: it has fewer seconds, and no more operations. Such a report may come again after a
 * change of the followed agent.
 */
export function isOutdated(report: Pick<StageProgress, 'seconds' | 'ops'>, last: typeof report): boolean {
  return report.seconds < last.seconds && report.ops <= last.ops
}

function withReport(known: Reports | undefined, last: StageProgress, peer: string): Reports {
  if (known === undefined || last.seconds < known.last.seconds)
    return { peer, last, windowStart: last, nextWindowStart: last }

  const isDue = last.seconds - known.nextWindowStart.seconds >= RECENT_SECONDS - JITTER
  return isDue ? { ...known, last, windowStart: known.nextWindowStart, nextWindowStart: last } : { ...known, last }
}

function countsBy(countOf: (key: keyof Counts) => number): Counts {
  return { ops: countOf('ops'), bytes: countOf('bytes'), errors: countOf('errors') }
}

function countsBeyond(all: Counts, part: Counts): Counts {
  return countsBy((key) => Math.max(0, all[key] - part[key]))
}
