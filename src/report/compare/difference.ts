/** The one place that decides whether a figure is better, worse or the same in one set of runs as in another: for rows, trends and `--fail-above`. Pure. */

import { hasTooFew, metricOf } from '../../criteria/mod.ts'
import {
  type Estimate,
  estimateOf,
  type Interval,
  intervalOf,
  pairedRatio,
  pooledRatio,
  type Scatter,
  scatterOf,
  sharedRatio,
  singleEstimate,
  typicalOf,
  unpooledRatio,
} from './statistics.ts'
import { type Figure, measurementIn } from './table/matching.ts'
import { isSound, type MeasuredRun } from './table/runs.ts'
import { isMeanOfSlices, LOGGED } from './table/slices.ts'
import { calmest, type MeasuredStep, type Measurement } from './table/steps.ts'
import type { Difference, Finding, Source } from './types.ts'

/** Figures are the same if the whole interval lies within this share. */
export const SAME_WITHIN = 0.05
/** Of a 95 % interval. */
export const CHANCE = 0.05
/** For `--fail-above`. Half of each is on the worse side: 1 false alarm in 100, or from the seconds of single runs 1 in 200. */
const ALARM_CHANCES: Readonly<Record<Source, number>> = { runs: 0.02, repeat: 0.02, seconds: 0.01 }
/** From the weakest. */
const SOURCES = [undefined, 'seconds', 'repeat', 'runs'] as const

interface Sourced extends Estimate {
  readonly source: Source
  /** Its error comes from all runs of a history. */
  readonly isShared?: true
}

/** One figure in a set of runs. */
export interface Sample {
  readonly value: number
  /** Null if nothing shows how much it varies. */
  readonly estimate: Sourced | null
  /** One for each run. */
  readonly measurements: readonly Measurement[]
  /** In the run with the oldest result format. */
  readonly step: MeasuredStep | undefined
  /** The client was disturbed in all its runs. */
  readonly isDisturbed?: boolean
  /** It is a percentile, and all its runs together have too few operations for that. */
  readonly hasFewOps?: boolean
}

export interface Decided extends Difference {
  /** The change that equal runs only reach as often as `--fail-above` may raise a false alarm. */
  readonly noise: number | null
  /** The runs counted in different ways. */
  readonly mayBeOfFormat: boolean
}

/** Returns the runs whose figures count: those that neither failed nor were stopped, or all runs if there are no such runs. */
export function countedRuns(runs: readonly MeasuredRun[]): readonly MeasuredRun[] {
  return runs.some(isSound) ? runs.filter(isSound) : runs
}

/**
 * Returns the geometric mean of a figure over these runs, with an estimate of its error. Failed and stopped runs are left out unless there
 * are no others, and so are runs with a disturbed client. Null if none of the remaining runs has the figure.
 */
export function sampleOf(figure: Figure, runs: readonly MeasuredRun[]): Sample | null {
  const having = countedRuns(runs).flatMap((run) => {
    const [step, measurement] = [figure.step.inRuns.get(run), measurementIn(run, figure)]
    return step && measurement ? { step, measurement, interference: step.interference } : []
  })
  const counted = calmest(having)
  const [step] = counted.map((one) => one.step).sort((a, b) => a.counting.generation - b.counting.generation)
  if (step === undefined) return null

  const measurements = counted.map(({ measurement }) => measurement)
  const value = typicalOf(measurements.map((one) => one.value))
  return {
    value,
    estimate: value > 0 ? bestEstimate(value, measurements) : null,
    measurements,
    step,
    isDisturbed: step.interference !== null,
    hasFewOps: hasTooFew(figure.metric, measurements),
  }
}

/**
 * Returns `value`, which is above 0, as a sample whose error comes from `scatter`, the noise among all runs over time. `variance`: 1 if the
 * value is that of one run, 1/4 if it is the mean of four.
 */
