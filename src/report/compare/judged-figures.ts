/** The released fields `stages` and `rows`: every figure of the two sides that `--fail-above` judges. Pure. */

import { LISTING_METRICS, metricOf } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { type Decided, differenceOf, isHalvedRate, sampleOf, verdictOf } from './difference.ts'
import { stateOf } from './groups.ts'
import { historyOf } from './history.ts'
import { isImposed, isJudged, nameOfMetric, TOTALS } from './rows.ts'
import type { Sides } from './sides.ts'
import { type Figure, type MatchedStep, measurementIn, ownOp } from './table/matching.ts'
import type { MeasuredRun } from './table/runs.ts'
import { isMix } from './table/steps.ts'
import type { ComparedMeasure, ComparedRow, ComparedStage, JudgedDifference } from './types.ts'

/** Every stage has these beside its own metrics. The values are their names in `rows`. */
const USUAL = { ops: 'ops/s', throughput: 'MiB/s', p50: 'p50 us', p99: 'p99 us', errors: 'errors' }

/** Errors are released as a count. */
function releasedValue(run: MeasuredRun, figure: Figure): number | null {
  const own = figure.step.inRuns.get(run)
  if (own !== undefined && figure.metric === 'errors')
    return own.operations.get(ownOp(own, figure.op ?? ''))?.errors ?? null

  return measurementIn(run, figure)?.value ?? null
}

function hasOperation(run: MeasuredRun, { step, op }: Omit<Figure, 'metric'>): boolean {
  return releasedValue(run, { step, op, metric: 'errors' }) !== null
}

/**
 * Returns the `rows` of `--json` for one load: the rates, p50, p99 and errors in the oldest and the newest run, with their ratios, for each
 * operation that both runs have.
 */
export function comparedRows(step: MatchedStep, oldest: MeasuredRun, newest: MeasuredRun): ComparedRow[] {
  const common = step.ops.filter((op) => hasOperation(oldest, { step, op }) && hasOperation(newest, { step, op }))

  return common.flatMap((op) =>
    Object.entries(USUAL).map(([metric, measure]) => {
      const base = releasedValue(oldest, { step, op, metric }) ?? 0
      const other = releasedValue(newest, { step, op, metric }) ?? 0
      return { stage: step.name, op, measure, base, other, ratio: base === 0 ? null : other / base }
    }),
  )
}

/**
 * Returns the `stages` of `--json` for one load: for each operation, the figures that at least two runs have, with their values and the
 * change from `sides.base` to `sides.other`. The headline comes first.
 */
export function comparedStages(step: MatchedStep, runs: readonly MeasuredRun[], sides: Sides): ComparedStage[] {
  const { main } = step.newest
  const own = main.filter((name) => metricOf(name)?.ofOp === undefined)
  const mean = isJudged({ step, op: null, metric: 'mean' }, runs) ? ['mean'] : []
  const usual = new Set([
    ...Object.keys(USUAL),
    ...mean,
    ...main.filter((name) => !own.includes(name)),
    ...LISTING_METRICS,
  ])
  // A kind's own headline comes before the usual rows.
  const ofOps = own.includes(main[0] ?? '') ? [...own, ...usual] : [...usual, ...own]

  return [null, ...step.ops].flatMap((op) => {
    const measures = (op === null ? own : ofOps).flatMap((metric) => measureOf({ step, op, metric }, runs, sides) ?? [])
    return measures.length === 0 ? [] : { stage: step.name, op: op ?? 'all', isMeasured: main.length > 0, measures }
  })
}

/**
 * Compares the total rates of a mixed workload; null for other stages. Chance chooses the operations of a mix, so each one's rate varies
 * more than their sum does.
 */
export function comparedTotal(step: MatchedStep, runs: readonly MeasuredRun[], sides: Sides): ComparedStage | null {
  if (!isMix(step.newest) || step.newest.main.length === 0) return null

  const measures = TOTALS.flatMap((metric) => measureOf({ step, op: null, metric }, runs, sides) ?? [])
  return { stage: step.name, op: 'all', isMeasured: true, measures }
}

function measureOf(figure: Figure, runs: readonly MeasuredRun[], sides: Sides): ComparedMeasure | null {
  const { metric } = figure
  const unit = metric === 'errors' ? 'count' : metricOf(metric)?.unit
  const values = runs.map((run) => releasedValue(run, figure))
  const having = runs.filter((_, at) => values[at] !== null)
  if (unit === undefined) return null

  // An older run has the listings, but not their names.
  const plain = { name: nameOfMetric(metric), metric, unit, isJudged: false, values }
  if (
    LISTING_METRICS.includes(metric) &&
    having.length === 1 &&
    runs.filter((run) => hasOperation(run, figure)).length > 1
  ) {
    return { ...plain, change: null, verdict: 'same', answer: 'unknown' }
  }
  if (having.length < Math.min(2, runs.length) || values.every((value) => !value)) return null

  // Each run of a shell loop has only some loads, so the ends of a history are the first and the last run that have the figure.
  // If a group lacks it, such runs are compared too, but not judged.
  const isInBoth = [sides.base, sides.other].every((side) => sampleOf(figure, side.runs) !== null)
  const inHistory = sides.history.filter((run) => releasedValue(run, figure) !== null)
  const own = inHistory.length > 1 ? inHistory : having
  const before = isInBoth ? sides.base.runs : own.slice(0, 1)
  const after = isInBoth ? sides.other.runs : own.slice(-1)
  if (metric === 'errors') return { ...plain, ...changeOfErrors(figure, before, after) }

  const base = sampleOf(figure, before)
  const other = sampleOf(figure, after)
  if (base === null || other === null) return null

  // From five runs on, levels are compared. Half the rate of the oldest run still fails, even if that run was an outlier.
  const ends = differenceOf(figure, base, other, 1)
  const history = historyOf(figure, sides.history)
  const levels = history?.scatter && !isHalvedRate(metric, 1 + (ends.change ?? 0)) ? history : null
  const decided = levels?.run ?? ends

  const compared = [...before, ...after]
  const isOpen = isImposed(figure, compared) || (stateOf(sides.other) === 'failed' && decided.answer !== 'worse')

  return {
    ...plain,
    isJudged: (isInBoth || own === inHistory) && isJudged(figure, compared),
    ...releasedOf(metric, decided),
    answer: isOpen ? 'unknown' : decided.answer,
    ...(levels?.level && { level: { ...releasedOf(metric, levels.level), hasRecovered: levels.hasRecovered } }),
  }
}

function releasedOf(metric: string, decided: Decided): JudgedDifference {
  const { change, noise, mayBeOfFormat } = decided
  return {
    change,
    ...(mayBeOfFormat && { mayBeOfFormat }),
    ...(noise !== null && { noise }),
    verdict: verdictOf(metric, decided),
  }
}

function changeOfErrors(figure: Figure, ...sides: readonly (readonly MeasuredRun[])[]): JudgedDifference {
  const [before = 0, after = 0] = sides.map((runs) => sum(runs, (run) => releasedValue(run, figure) ?? 0) / runs.length)
  const change = before === 0 ? null : after / before - 1
  const answer = before === after ? 'same' : 'unknown'

  return { change, verdict: verdictOf('errors', { answer, change, noise: null }) }
}
