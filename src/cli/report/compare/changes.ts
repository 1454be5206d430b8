/** Finds steps and drifts in the values of a metric over many runs, and tells them from noise and from single outliers. Pure. */

import { medianOf, sum } from '../../shared/numbers.ts'

/** Smaller changes are as likely noise. */
export const SAME_SHARE = 0.03
/** Fewer runs don't show how much equal runs vary. */
export const RUNS_MIN = 5
/** A run that is this many standard deviations away from both neighbours is an outlier. */
const OUTLIER_DEVIATIONS = 6
/** Values that happen to be equal don't prove that there is no noise. */
const DEVIATION_MIN = 0.002
/** The plain thresholds are strict enough for this many series. */
const SERIES_COVERED = 4

export interface Change {
  /** `step`: to a new level; `drift`: little by little; `newest`: only the newest run differs, so it may be an outlier. */
  readonly kind: 'step' | 'drift' | 'newest'
  /** Index of the first run that shows it. */
  readonly since: number
  /** The levels before and after it. */
  readonly from: number
  readonly to: number
}

export interface Course {
  /** In order of time. */
  readonly changes: readonly Change[]
  /** The share by which two equal runs may differ. */
  readonly noise: number
}

/** A run's index, and its value on a scale on which equal ratios are equal distances. */
interface Point {
  readonly at: number
  readonly y: number
}

interface Model {
  readonly changes: readonly Change[]
  /** Sum of the squares of what it doesn't explain. */
  readonly rest: number
  /** Its level at the last point. */
  readonly end: number
}

/** `all`: in order of time, null for runs without a value. `series`: how many are searched. Null if there are too few values. */
export function courseOf(all: readonly (number | null)[], series = 1): Course | null {
  const known = all.flatMap((value, at) => (value === null ? [] : { at, value }))
  if (known.length < RUNS_MIN) return null
  // 0 has no logarithm, so a series with it is shifted by its mean.
  const shift = known.some(({ value }) => value <= 0) ? sum(known, ({ value }) => value) / known.length || 1 : 0
  const unscaled = (y: number): number => Number((Math.exp(y) - shift).toFixed(9))
  const points = known.map(({ at, value }) => ({ at, y: Math.log(value + shift) }))
  const usual = withoutOutliers(points)
  const { changes, rest, end } = bestModel(usual, series)
  const freedom = Math.max(1, usual.length - 1 - changes.length)
  const deviation = Math.max(DEVIATION_MIN, Math.sqrt(rest / freedom))
  const newest = points.slice(-1).filter((point) => {
    const chance = threshold(freedom, 3.3, series) * deviation * Math.sqrt(1 + 1 / usual.length)
    return point !== usual.at(-1) && Math.abs(point.y - end) > Math.max(SAME_SHARE, chance)
  })
  const found = [...changes, ...newest.map(({ at, y }): Change => ({ kind: 'newest', since: at, from: end, to: y }))]
  return {
    changes: found.map((one) => ({ ...one, from: unscaled(one.from), to: unscaled(one.to) })),
    noise: Math.expm1(2 * Math.SQRT2 * deviation),
  }
}

/** The distances between neighbours give an estimate of the noise that steps and outliers don't disturb. */
function withoutOutliers(points: readonly Point[]): readonly Point[] {
  const distances = points.slice(1).map(({ y }, at) => Math.abs(y - (points[at]?.y ?? 0)))
  // The median distance of normal values is 0.95 standard deviations. That of a few is too often much less.
  const far = Math.max(SAME_SHARE, OUTLIER_DEVIATIONS * medianOf(distances) * (1 + 5 / points.length))
  return points.filter(({ y }, at) => {
    const gaps = [points[at - 1], points[at + 1]].flatMap((other) => (other === undefined ? [] : y - other.y))
    return !gaps.every((gap) => gap > far) && !gaps.every((gap) => gap < -far)
  })
}

