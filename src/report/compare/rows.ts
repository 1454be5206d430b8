/** Chooses the figures that a comparison shows, and gives each a cell for every column. Pure. */

import { LISTING_METRICS, metricOf } from '../../criteria/mod.ts'
import { countsInTotals } from '../../work/operations.ts'
import { CHANCE, differenceOf, type Sample, sampleInHistory, sampleOf } from './difference.ts'
import { type Group, stateOf } from './groups.ts'
import { type History, historyOf } from './history.ts'
import { intervalOf } from './statistics.ts'
import { type Figure, type MatchedStep, measurementIn, ownOp } from './table/matching.ts'
import type { MeasuredRun } from './table/runs.ts'
import { isMix } from './table/steps.ts'
import type { Difference, TableCell, TableRow } from './types.ts'

interface ChosenFigure extends Figure {
  readonly role: TableRow['role']
}

export interface GridRow extends ChosenFigure {
  /** One for each column. Null also for a percentile with too few operations, so that no sentence quotes it. */
  readonly samples: readonly (Sample | null)[]
  readonly cells: TableRow['cells']
  /** Null unless `--fail-above` judges five or more runs of one test. */
  readonly history: History | null
}

export interface Grid {
  /** The baseline first. */
  readonly columns: readonly Group[]
  readonly rows: readonly GridRow[]
  /** How many differences the first sentence can choose from. */
  readonly tests: number
}

const NAMES: Readonly<Record<string, string>> = { ops: 'IOPS', throughput: 'Throughput', errors: 'Errors' }
/** The rates of a mix as a whole. */
const TOTALS = ['ops', 'throughput']
/** Mean sizes that differ by a smaller factor are one size. */
const SAME_SIZE = 1.002
const OTHER_SIZE = 1.1

/** Returns the name of a metric in a comparison's table and in `--json`: "IOPS", "Throughput", "p99". */
export function nameOfMetric(metric: string): string {
  return NAMES[metric] ?? metricOf(metric)?.title ?? metric
}

/** Tells whether a row of a comparison belongs to a measured stage, and not to one that only prepares or cleans up. */
export function isMeasured({ role }: Pick<TableRow, 'role'>): boolean {
  return role !== 'setup'
}

/** Tells whether a row of a comparison is measured, and says something that no other row says. */
export function isTelling({ role }: Pick<TableRow, 'role'>): boolean {
  return role === 'headline' || role === 'further'
}

/**
 * Builds the table of a comparison: a row for each figure, with its value in each column and its difference from the first column.
 * `history`: the runs of one test over time, if there are such. `isOfRuns`: they are the columns, so from five runs on, the intervals come
 * from the noise among them, and the baseline is their oldest level.
 */
export function gridOf(
  steps: readonly MatchedStep[],
  columns: readonly Group[],
  history: readonly MeasuredRun[],
  isOfRuns: boolean,
): Grid {
  const figures = steps.flatMap(figuresOf)
  const pairs = (columns.length * (columns.length - 1)) / 2
  const telling = Math.max(1, figures.filter(isTelling).length)
  const tests = Math.max(1, pairs * telling)

  const rows = figures.map((figure): GridRow => {
    const own = historyOf(figure, history, telling)
    return { ...figure, ...cellsOf(figure, columns, isOfRuns ? own : null, tests), history: own }
  })

  // Later runs often find their objects prepared.
  const shown = rows.filter((row) => isMeasured(row) || row.cells.filter((cell) => cell !== null).length > 1)
  return { columns, rows: shown, tests }
}

function cellsOf(
  figure: ChosenFigure,
  columns: readonly Group[],
  history: History | null,
  tests: number,
): Pick<GridRow, 'samples' | 'cells'> {
  const scatter = history?.scatter
  const all = columns.map(({ runs }) => {
    const sample = sampleOf(figure, runs)
    if (!scatter || !sample || sample.value <= 0) return sample
    return { ...sample, ...sampleInHistory(sample.value, scatter, 1, sample.step) }
  })
  const samples = all.map((sample) => (sample?.hasFewOps ? null : sample))
  const newest = all.findLastIndex((sample) => sample !== null)

  const differenceAt = (at: number): Difference | null => {
    const [base, other] = [samples[0], samples[at]]
    if (at === 0 || !base || !other || !isMeasured(figure)) return null
    if (!scatter) return differenceOf(figure, base, other, tests)
    return at === newest ? history.newest : differenceOf(figure, history.baseline, other, tests)
  }

  const cells = columns.map((column, at) => {
    const sample = all[at]
    return sample ? cellOf(figure, column, sample, differenceAt(at)) : null
  })
  return { samples, cells }
}

function cellOf({ step }: Figure, column: Group, sample: Sample, decided: Difference | null): TableCell {
  const { value, estimate, hasFewOps } = sample
  const state = stateOf(column)
  // Storage that loses data or refuses requests is often fast, so a failed column is never better or the same.
  const isBelieved = state !== 'failed' || decided?.answer === 'worse'
  // In a loop under one label, each run has its own rows, and one run's doubts don't concern the others.
  const runs = column.runs.filter((run) => step.inRuns.has(run))
  const hasPassed = state === 'doubtful' && stateOf({ ...column, runs }) === 'passed'

  return {
    value,
    interval: estimate && intervalOf(estimate, CHANCE),
    source: estimate?.source ?? null,
    difference: decided && {
      change: decided.change,
      interval: decided.interval,
      source: decided.source,
      answer: isBelieved ? decided.answer : 'unknown',
      isSure: isBelieved && decided.isSure,
    },
    ...(hasFewOps && { hasFewOps }),
    ...(hasPassed && { hasPassed }),
  }
}

