/** Works out the figures of windows from a stream of rows, in one pass for all windows. It judges nothing. Pure. */

import { type Figures, type RunSummary, readingIn, type StageSummary } from '../../criteria/mod.ts'
import type { StageRow } from '../../results/folder/stage-rows.ts'
import type { DecisionLine } from '../../results/reports/plan-record.ts'
import { sum } from '../../shared/numbers.ts'
import type { TimeWindow } from '../../shared/time-window.ts'
import { countsInTotals } from '../../work/operations.ts'
import { notesOnPart, notesOnWindow } from './notes.ts'
import { countsIn, RowSum } from './row-sum.ts'
import { overlapOf, type RunTimes, runTimesOf, spanOfWindow, type TimedStage, workersIn } from './run-times.ts'
import type { LoadInWindow, Span, WindowFigures, WindowPart, Windows } from './types.ts'

/**
 * Timers fire a little late, so the row that should end at 1h may end 2 ms after it. A window that begins at 1h shouldn't get that row.
 * So an overlap doesn't count if it is at most this share of the row and of the window, and at most SLACK_MS_MAX.
 */
const SLACK_SHARE = 0.05
const SLACK_MS_MAX = 100
/** Rows also have the operations of the warm-up that ended after it, so their count may differ from a stage's by this share. */
const COUNT_SHARE = 0.02

/** The rows of an iteration, or those of them that are in one window. */
interface Sums {
  readonly warmup: RowSum
  readonly measured: RowSum
}

/** An iteration that at least one window touches. */
interface Touched {
  readonly stage: TimedStage
  readonly missing: ReadonlySet<string>
  readonly whole: Sums
  readonly inWindows: readonly (Sums & { readonly span: Span })[]
}

const newSums = (): Sums => ({ warmup: new RowSum(), measured: new RowSum() })

export class WindowReader {
  readonly #summary: RunSummary
  readonly #run: RunTimes
  readonly #windows: readonly (Span & { readonly text: string })[]
  readonly #touched = new Map<number, Touched>()

  /** Throws PacelineError USAGE if a window is outside the run. */
  constructor(summary: RunSummary, decisions: readonly DecisionLine[], windows: readonly TimeWindow[]) {
    this.#summary = summary
    this.#run = runTimesOf(summary, decisions)
    this.#windows = windows.map((window) => ({ text: window.text, ...spanOfWindow(window, this.#run) }))

    for (const stage of this.#run.stages.filter(hasLoad)) {
      const inWindows = this.#windows.filter((span) => counts(stage, span)).map((span) => ({ span, ...newSums() }))
      if (inWindows.length === 0) continue

      const missing = new Set(stage.summary.missing)
      this.#touched.set(stage.summary.sequence, { stage, missing, whole: newSums(), inWindows })
    }
  }

  /** Takes the next row: one of all agents together, or in a folder without those, one of any agent. */
  add({ sequence, fromAt, row }: StageRow): void {
    const touched = this.#touched.get(sequence)
    if (touched === undefined || (row.agent !== 'all' && touched.missing.has(row.agent))) return

    const { shiftMs } = touched.stage
    const time = { from: fromAt + shiftMs, until: row.at + shiftMs }
    const part = row.warm ? 'warmup' : 'measured'
    touched.whole[part].add(row, time)
    for (const sums of touched.inWindows) if (counts(time, sums.span)) sums[part].add(row, time)
  }