/** Steps, or a drift if that explains more with fewer changes (by the Bayesian information criterion). */
function bestModel(points: readonly Point[], series: number): Model {
  const parts = levelsOf(points, series)
  const steps: Model = {
    changes: parts.slice(1).map((part, at) => ({
      kind: 'step',
      since: part[0]?.at ?? 0,
      from: meanOf(parts[at] ?? []),
      to: meanOf(part),
    })),
    rest: sum(parts, squaresOf),
    end: meanOf(parts.at(-1) ?? []),
  }
  const fit = bestFit(points, 'drift', series)
  if (fit === null) return steps
  const { index, from, to, rest } = fit
  const drift: Model = { changes: [{ kind: 'drift', since: points[index]?.at ?? 0, from, to }], rest, end: to }
  const cost = (model: Model): number =>
    points.length * Math.log(model.rest + 1e-12) + 2 * model.changes.length * Math.log(points.length)
  return cost(drift) < cost(steps) ? drift : steps
}

/** Cuts the points at their clearest step, and then each side again. */
function levelsOf(points: readonly Point[], series: number): (readonly Point[])[] {
  const fit = bestFit(points, 'step', series)
  return fit === null
    ? [points]
    : [points.slice(0, fit.index), points.slice(fit.index)].flatMap((side) => levelsOf(side, series))
}

/**
 * The least squares fit of a level that changes from one point on; null if chance explains it. The shape u is 0 before that point,
 * and then 1, 1, 1 for a step or 1, 2, 3 for a drift. Its sums grow from the end, so that all points are tried in linear time.
 */
function bestFit(points: readonly Point[], kind: 'step' | 'drift', series: number) {
  const { length } = points
  if (length < RUNS_MIN - 1) return null
  const [mean, squares] = [meanOf(points), squaresOf(points)]
  let [tail, u, uu, uy] = [0, 0, 0, 0]
  let best = { index: 0, from: 0, to: 0, rest: squares }
  for (let index = length - 1; index >= (kind === 'step' ? 2 : 1); index--) {
    const count = length - index
    const last = kind === 'step' ? 1 : count
    tail += (points[index]?.y ?? 0) - mean
    u += last
    uu += last ** 2
    uy = kind === 'step' ? tail : uy + tail
    const slope = uy / (uu - u ** 2 / length)
    const [from, rest] = [mean - (slope * u) / length, Math.max(0, squares - slope * uy)]
    if (count >= (kind === 'step' ? 2 : 4) && rest < best.rest) best = { index, from, to: from + slope * last, rest }
  }
  const t = Math.sqrt((squares - best.rest) / Math.max(DEVIATION_MIN ** 2, best.rest / (length - 2)))
  // The more points were tried, the better the best of them fits by chance.
  const isReal = t > threshold(length - 2, 2.7 + 0.3 * Math.log(length), series)
  return isReal && Math.abs(best.to - best.from) >= SAME_SHARE ? best : null
}

/**
 * The value of Student's t that is as rare as `z` standard deviations of a normal distribution; an approximation. Of many series, one
 * reaches that by chance, so it becomes rarer with their number.
 */
function threshold(freedom: number, z: number, series: number): number {
  if (freedom < 2) return Number.POSITIVE_INFINITY

  const squared = z ** 2 + 2 * Math.log(Math.max(1, series / SERIES_COVERED))
  return Math.sqrt(freedom * Math.expm1((squared * (freedom - 1.5)) / (freedom - 1) ** 2))
}

function meanOf(points: readonly Point[]): number {
  return sum(points, ({ y }) => y) / points.length
}

function squaresOf(points: readonly Point[]): number {
  const mean = meanOf(points)
  return sum(points, ({ y }) => (y - mean) ** 2)
}

/** Where a known change from the first to the last of a few runs began: at the largest jump. None if the runs go up and down. */
export function changeOfFew(all: readonly (number | null)[]): Change[] {
  const known = all.flatMap((value, at) => (value === null ? [] : { at, value }))
  const from = known[0]?.value ?? 0
  const to = known.at(-1)?.value ?? 0
  if (from === to) return []

  const jumps = known
    .slice(1)
    .map(({ at, value }, index) => ({ at, share: (value - (known[index]?.value ?? 0)) / (to - from) }))
  if (jumps.some(({ share }) => share < -1 / 3)) return []
  const largest = jumps.reduce((a, b) => (b.share > a.share ? b : a))
  return [
    largest.share > 0.6
      ? { kind: 'step', since: largest.at, from, to }
      : { kind: 'drift', since: known[1]?.at ?? 0, from, to },
  ]
}