export function sampleInHistory(value: number, scatter: Scatter, variance: number, step?: MeasuredStep): Sample {
  const { deviation, freedom } = scatter
  const estimate = { ...singleEstimate(value), error: deviation * Math.sqrt(variance), freedom }

  return {
    value: Number(value.toPrecision(13)),
    estimate: { ...estimate, source: 'runs', isShared: true },
    measurements: [],
    step,
  }
}

function bestEstimate(value: number, measurements: readonly Measurement[]): Sourced | null {
  const values = measurements.map((one) => one.value)
  const [only] = measurements
  if (only === undefined || values.length > 1) return { ...estimateOf(value, values), source: 'runs' }
  if (only.repeats.length > 1) return { ...estimateOf(value, only.repeats), source: 'repeat' }

  // The log may have another column than the metric, so it only gives the error.
  const slices = only.slices.at(-1)
  return slices === undefined ? null : ofSeconds({ ...estimateOf(value, slices), mean: Math.log(value) }, only.name)
}

function ofSeconds(estimate: Estimate, metric: string): Sourced {
  return { ...estimate, error: isMeanOfSlices(metric) ? estimate.error : scatterOf(estimate), source: 'seconds' }
}

function ratioOf(base: Sample, other: Sample, metric: string): Sourced | null {
  if (base.value <= 0 || other.value <= 0) return null

  const before = base.estimate
  const after = other.estimate
  if (before === null || after === null || before.source !== after.source) return ratioOfUnlike(base, other)
  if (before.isShared) return { ...sharedRatio(before, after), source: 'runs' }
  if (before.source === 'runs') return { ...unpooledRatio(before, after), source: 'runs' }
  if (before.source === 'repeat') return { ...pooledRatio(before, after), source: 'repeat' }

  // Each slice is compared with the same slice of the other run, because all runs may start slowly.
  const cuts = [base, other].map(({ measurements }) => measurements[0]?.slices ?? [])
  const finest = Math.min(...cuts.map(({ length }) => length)) - 1
  return ofSeconds(pairedRatio(other.value / base.value, cuts[0]?.[finest] ?? [], cuts[1]?.[finest] ?? []), metric)
}

/** A single run varies at least as much as the runs of the other side do, however steady its seconds are. */
function ratioOfUnlike(base: Sample, other: Sample): Sourced | null {
  const isBaseStronger = SOURCES.indexOf(base.estimate?.source) > SOURCES.indexOf(other.estimate?.source)
  const strong = isBaseStronger ? base.estimate : other.estimate
  const weak = isBaseStronger ? other.estimate : base.estimate
  if (strong === null || strong.source === 'seconds') return null
  if (weak === null && strong.freedom < 2) return null

  if (weak !== null && weak.error > scatterOf(strong)) {
    return { ...(isBaseStronger ? unpooledRatio(strong, weak) : unpooledRatio(weak, strong)), source: weak.source }
  }
  const ratio = isBaseStronger
    ? pooledRatio(strong, singleEstimate(other.value))
    : pooledRatio(singleEstimate(base.value), strong)
  return { ...ratio, source: strong.source }
}

/** Tells whether a change by `ratio` halves a rate, or doubles the time for a fixed amount of work. No such loss passes `--fail-above`. */
export function isHalvedRate(metric: string, ratio: number): boolean {
  const { isRate = false, better } = metricOf(metric) ?? {}
  return isRate && (better === 'lower' ? 1 / ratio : ratio) <= 0.5 + 1e-9
}

/**
 * Decides whether a figure is better, worse or the same in `other` as in `base`, or whether the runs can't tell, and returns that with the
 * change and its 95 % interval.
 * `tests`: the number of differences in the comparison, of which some would look real by chance. It only makes `isSure` stricter.
 * `tries`: the number of ways in which this figure was compared. It widens every interval.
 */
