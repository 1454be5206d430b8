/** Fits levels to the values of a figure over many runs. It proposes steps and drifts, and `differenceOf` decides which are real. Pure. */

import { medianOf, sum } from '../../shared/numbers.ts'
import { type Decided, differenceOf, exceedsNoise, SAME_WITHIN, type Sample, sampleInHistory } from './difference.ts'
import type { Scatter } from './statistics.ts'
import type { Figure } from './table/matching.ts'
import type { MeasuredStep } from './table/steps.ts'

/** A run that is this many standard deviations away from both neighbours is an outlier. */
const OUTLIER_DEVIATIONS = 6
/** Values that happen to be equal don't prove that there is no noise. */
const DEVIATION_MIN = 0.002
/** The fewest runs that show a change of each kind. */
const LASTS = { step: 2, drift: 4 }

export type Followed = Pick<Figure, 'metric' | 'op'>

/** One run: its index, and the logarithm of its value. */
export interface Point {
  readonly at: number
  readonly y: number
  readonly step: MeasuredStep | undefined
}

/** Runs that only differ by noise. In a drift, `y` is where they end. */
export interface Level {
  readonly y: number
  /** The variance of `y`, if that of one run is 1. */
  readonly variance: number
  readonly points: readonly Point[]
}

export interface Fit extends Scatter {
  /** How one level leads to the next. */
  readonly kind: keyof typeof LASTS
  /** In order of time, without outliers. */
  readonly levels: readonly Level[]
  readonly oldest: Level
  readonly newest: Level
}

/**
 * Divides a figure's values over four or more runs into levels (periods in which runs differ only by noise), without outliers, and returns
 * them with that noise. The levels are joined by jumps, or by a drift if that explains more with fewer changes (by the Bayesian information
 * criterion).
 */
export function fitOf(figure: Followed, all: readonly Point[]): Fit {
  const points = withoutOutliers(all)
  const levels = levelsOf(figure, points)
  const rest = sum(levels, (level) => squaresOf(level.points))
  const steps = fitted('step', levels, rest)

  const drift = bestChange(figure, points, 'drift')
  const costOf = ({ deviation, freedom, levels: { length } }: Fit): number =>
    points.length * Math.log(freedom * deviation ** 2) + 2 * length * Math.log(points.length)
  return drift !== null && costOf(drift) < costOf(steps) ? drift : steps
}

/**
 * Returns these runs as one level, a period of stable performance: the mean of the logarithms of their values, and the variance of that
 * mean relative to that of one run (1/n).
 */
export function levelOf(points: readonly Point[]): Level {
  return { y: meanOf(points), variance: 1 / points.length, points }
}

/**
 * Decides whether the period of runs `to` is better or worse than the period `from`, the same, or too noisy to tell, given the noise of
 * `fit`. `tests` and `tries` correct for multiple comparisons, as in `differenceOf`.
 */
export function compareLevels(figure: Followed, fit: Fit, from: Level, to: Level, tests = 1, tries = 1): Decided {
  const [base, other] = [sampleOfLevel(fit, from, from.points[0]), sampleOfLevel(fit, to, to.points.at(-1))]
  return differenceOf(figure, base, other, tests, tries)
}

/** Returns a level as a sample with the noise of `fit`. `point` only gives its result format. */
export function sampleOfLevel(fit: Fit, { y, variance }: Level, point?: Point): Sample {
  return sampleInHistory(Math.exp(y), fit, variance, point?.step)
}

/**
 * Returns how many possible changes a fit tries in this many runs, by which intervals must be widened. A step and a drift are tried at
 * almost every run, and the best of many fits well by chance.
 */
export function triesIn(runs: number): number {
  return Math.max(1, 2 * runs - 7)
}

/** `rest`: the sum of the squares of what the levels don't explain. */
function fitted(kind: Fit['kind'], levels: readonly Level[], rest: number): Fit {
  const freedom = Math.max(1, sum(levels, ({ points }) => points.length) - levels.length)
  const deviation = Math.max(DEVIATION_MIN, Math.sqrt(rest / freedom))
  const [oldest = levelOf([])] = levels

  return { kind, levels, oldest, newest: levels.at(-1) ?? oldest, deviation, freedom }
}

/** The distances between neighbours give an estimate of the noise that steps and outliers don't disturb. */
function withoutOutliers(points: readonly Point[]): readonly Point[] {
  const distances = points.slice(1).map(({ y }, at) => Math.abs(y - (points[at]?.y ?? 0)))
  // The median distance of normal values is 0.95 standard deviations. That of a few is too often much less.
  const far = Math.max(SAME_WITHIN, OUTLIER_DEVIATIONS * medianOf(distances) * (1 + 5 / points.length))

  return points.filter(({ y }, at) => {
    const gaps = [points[at - 1], points[at + 1]].flatMap((other) => (other === undefined ? [] : y - other.y))
    return !gaps.every((gap) => gap > far) && !gaps.every((gap) => gap < -far)
  })
}

/** Cuts the points at their clearest step, and then each side again. */
function levelsOf(figure: Followed, points: readonly Point[]): Level[] {
  const sides = bestChange(figure, points, 'step')?.levels
  return sides?.flatMap((side) => levelsOf(figure, side.points)) ?? [levelOf(points)]
}

/**
 * The least squares fit of a level that changes from one point on; null if noise explains it. The shape u is 0 before that point,
 * and then 1, 1, 1 for a step or 1, 2, 3 for a drift. Its sums grow from the end, so that all points are tried in linear time.
 */
function bestChange(figure: Followed, points: readonly Point[], kind: Fit['kind']): Fit | null {
  const { length } = points
  const mean = meanOf(points)
  let [tail, u, uu, uy] = [0, 0, 0, 0]
  let best = { index: 0, explained: 0, slope: 0, last: 0, meanU: 0, squaresOfU: 1 }

  for (let index = length - 1; index >= (kind === 'step' ? LASTS.step : 1); index--) {
    const last = kind === 'step' ? 1 : length - index
    tail += (points[index]?.y ?? 0) - mean
    u += last
    uu += last ** 2
    uy = kind === 'step' ? tail : uy + tail

    const squaresOfU = uu - u ** 2 / length
    const slope = uy / squaresOfU
    if (length - index >= LASTS[kind] && slope * uy > best.explained)
      best = { index, explained: slope * uy, slope, last, meanU: u / length, squaresOfU }
  }
  if (best.index === 0) return null

  // The two variances add up to that of the change.
  const { index, explained, slope, last, meanU, squaresOfU } = best
  const from = {
    y: mean - slope * meanU,
    variance: 1 / length + meanU ** 2 / squaresOfU,
    points: points.slice(0, index),
  }
  const to = { y: from.y + slope * last, variance: last ** 2 / squaresOfU - from.variance, points: points.slice(index) }

  const fit = fitted(kind, [from, to], Math.max(0, squaresOf(points) - explained))
  const { change, noise } = compareLevels(figure, fit, from, to, 1, triesIn(length))
  return exceedsNoise(change, noise) ? fit : null
}

function meanOf(points: readonly Point[]): number {
  return sum(points, ({ y }) => y) / points.length
}

function squaresOf(points: readonly Point[]): number {
  const mean = meanOf(points)
  return sum(points, ({ y }) => (y - mean) ** 2)
}
