/** Works out the figures of windows from a stream of rows, in one pass for all windows. It judges nothing. Pure. */

import { type Figures, ofMainLoad, type RunSummary, readingIn, type StageSummary } from '../../criteria/mod.ts'
import type { PerfRow } from '../../results/mod.ts'
import type { DecisionLine } from '../../results/reports/plan-record.ts'
import { sum } from '../../shared/numbers.ts'
import type { TimeWindow } from '../../shared/time-window.ts'
import { countsInTotals } from '../../work/operations.ts'
import type { Line } from '../../work/results/row-lines.ts'
import { hasOnlyPercentiles, isTimed } from '../../work/results/work-sum.ts'
import { notesOnPart, notesOnWindow } from './notes.ts'
import { overlapOf, type RunTimes, runTimesOf, spanOfWindow, type TimedStage, workersIn } from './run-times.ts'
import { countsIn, SpanSum } from './span-sum.ts'
import type { ComparedFigures, Span, WindowFigures, WindowPart, Windows } from './types.ts'

/**
 * Timers fire a little late, so the row that should end at 1h may end 2 ms after it. A window that begins at 1h shouldn't get that row.
 * So an overlap doesn't count if it is at most this share of the row and of the window, and at most SLACK_MS_MAX.
 */
const SLACK_SHARE = 0.05
const SLACK_MS_MAX = 100
/** A row may have a few operations from the other side of the warm-up's end, so the rows' count may differ from a stage's by this share. */
const COUNT_SHARE = 0.02

/** The rows of an iteration, or those of them that are in one window. */
interface Sums {
  readonly warmup: SpanSum
  readonly measured: SpanSum
}

/** An iteration that at least one window touches. */
interface Touched {
  readonly stage: TimedStage
  readonly whole: Sums
  readonly inWindows: readonly (Sums & { readonly span: Span })[]
}

const newSums = (): Sums => ({ warmup: new SpanSum(), measured: new SpanSum() })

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
      this.#touched.set(stage.summary.sequence, { stage, whole: newSums(), inWindows })
    }
  }

  /** Takes the next row of all agents together. */
  add(row: PerfRow): void {
    const touched = this.#touched.get(row.sequence)
    if (touched === undefined) return

    const until = row.at + touched.stage.shiftMs
    const time = { from: until - Math.round(1000 * (row.second - row.from)), until }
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

function partOf({ stage, whole: all }: Touched, window: Span, rows: SpanSum, isWarmup: boolean): WindowPart {
  const { summary } = stage
  const cut = { from: Math.max(stage.from, window.from), until: Math.min(stage.until, window.until) }
  const coversStage = overlapOf(stage, window) >= stage.until - stage.from - slackOf(stage, window)
  const hasAllRows = rows.rows > 0 && rows.rows === all.measured.rows && rows.until >= stage.until - SLACK_MS_MAX
  const isWhole = !isWarmup && (coversStage || hasAllRows)

  const span = rows.rows === 0 ? cut : spanWithLostEnd(rows, all, cut, stage)
  const workers = workersIn(stage, span)
  const seconds = (span.until - span.from) / 1000
  // An empty row stands for the time in which an agent was away. If all were, nobody has measured the storage.
  const isSeen = rows.rows > 0 && (workers.agents.length > 0 || rows.work.ops > 0)
  const compared = (line?: Line): ComparedFigures => {
    const whole =
      line === undefined ? figuresOfWhole(all.measured, summary) : all.measured.figuresIn(summary.seconds, line)
    return { window: isWhole ? whole : isSeen ? rows.figuresIn(seconds, line) : null, whole }
  }
  const { loads, kinds } = all.measured.lines

  const slack = slackOf(span, window)
  const part = {
    sequence: summary.sequence,
    stage: summary.name,
    isWarmup,
    from: span.from,
    until: span.until,
    isWidened: !coversStage && (span.from < window.from - slack || span.until > window.until + slack),
    ...workers,
    ...compared(),
    transferred: rows.transferred,
    loads: loads.map((line) => ({ name: line.name, ...compared(line) })),
    kinds: kinds.map((line) => ({ ...line, ...compared(line) })),
  }
  const opsInRows = all.measured.work.ops + all.warmup.work.ops
  return { ...part, notes: notesOnPart(part, { stage, isWhole, opsInRows, isTimed: isTimed(rows.work) }) }
}

/** If all agents were lost, the rows end before the stage does. An absence doesn't shorten the time of a stage, nor that of a window. */
function spanWithLostEnd(rows: SpanSum, all: Sums, cut: Span, { summary }: TimedStage): Span {
  const hasLastRow = rows.until >= Math.max(all.measured.until, all.warmup.until)
  const isEndLost = hasLastRow && summary.counted.length === 0
  return { from: rows.from, until: isEndLost ? Math.max(rows.until, cut.until) : rows.until }
}

/**
 * A window and its whole stage describe the same operations: those of the rows. If the summary has just these, its figures are more exact.
 * Without histograms in the rows, only the summary has true percentiles.
 */
function figuresOfWhole(rows: SpanSum, summary: StageSummary): WindowFigures | null {
  const stored = figuresOfStage(summary)
  if (rows.rows === 0) return stored

  const ofRows = rows.figuresIn(summary.seconds)
  const hasOthers = summary.ops.some(({ unanswered = 0 }) => unanswered > 0) || ofMainLoad(summary) !== summary
  const hasSyncs = summary.ops.length > 1 && !summary.ops.every(({ op }) => countsInTotals(op))
  const isSame = Math.abs((stored?.ops ?? 0) - ofRows.ops) <= COUNT_SHARE * ofRows.ops && !hasOthers && !hasSyncs
  if (stored === null || !(isSame || hasOnlyPercentiles(rows.work))) return ofRows

  // Rows round their maximum up, and no window may have a higher one than its stage.
  return { ...stored, range: ofRows.range, maxUs: Math.max(stored.maxUs ?? 0, ofRows.maxUs ?? 0) || null }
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
    range: null,
    // The oldest formats only have the percentiles of each operation.
    ...(latency('p99') === null &&
      latency('max') !== null && { p50AtMostUs: highest('p50Us'), p99AtMostUs: highest('p99Us') }),
  }
}

function countsOf(ops: readonly Figures[]): Pick<WindowFigures, 'ops' | 'bytes' | 'errors'> {
  return {
    ops: sum(ops, ({ count }) => count),
    bytes: sum(ops, ({ bytes }) => bytes),
    errors: sum(ops, ({ errors }) => errors),
  }
}