export function differenceOf(
  { metric }: Pick<Figure, 'metric'>,
  base: Sample,
  other: Sample,
  tests: number,
  tries = 1,
): Decided {
  const ratio = base.value === other.value ? 1 : other.value / base.value
  const estimate = ratioOf(base, other, metric)
  const mayBeOfFormat = countDifferently(base.step, other.step)

  const intervalAt = (chance: number): Interval | null => estimate && intervalOf(estimate, chance / tries)
  const alarmChance = ALARM_CHANCES[estimate?.source ?? 'seconds']
  const interval = intervalAt(CHANCE)

  const isObvious = isObviousChange(metric, ratio, interval)
  let answer = isObvious && interval === null ? directionOf(metric, ratio) : findingIn(metric, interval)
  if (base.value === 0 && other.value === 0) answer = 'same'
  // The formats may hide a change, or explain it.
  if (mayBeOfFormat) answer = 'unknown'

  // What is sure also raises an alarm, so the first sentence never claims more than the exit code.
  const strict = intervalAt(Math.min(CHANCE / tests, alarmChance))
  const isProven = (strict !== null && excludesOne(strict)) || (isObvious && areApart(base, other))

  return {
    change: Number.isFinite(ratio) ? ratio - 1 : null,
    interval: interval && { low: interval.low - 1, high: interval.high - 1 },
    source: estimate?.source ?? null,
    answer,
    isSure: isChange(answer) && isProven,
    noise: noiseOf(ratio, intervalAt(alarmChance)),
    mayBeOfFormat,
  }
}

function countDifferently(a: MeasuredStep | undefined, b: MeasuredStep | undefined): boolean {
  return a !== undefined && b !== undefined && a.counting.generation !== b.counting.generation
}

/** Tells whether a relative change, up or down, is larger than the `noise` of a decision. A `change` of null rose from 0, and always is. */
export function exceedsNoise(change: number | null, noise: number | null): boolean {
  return change === null || Math.abs(change) > (noise ?? 0)
}

/** Tells whether an interval of relative changes includes 0, so that the change may be chance. False if there is no interval. */
export function includesZero(interval: Interval | null): boolean {
  return interval !== null && interval.low <= 0 && interval.high >= 0
}

/** Tells whether the answer is "better" or "worse", as opposed to the same or unknown. */
export function isChange(answer: Finding | undefined): answer is 'better' | 'worse' {
  return answer === 'better' || answer === 'worse'
}

function isObviousChange(metric: string, ratio: number, interval: Interval | null): boolean {
  const smaller = Math.min(ratio, 1 / ratio)
  if (smaller === 0 || isHalvedRate(metric, ratio) || isHalvedRate(metric, 1 / ratio)) return true

  // A longer run would give no interval for a figure that a stage measures only once.
  return interval === null && LOGGED[metric] === undefined && metricOf(metric)?.ofOp === undefined && smaller <= 0.5
}

function findingIn(metric: string, interval: Interval | null): Finding {
  if (interval === null) return 'unknown'
  if (interval.low >= 1 - SAME_WITHIN && interval.high <= 1 + SAME_WITHIN) return 'same'
  return excludesOne(interval) ? directionOf(metric, interval.low) : 'unknown'
}

/** Tells whether a change by the factor `ratio` (new divided by old) is better or worse for this metric. */
export function directionOf(metric: string, ratio: number): 'better' | 'worse' {
  return ratio > 1 === (metricOf(metric)?.better === 'higher') ? 'better' : 'worse'
}

function excludesOne({ low, high }: Interval): boolean {
  return low > 1 || high < 1
}

/** Every run of one side is above every run of the other, so no single outlier makes the difference. */
function areApart(base: Sample, other: Sample): boolean {
  const before = base.measurements.map(({ value }) => value)
  const after = other.measurements.map(({ value }) => value)
  return Math.min(...before) > Math.max(...after) || Math.min(...after) > Math.max(...before)
}

/** The change at which the interval would just reach 0. */
function noiseOf(ratio: number, interval: Interval | null): number | null {
  if (interval === null) return null
  return ratio < 1 ? 1 - ratio / interval.high : ratio / interval.low - 1
}
