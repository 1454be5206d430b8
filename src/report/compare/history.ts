/** One figure over five or more runs of one test: its lasting changes, its noise, and what `--fail-above` compares. Pure. */

import { sum } from '../../shared/numbers.ts'
import { compareLevels, type Followed, fitOf, type Level, levelOf, sampleOfLevel, triesIn } from './changes.ts'
import { countedRuns, type Decided, exceedsNoise, isHalvedRate, type Sample } from './difference.ts'
import type { Scatter } from './statistics.ts'
import { type Figure, measurementIn } from './table/matching.ts'
import type { MeasuredRun } from './table/runs.ts'
import type { MeasuredStep } from './table/steps.ts'
import type { Change } from './types.ts'

/** Fewer runs don't show how much equal runs vary. */
export const RUNS_MIN = 5
/** A step, a drift and the newest run can each fail `--fail-above`, so they share its false alarms. */
const GATE_TRIES = 3

export interface History {
  /** In order of time. If some are sure, it has only those. */
  readonly changes: readonly Change[]
  readonly isSure: boolean
  /** The share by which two equal runs may differ. */
  readonly noise: number
  /** Null if a value is 0: the noise then isn't a share of each value. */
  readonly scatter: Scatter | null
  /** The oldest level. */
  readonly baseline: Sample
  /** The change that the table shows for the newest run: that of its level, if it belongs to a later one than the baseline, or else its own. */
  readonly newest: Decided
  /** The other of those two, and half the rate of the oldest run, even if that run was an outlier. They can fail `--fail-above` too. */
  readonly others: readonly Decided[]
  /** The change of the newest level, if the newest run is surely better again. */
  readonly recoveredFrom: Decided | null
  /** The newest run is surely better than the level before it. */
  readonly hasRecovered: boolean
}

/** Returns the value of a figure in each run; null for runs that lack it, or in which its stage didn't run to the end. */
export function valuesIn(figure: Figure, runs: readonly MeasuredRun[]): (number | null)[] {
  return runs.map((run) => (figure.step.inRuns.get(run)?.isWhole ? (measurementIn(run, figure)?.value ?? null) : null))
}

/**
 * Finds the lasting changes and the noise of a figure over runs in order of time. Failed and disturbed runs are left out, except for the
 * newest. Null if fewer than five values (RUNS_MIN) remain. `tests`: how many figures are examined; with more, a change needs more
 * evidence to be sure.
 */
export function historyOf(figure: Figure, runs: readonly MeasuredRun[], tests = 1): History | null {
  const calm = countedRuns(runs).filter((run) => figure.step.inRuns.get(run)?.interference === null)
  const counted = new Set([...calm, runs.findLast((run) => figure.step.inRuns.has(run))])
  const values = valuesIn(figure, runs).map((value, at) => (counted.has(runs[at]) ? value : null))
  const steps = runs.map((run) => figure.step.inRuns.get(run))

  return historyOfValues(figure, values, tests, steps)
}

/**
 * Finds the lasting changes and the noise in a figure's values, one for each run in order of time. Null if fewer than five (RUNS_MIN) are
 * known. `tests`: how many figures are examined; with more, a change needs more evidence to be sure. `steps` only give the result format of
 * each value.
 */
export function historyOfValues(
  figure: Followed,
  values: readonly (number | null)[],
  tests = 1,
  steps: readonly (MeasuredStep | undefined)[] = [],
): History | null {
  const known = values.flatMap((value, at) => (value === null ? [] : { at, value }))
  if (known.length < RUNS_MIN) return null

  // 0 has no logarithm, so a series with it is shifted by its mean.
  const shift = known.some(({ value }) => value <= 0) ? sum(known, ({ value }) => value) / known.length || 1 : 0
  const valueAt = ({ y }: Level): number => Math.max(0, Number((Math.exp(y) - shift).toFixed(9)))
  const points = known.map(({ at, value }) => ({ at, y: Math.log(value + shift), step: steps[at] }))

  // The newest run is compared with a fit of the runs before it, or its own loss would count as noise.
  const all = fitOf(figure, points)
  const earlier = fitOf(figure, points.slice(0, -1))
  const newest = levelOf(points.slice(-1))
  const hasLevels = all.levels.length > 1

  const isOutlier = all.newest.points.at(-1) !== points.at(-1)
  const levels = isOutlier ? [...all.levels, newest] : all.levels
  const found = levels.slice(1).flatMap((to, at) => {
    const from = levels[at] ?? to
    const { change, noise, answer, isSure } = compareLevels(figure, all, from, to, tests, triesIn(points.length))
    if (answer === 'same' || (to === newest && !exceedsNoise(change, noise))) return []

    const kind: Change['kind'] = to === newest ? 'newest' : all.kind
    return { isSure, change: { kind, since: to.points[0]?.at ?? 0, from: valueAt(from), to: valueAt(to) } }
  })

  const isSure = found.some((one) => one.isSure)
  const scatter = hasLevels ? all : earlier
  const latest = compareLevels(figure, earlier, earlier.newest, newest)
  const hasRecovered = latest.isSure && latest.answer === 'better'

  const run = compareLevels(figure, earlier, earlier.oldest, newest, tests, GATE_TRIES)
  const level = hasLevels ? compareLevels(figure, all, all.oldest, all.newest, tests, GATE_TRIES) : null
  const ends = compareLevels(figure, earlier, levelOf(points.slice(0, 1)), newest, tests)
  const lasting = level === null || hasRecovered ? [] : [level]
  const halved = isHalvedRate(figure.metric, 1 + (ends.change ?? 0)) ? [ends] : []
  const differences = [...(isOutlier ? [run, ...lasting] : [...lasting, run]), ...halved]
  const shown = differences.find(({ answer }) => answer === 'worse') ?? differences[0] ?? run

  return {
    changes: found.filter((one) => one.isSure === isSure).map(({ change }) => change),
    isSure,
    noise: Math.expm1(2 * Math.SQRT2 * scatter.deviation),
    scatter: shift === 0 ? scatter : null,
    baseline: sampleOfLevel(scatter, scatter.oldest, scatter.oldest.points[0]),
    newest: shown,
    others: differences.filter((one) => one !== shown),
    recoveredFrom: hasRecovered ? level : null,
    hasRecovered,
  }
}
