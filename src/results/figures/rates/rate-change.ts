/**
 * Finds out whether a series of counts or latencies has left its level for good, or only varies. test/results/figures/rates/rate-change.compute.test.ts
 * counts the false alarms and the misses of these limits. Pure.
 */

import { sum } from '../../../shared/numbers.ts'

/** The first level lasts for `from` intervals, and the last one begins after `until`. They are equal if the change is sudden. */
interface Ramp {
  readonly from: number
  readonly until: number
}

export interface Change extends Ramp {
  /** How many intervals at the start show the first level, and how many at the end show the last one. */
  readonly first: number
  readonly last: number
}

/** How the values of a series are compared. */
interface Scale {
  /** A high value varies more than a low one. This gives numbers that vary about equally, and `back` undoes it. */
  even(value: number): number
  back(evened: number): number
  /** A smaller change gets no note: the last level must be below or above these multiples of the first. */
  readonly fallMax: number
  readonly riseMin: number
  readonly isHigherBetter: boolean
}

export const RATE: Scale = {
  even: Math.sqrt,
  back: (root) => root ** 2,
  fallMax: 0.75,
  riseMin: 1.5,
  isHigherBetter: true,
}
export const LATENCY: Scale = { even: Math.log, back: Math.exp, fallMax: 0.6, riseMin: 1.5, isHigherBetter: false }
export const TAIL_LATENCY: Scale = { ...LATENCY, fallMax: 0.4, riseMin: 1.8 }

/** Fewer intervals can't show both a change and the noise around it. */
export const INTERVALS_MIN = 8
/** A cache may be full after one interval. Any other rate must last for this many, counted from the middle of the change. */
const LEVEL_INTERVALS = 4
/** The last rate must also last for this share of the time. A shorter one may be a passing dip. */
const LAST_SHARE = 0.01
/** If a change takes all the time, this share of it at each end stands for the level there. */
const EDGE_SHARE = 0.1
/** The end of the series, this share of its last level, must be nearer to that level than to the first one. */
const END_SHARE = 0.25
/** The two counts must differ by this many standard deviations of random arrivals. */
const COUNT_DEVIATIONS = 4
/** The same for the noise of the series. Slow noise looks like a trend in a short series, so that needs more. */
const NOISE_DEVIATIONS = { short: 12, long: 9 }
const LONG_INTERVALS = 120
/** The noise is that of the means over an eighth of the series, or over its shorter level. */
const NOISE_WINDOWS = 8
/** A first level of fewer intervals may be a burst, so it must stand out further. */
const BURST_INTERVALS = 3
/** A level of 0 would have an infinite weight. */
const WEIGHT_MAX = 2
/** The search for a ramp begins with this many places for each of its ends. */
const COARSE_PLACES = 32

/**
 * Finds where a series has moved to another level for good. Undefined if it only varies, or is too short.
 * `values`: operations, bytes or a percentile, in intervals of one length.
 */
export function changeIn(values: readonly number[], scale: Scale): Change | undefined {
  if (values.length < INTERVALS_MIN) return undefined

  const evened = values.map(scale.even)
  const ramp = bestRamp(evened)
  const edge = Math.max(1, Math.ceil(EDGE_SHARE * (ramp.until - ramp.from)))
  const change = { ...ramp, first: Math.max(ramp.from, edge), last: Math.max(values.length - ramp.until, edge) }

  const [before, after] = levelsOf(values, change)
  if (after >= scale.fallMax * before && after <= scale.riseMin * before) return undefined

  const middle = middleOf(ramp)
  if (values.length - middle < Math.max(LEVEL_INTERVALS, LAST_SHARE * values.length)) return undefined
  // Many loads are slow in their first seconds, while they open connections.
  if (after > before === scale.isHigherBetter && middle < LEVEL_INTERVALS) return undefined

  return staysUntilEnd(evened, change) && exceedsNoise(evened, change, scale) ? change : undefined
}

/** A rate that falls from 180 to 64 and comes back has no last level of 100. */
function staysUntilEnd(evened: readonly number[], change: Change): boolean {
  const [before, after] = levelsOf(evened, change)
  const atEnd = meanOf(evened.slice(-Math.ceil(END_SHARE * change.last)))
  return Math.abs(atEnd - after) < Math.abs(atEnd - before)
}

/** The mean value of an interval at the first and at the last level. */
export function levelsOf(counts: readonly number[], { first, last }: Change): [before: number, after: number] {
  return [meanOf(counts.slice(0, first)), meanOf(counts.slice(-last))]
}

function meanOf(values: readonly number[]): number {
  return sum(values) / values.length
}

function middleOf({ from, until }: Ramp): number {
  return (from + until) / 2
}

/**
 * Tells whether the operations of the two levels differ by more than chance. `inFlight`: how many run at once.
 * Few operations differ by chance. Also, lanes may end their operations together: if 16 gets take 3 s each, 10 s have 48 or 64 of them.
 * So one such wave is taken from the higher count, and added to the lower one.
 */
