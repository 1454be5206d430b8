/** Intervals of values and of their ratios, by Student's t on logarithms. It knows nothing of benchmarks. Pure. */

import { sum } from '../../shared/numbers.ts'

/** A value or a ratio, and how well it is known. */
export interface Estimate {
  /** The logarithm of the figure that is shown. */
  readonly center: number
  /** The mean of the logarithms. It differs from `center` if that is a median, and intervals then cover both. */
  readonly mean: number
  /** The standard error of `mean`. */
  readonly error: number
  /** Degrees of freedom. */
  readonly freedom: number
}

/** How much single measurements vary: the standard deviation of their logarithms. */
export interface Scatter extends Pick<Estimate, 'freedom'> {
  readonly deviation: number
}

export interface Interval {
  readonly low: number
  readonly high: number
}

/** The geometric mean, which one high value moves as little as one low value. With a 0, the usual mean. */
export function typicalOf(values: readonly number[]): number {
  if (values.length === 1 || values.some((value) => value <= 0)) return meanOf(values)
  return Number(Math.exp(meanOf(values.map(Math.log))).toPrecision(13))
}

/**
 * Returns the estimate of the value `shown`, which is above 0, on a logarithmic scale. Its standard error comes from `values`, two or more
 * measurements of the same thing.
 */
export function estimateOf(shown: number, values: readonly number[]): Estimate {
  // 0 has no logarithm. Shares of the mean vary about as much as logarithms do.
  const typical = typicalOf(values) || shown
  const scaled = values.every((value) => value > 0) ? values.map(Math.log) : values.map((value) => value / typical)

  return {
    center: Math.log(shown),
    mean: Math.log(typical),
    error: deviationOf(scaled) / Math.sqrt(values.length),
    freedom: values.length - 1,
  }
}

/**
 * Returns the estimate from one measurement, which has no error of its own. Only `pooledRatio` can use it, which lends it the deviation of
 * the other side.
 */
export function singleEstimate(value: number): Estimate {
  return { center: Math.log(value), mean: Math.log(value), error: 0, freedom: 0 }
}

/** Returns the standard deviation of the logarithms of the single measurements behind an estimate. */
export function scatterOf({ error, freedom }: Estimate): number {
  return error * Math.sqrt(freedom + 1)
}

/** Estimates `other` divided by `base` with a pooled variance, for sides that vary alike. */
export function pooledRatio(base: Estimate, other: Estimate): Estimate {
  const freedom = base.freedom + other.freedom
  const variance = sum([base, other], (one) => one.freedom * scatterOf(one) ** 2) / freedom
  const error = Math.sqrt(sum([base, other], (one) => variance / (one.freedom + 1)))

  return { center: other.center - base.center, mean: other.mean - base.mean, error, freedom }
}

/** Estimates `other` divided by `base` by Welch's method, for sides of which one may vary more. */
export function unpooledRatio(base: Estimate, other: Estimate): Estimate {
  const pooled = pooledRatio(base, other)
  const error = Math.hypot(base.error, other.error)
  if (error < 1e-12) return pooled

  // Two runs often agree by chance. Beside ten that vary, they would then count as exact.
  const freedom = error ** 4 / sum([base, other], (one) => one.error ** 4 / one.freedom)
  return { ...pooled, error: Math.max(error, pooled.error), freedom }
}

/** Estimates `other` divided by `base`, for sides whose errors both come from one `Scatter`. */
export function sharedRatio(base: Estimate, other: Estimate): Estimate {
  const error = Math.hypot(base.error, other.error)
  return { center: other.center - base.center, mean: other.mean - base.mean, error, freedom: base.freedom }
}

/** Returns the estimate of `ratio`, with its error from pairs of measurements, so that what both sides share doesn't count as noise. */
export function pairedRatio(ratio: number, base: readonly number[], other: readonly number[]): Estimate {
  // Like the logarithm of each ratio, but a value may be 0. That only holds near a ratio of 1, so both sides get the same sum.
  const scale = sum(base) > 0 && sum(other) > 0 ? sum(base) / sum(other) : 1
  const differences = base.map((before, at) => {
    const after = scale * (other[at] ?? 0)
    return before + after === 0 ? 0 : (2 * (after - before)) / (before + after)
  })

  const error = deviationOf(differences) / Math.sqrt(base.length)
  return { center: Math.log(ratio), mean: Math.log(ratio), error, freedom: base.length - 1 }
}

/** Keeps the ends of an interval finite, as JSON needs them. */
const MARGIN_MAX = 20

/** Returns the confidence interval of an estimate. The truth lies outside it with this `chance`: 0.05 for a 95 % interval. */
export function intervalOf({ center, mean, error, freedom }: Estimate, chance: number): Interval {
  const margin = Math.min(MARGIN_MAX, studentT(freedom, chance) * error)
  return { low: Math.exp(Math.min(center, mean) - margin), high: Math.exp(Math.max(center, mean) + margin) }
}

const knownT = new Map<string, number>()
const KNOWN_MAX = 10_000
const STEPS = 2000

/** The value that Student's t exceeds with this chance, counting both sides. `freedom` is 1 or more. */
export function studentT(freedom: number, chance: number): number {
  const rounded = Math.max(1, Math.floor(10 * freedom + 1e-6) / 10)
  const key = `${rounded} ${chance}`
  const t = knownT.get(key) ?? integratedT(rounded, chance)

  if (knownT.size >= KNOWN_MAX) knownT.clear()
  knownT.set(key, t)
  return t
}

/** With t = √freedom / tan(angle), the density of the angle is sin(angle) ^ (freedom - 1). So this adds up its tail from the angle 0. */
function integratedT(freedom: number, chance: number): number {
  const step = Math.PI / 2 / STEPS
  const weights = Array.from({ length: STEPS }, (_, at) => Math.sin((at + 0.5) * step) ** (freedom - 1))

  let rest = chance * sum(weights)
  for (const [at, weight] of weights.entries()) {
    if (weight >= rest) return Math.sqrt(freedom) / Math.tan((at + rest / weight) * step)
    rest -= weight
  }
  return 0
}

function meanOf(values: readonly number[]): number {
  return sum(values) / values.length
}

function deviationOf(values: readonly number[]): number {
  const mean = meanOf(values)
  return Math.sqrt(sum(values, (value) => (value - mean) ** 2) / (values.length - 1))
}