/** Converts a row of the grid into the plain data that `--json` and the views get. */
export function tableRowOf({ step, op, metric, role, cells }: GridRow): TableRow {
  const unit = metricOf(metric)?.unit ?? 'count'
  return {
    stage: step.name,
    title: step.title,
    load: step.load,
    op: op ?? 'all',
    metric,
    name: nameOfMetric(metric),
    unit,
    role,
    cells,
  }
}

/**
 * Tells whether `--fail-above` judges this figure: it must be one of its stage's main metrics, and not a rate that the load itself sets.
 * The mean latency also counts in a mix or at a fixed rate, if the p99 does. `runs`: the runs that are compared.
 */
export function isJudged(figure: Figure, runs: readonly MeasuredRun[]): boolean {
  const { step, metric } = figure
  const { main, load } = step.newest
  const isByLatency = main.includes('p99') && (isMix(step.newest) || load.io_rate !== undefined)

  return metric === 'mean' ? isByLatency || main.includes(metric) : main.includes(metric) && !isImposed(figure, runs)
}

/**
 * Tells whether the figure is a rate that the load itself sets, so that it says nothing about the storage: a fixed rate that all runs
 * reached, or the rate of one operation in a mix, which follows from the weights. Always false unless the stage is also judged by its p99.
 */
function isImposed({ step, op, metric }: Figure, runs: readonly MeasuredRun[]): boolean {
  const { isRate, ofOp } = metricOf(metric) ?? {}
  const having = runs.filter((run) => step.inRuns.has(run))
  if (!isRate || ofOp === undefined || !step.newest.main.includes('p99')) return false
  if (having.every((run) => step.inRuns.get(run)?.hasReachedRate)) return true

  // A section of a fio job has no total.
  return (
    op !== null && isMix(step.newest) && having.every((run) => measurementIn(run, { step, op: null, metric: 'ops' }))
  )
}

/** The headline first. */
function figuresOf(step: MatchedStep): ChosenFigure[] {
  const inRuns = [...step.inRuns.values()]
  const main = inRuns.flatMap((one) => one.main)
  if (main.length === 0) return step.ops.map((op) => ({ step, op, metric: 'ops', role: 'setup' }))

  const headline = commonHeadline(step)
  const expected = inRuns.flatMap((one) => one.expected ?? [])
  const runs = [...step.inRuns.keys()]
  const mean = isJudged({ step, op: null, metric: 'mean' }, runs) ? ['mean'] : []
  const metrics = [...new Set([headline, ...mean, ...main, ...expected, ...LISTING_METRICS, 'errors'])].filter(
    (metric) => metricOf(metric) !== undefined,
  )
  const ofStage = metrics.filter(
    (metric) => metricOf(metric)?.ofOp === undefined || (TOTALS.includes(metric) && inRuns.some(isMix)),
  )

  const ops = step.ops.toSorted((a, b) => Number(countsInTotals(b)) - Number(countsInTotals(a)))
  const all: Figure[] = [
    ...ofStage.map((metric) => ({ step, op: null, metric })),
    ...ops.flatMap((op) => metrics.map((metric) => ({ step, op, metric }))),
  ].filter((figure) => !isImposed(figure, runs))

  // A row of zeros only stays if it is all that the stage has to say, as with no broken promises.
  const aboveZero = all.filter((figure) => valuesOf(figure).some((value) => value > 0))
  const shown = aboveZero.length > 0 ? aboveZero : all.filter((figure) => valuesOf(figure).length > 0).slice(0, 1)
  const first = shown.find(({ metric }) => metric === headline) ?? shown[0]

  return shown
    .toSorted((a, b) => Number(b === first) - Number(a === first))
    .map((figure) => {
      if (figure === first && step.newest.entry === null) return { ...figure, role: 'headline' }
      return { ...figure, role: isTwin(figure, shown) ? 'twin' : 'further' }
    })
}

function valuesOf(figure: Figure): number[] {
  return [...figure.step.inRuns.keys()].flatMap((run) => measurementIn(run, figure)?.value ?? [])
}

/** Depth 1 asks for the latency and depth 32 for the rate, but they need one measure. Different sizes compete in throughput. */
function commonHeadline(step: MatchedStep): string {
  const [first = 'ops', ...others] = new Set([...step.inRuns.values()].flatMap(({ headline }) => headline ?? []))
  if (metricOf(first)?.ofOp === undefined) return first
  if (isImposed({ step, op: null, metric: 'ops' }, [...step.inRuns.keys()]))
    return TOTALS.includes(first) ? 'mean' : first
  if (step.ops.some((op) => sizeFactorOf(step, op) > OTHER_SIZE)) return 'throughput'

  // More agents are meant to raise the rate, also at depth 1. A mix and a missed rate are judged by their rate too.
  const hasSameAgents = new Set([...step.inRuns.keys()].map(({ agents }) => agents.length)).size === 1
  const asksForRate = first === 'mean' && (isMix(step.newest) || step.newest.load.io_rate !== undefined)
  if (others.length === 0 && hasSameAgents && !asksForRate) return first

  return [first, ...others].includes('throughput') ? 'throughput' : 'ops'
}

/** The largest size of an operation in any run, divided by the smallest. */
function sizeFactorOf({ inRuns }: MatchedStep, op: string): number {
  const sizes = [...inRuns.values()].flatMap((own) => own.operations.get(ownOp(own, op))?.sizeBytes ?? [])
  return sizes.length === 0 ? 1 : Math.max(...sizes) / Math.min(...sizes)
}

function isTwin(figure: Figure, all: readonly Figure[]): boolean {
  const rates = all.filter(({ op, metric }) => op === figure.op && TOTALS.includes(metric))
  return figure === rates[1] && figure.op !== null && sizeFactorOf(figure.step, figure.op) < SAME_SIZE
}