  /** Returns the figures of the rows so far. */
  windows(): Windows {
    const windows = this.#windows.map((window) => {
      const parts = [...this.#touched.values()].flatMap((touched) => partsOf(touched, window))
      return { ...window, parts, notes: notesOnWindow(window, parts, this.#run, this.#summary) }
    })
    return { run: this.#summary.run, origin: this.#run.measured.from, windows }
  }
}

/** A validation or a plain command has no operations to show. A stage whose agents were lost may have had some. */
function hasLoad({ isMeasured, summary: { ops, watchesPauses, missing, partial } }: TimedStage): boolean {
  return ops.length > 0 || (isMeasured && (watchesPauses || missing.length + partial.length > 0))
}

/** Tells whether a row or a stage counts for a window. */
function counts(time: Span, window: Span): boolean {
  const isInside = time.from >= window.from && time.until <= window.until
  return isInside || overlapOf(time, window) > slackOf(time, window)
}

function slackOf(a: Span, b: Span): number {
  return Math.min(SLACK_MS_MAX, SLACK_SHARE * Math.min(a.until - a.from, b.until - b.from))
}

/** The warm-up and the measured time of an iteration, as far as they are in this window. */
function partsOf(touched: Touched, window: Span): WindowPart[] {
  const sums = touched.inWindows.find(({ span }) => span === window)
  if (sums === undefined) return []

  const hasWarmup = sums.warmup.rows > 0
  const isOnlyWarmup = hasWarmup && sums.measured.rows === 0
  return [
    ...(hasWarmup ? [partOf(touched, window, sums.warmup, true)] : []),
    ...(isOnlyWarmup ? [] : [partOf(touched, window, sums.measured, false)]),
  ]
}

function partOf({ stage, whole: all }: Touched, window: Span, rows: RowSum, isWarmup: boolean): WindowPart {
  const { summary } = stage
  const cut = { from: Math.max(stage.from, window.from), until: Math.min(stage.until, window.until) }
  const coversStage = overlapOf(stage, window) >= stage.until - stage.from - slackOf(stage, window)
  const hasAllRows = rows.rows > 0 && rows.rows === all.measured.rows && rows.until >= stage.until - SLACK_MS_MAX
  // The stage's own figures are more exact than its rows, and older folders have true percentiles only there.
  const isWhole = !isWarmup && (coversStage || hasAllRows)

  const span = rows.rows === 0 ? cut : spanWithLostEnd(rows, all, cut, stage)
  const workers = workersIn(stage, span)
  const seconds = rows.secondsIn(span, cut)
  // An empty row stands for the time in which an agent was away. If all were, nobody has measured the storage.
  const isSeen = rows.rows > 0 && (workers.agents.length > 0 || rows.all.ops > 0)
  const whole = figuresOfStage(summary)
  const ofRows = isSeen ? rows.all.figuresIn(seconds) : null

  const loads = [...all.measured.loads].map(([name, tally]): LoadInWindow => {
    const ofStage = figuresOfEntry(summary, name, tally.ops) ?? tally.figuresIn(summary.seconds)
    const own = isSeen ? rows.loads.get(name)?.figuresIn(seconds) : undefined
    return { name, window: isWhole ? ofStage : (own ?? null), whole: ofStage }
  })

  const slack = slackOf(span, window)
  const part = {
    sequence: summary.sequence,
    stage: summary.name,
    isWarmup,
    from: span.from,
    until: span.until,
    isWidened: !coversStage && (span.from < window.from - slack || span.until > window.until + slack),
    ...workers,
    window: isWhole ? whole : ofRows,
    whole,
    loads,
  }
  const opsInRows = all.measured.all.ops + all.warmup.all.ops
  return { ...part, notes: notesOnPart(part, { stage, isWhole, opsInRows, isTimed: rows.all.isTimed }) }
}

/** If all agents were lost, the rows end before the stage does. An absence doesn't shorten the time of a stage, nor that of a window. */
function spanWithLostEnd(rows: RowSum, all: Sums, cut: Span, { summary }: TimedStage): Span {
  const hasLastRow = rows.until >= Math.max(all.measured.until, all.warmup.until)
  const isEndLost = hasLastRow && summary.counted.length === 0
  return { from: rows.from, until: isEndLost ? Math.max(rows.until, cut.until) : rows.until }
}

/** The figures that the report prints for all operations of an iteration together. */
function figuresOfStage({ ops: every, metrics, seconds }: StageSummary): WindowFigures | null {
  const ops = every.length === 1 ? every : every.filter(({ op }) => countsInTotals(op))
  if (ops.length === 0) return null

  const latency = (name: string): number | null =>
    readingIn(metrics, name, ops.length === 1 ? ops[0]?.op : null)?.value ?? null
  const highest = (key: 'p50Us' | 'p99Us'): number => Math.max(...ops.map((one) => one[key]))
  return {
    ...countsIn(seconds, countsOf(ops)),
    meanUs: latency('mean'),
    p50Us: latency('p50'),
    p99Us: latency('p99'),
    maxUs: latency('max'),
    // The oldest formats only have the percentiles of each operation.
    ...(latency('p99') === null &&
      latency('max') !== null && { p50AtMostUs: highest('p50Us'), p99AtMostUs: highest('p99Us') }),
  }
}

/** The figures that the report prints for a named entry, if that entry is the whole load. `opsInRows`: those of the load. */
function figuresOfEntry({ jobs }: StageSummary, name: string, opsInRows: number): WindowFigures | undefined {
  const job = jobs.find((one) => one.name === name)
  const [only, other] = job?.ops ?? []
  if (job === undefined || only === undefined || other !== undefined || only.count === 0) return undefined
  // A load may have the name of one entry, and contain another without a name.
  if (Math.abs(only.count - opsInRows) > COUNT_SHARE * opsInRows) return undefined

  const { meanUs, p50Us, p99Us, maxUs } = only
  return { ...countsIn(job.seconds, countsOf([only])), meanUs, p50Us, p99Us, maxUs }
}

function countsOf(ops: readonly Figures[]): Pick<WindowFigures, 'ops' | 'bytes' | 'errors'> {
  return {
    ops: sum(ops, ({ count }) => count),
    bytes: sum(ops, ({ bytes }) => bytes),
    errors: sum(ops, ({ errors }) => errors),
  }
}