export function exceedsCounting(ops: readonly number[], change: Change, inFlight: number): boolean {
  const { first, last } = change
  const [before, after] = levelsOf(ops, change)
  const difference = Math.abs(before - after) - (inFlight / 2) * (1 / first + 1 / last)
  const mean = (before * first + after * last) / (first + last)

  return difference > COUNT_DEVIATIONS * Math.sqrt(mean / first + mean / last)
}

/** Compares the change with how much the series wanders around its ramp. `evened`: its values, by `scale.even`. */
function exceedsNoise(evened: readonly number[], change: Change, scale: Scale): boolean {
  const { length } = evened
  const shorter = Math.max(1, Math.floor(Math.min(middleOf(change), length - middleOf(change))))
  const shape = evened.map((_, at) => progressAt(at, change))
  const wandering = movingMeans(residualsOf(evened, shape), Math.min(shorter, Math.round(length / NOISE_WINDOWS)))
  const noise = Math.sqrt(meanOf(wandering.map((mean) => mean ** 2)))

  const [before, after] = levelsOf(evened, change)
  const factor = scale.back(after) / scale.back(before)
  // Noise rarely changes a rate tenfold, so a large change needs fewer deviations. The weight is 0.5 for a fall by a quarter, and 1.5 for one to a tenth.
  const weight = Math.min(WEIGHT_MAX, Math.sqrt(Math.abs(Math.log(factor)))) * Math.min(1, shorter / BURST_INTERVALS)
  const needed = length < LONG_INTERVALS ? NOISE_DEVIATIONS.short : NOISE_DEVIATIONS.long

  return weight * Math.abs(after - before) > needed * noise
}

function movingMeans(values: readonly number[], window: number): number[] {
  const totals = runningTotals(values)
  return totals.slice(window).map((total, at) => (total - (totals[at] ?? 0)) / window)
}

/** How far the change has come in an interval, from 0 to 1. */
function progressAt(at: number, { from, until }: Ramp): number {
  if (at < from) return 0
  return at >= until ? 1 : (at - from + 0.5) / (until - from)
}

/** What is left of the values if the multiple of `shape` that fits them best is taken away. */
function residualsOf(values: readonly number[], shape: readonly number[]): number[] {
  const [meanValue, meanShape] = [meanOf(values), meanOf(shape)]
  const centered = shape.map((one) => one - meanShape)
  const height = sum(centered.map((one, at) => one * (values[at] ?? 0))) / sum(centered, (one) => one ** 2)

  return values.map((value, at) => value - meanValue - height * (centered[at] ?? 0))
}

/** By least squares. An hour has 6 million ramps, so it tries a coarse grid, and then finer ones around the best ramp so far. */
function bestRamp(values: readonly number[]): Ramp {
  const gainOf = gainsIn(values)
  const end = values.length
  let best = { from: 0, until: end }

  const tryAround = ({ from, until }: Ramp, stride: number, radius: number): void => {
    let bestGain = gainOf(best)
    for (let left = -radius; left <= radius; left++) {
      for (let right = -radius; right <= radius; right++) {
        const ramp = { from: from + left * stride, until: until + right * stride }
        const gain = ramp.from >= 0 && ramp.from <= ramp.until && ramp.until <= end ? gainOf(ramp) : 0
        if (gain > bestGain) [best, bestGain] = [ramp, gain]
      }
    }
  }

  let stride = Math.ceil(end / COARSE_PLACES)
  tryAround(best, stride, COARSE_PLACES)
  while (stride > 1) {
    stride = Math.ceil(stride / 2)
    tryAround(best, stride, 4)
  }
  return best
}

/** Gives the sum of squares that a ramp explains, in constant time. */
function gainsIn(values: readonly number[]): (ramp: Ramp) => number {
  const mean = meanOf(values)
  const totals = runningTotals(values.map((value) => value - mean))
  const moments = runningTotals(values.map((value, at) => (at + 0.5) * (value - mean)))
  const between = (all: readonly number[], from: number, until: number): number => (all[until] ?? 0) - (all[from] ?? 0)

  return ({ from, until }) => {
    const length = until - from
    const rest = values.length - until
    // The sums of `progressAt` times the values, of its squares, and of itself.
    const onSlope = length === 0 ? 0 : (between(moments, from, until) - from * between(totals, from, until)) / length
    const products = onSlope + between(totals, until, values.length)
    const squares = rest + (length === 0 ? 0 : length / 3 - 1 / (12 * length))
    const spread = squares - (rest + length / 2) ** 2 / values.length

    return spread > 0 ? products ** 2 / spread : 0
  }
}

/** The sums of the first 0, 1, 2 … values. */
function runningTotals(values: readonly number[]): number[] {
  const totals = [0]
  for (const value of values) totals.push((totals.at(-1) ?? 0) + value)
  return totals
}
