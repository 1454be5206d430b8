/**
 * Chooses some of `count` objects or blocks more often than others, in two steps and without a table: it draws a rank, of which 1 is the
 * hottest, and scatters the ranks over the numbers below `count`. native/skew.c draws in the same way. Pure.
 */

import type { Random } from '../random.ts'

export type SkewSpec =
  /** Rank k is chosen in proportion to 1 / k ** exponent. */
  | { readonly kind: 'zipf'; readonly exponent: number }
  /** Both are fractions: with 0.2 and 0.8, a fifth of the ranks gets four fifths of the choices. */
  | { readonly kind: 'hot'; readonly hot: number; readonly share: number }

/** All that a lane needs to draw. It depends only on the spec and the count, so it is the same on every agent and in every stage. */
export interface Skew {
  readonly count: number
  /** See `scatter`. */
  readonly stride: number
  /** The first `hotRanks` ranks get the share `hotShare`. 0: it is a Zipf distribution. */
  readonly hotRanks: number
  readonly hotShare: number
  /** These four are explained at `drawZipfRank`. */
  readonly exponent: number
  readonly lowArea: number
  readonly highArea: number
  readonly sureDistance: number
}

/** Exponents this close to 1 count as 1, because the general formula divides by the difference. */
const NEARLY_ONE = 1e-6
/** From this rank on, less than one draw in 10 ** 9 would be rejected, and rounding errors would soon reject more. */
const SURE_RANK = 100_000
const GOLDEN_SECTION = 0.6180339887498949
const STRIDES_TRIED = 1000

/** Computes the constants with which lanes draw from a Zipf or hot-spot distribution over `count` items. `count` is at least 1. */
export function skewOf(spec: SkewSpec, count: number): Skew {
  const stride = evenStride(count)
  const blank = { count, stride, hotRanks: 0, hotShare: 0, exponent: 0, lowArea: 0, highArea: 0, sureDistance: 0 }
  if (count === 1) return { ...blank, hotRanks: 1, hotShare: 1 }

  if (spec.kind === 'hot') {
    // Each side needs a member: of 3 objects, 1 % is one and 99 % are two.
    const hotRanks = Math.min(count - 1, Math.max(1, Math.round(spec.hot * count)))
    return { ...blank, hotRanks, hotShare: spec.share }
  }

  const exponent = Math.abs(spec.exponent - 1) < NEARLY_ONE ? 1 : spec.exponent
  return {
    ...blank,
    exponent,
    lowArea: acceptedFrom(1, exponent),
    highArea: areaUpTo(count + 0.5, exponent),
    sureDistance: 2 - endOfArea(acceptedFrom(2, exponent), exponent),
  }
}

/** Draws a random rank of popularity from 1 (the hottest) to `count`. `scatter` turns it into an object or block. */
export function drawRank(skew: Skew, random: Random): number {
  const { count, hotRanks, hotShare } = skew
  if (hotRanks === 0) return drawZipfRank(skew, random)
  if (random.fraction() < hotShare) return 1 + Math.floor(random.fineFraction() * hotRanks)
  return 1 + hotRanks + Math.floor(random.fineFraction() * (count - hotRanks))
}

/**
 * Returns the number of the object or block that has a rank of popularity. With 100 objects, the stride is 73, and the ranks 1, 2 and 3 are
 * the objects 73, 46 and 19.
 *
 * A `Permutation` would leave it to chance whether the hottest ones share a file, and its six rounds would slow down cached reads.
 */
export function scatter({ count, stride }: Skew, rank: number): number {
  const product = rank * stride
  if (Number.isSafeInteger(product)) return product % count
  return Number((BigInt(rank) * BigInt(stride)) % BigInt(count))
}

/**
 * Rejection-inversion, by Hörmann and Derflinger. It draws an area under the curve 1 / x ** exponent, between `lowArea` and `highArea`,
 * and rounds the x at which that area ends.
 *
 * This alone would give a rank a little too much: with the exponent 1, the area from 1.5 to 2.5 is 0.511, but rank 2 weighs 0.5. So a
 * draw in the first 0.011 is repeated. An x that is at most `sureDistance` below its rank is never in such a part.
 */
function drawZipfRank({ count, exponent, lowArea, highArea, sureDistance }: Skew, random: Random): number {
  for (;;) {
    const area = lowArea + random.fineFraction() * (highArea - lowArea)
    const x = endOfArea(area, exponent)
    // Rounding errors may lead just past either end.
    if (!(x >= 0.5 && x < count + 0.5)) continue

    const rank = Math.round(x)
    if (rank >= SURE_RANK || rank - x <= sureDistance) return rank
    if (area >= acceptedFrom(rank, exponent)) return rank
  }
}

/** The area under the curve from 1 to `x`. */
function areaUpTo(x: number, exponent: number): number {
  const power = 1 - exponent
  return power === 0 ? Math.log(x) : Math.expm1(power * Math.log(x)) / power
}

/** The inverse of `areaUpTo`. */
function endOfArea(area: number, exponent: number): number {
  const power = 1 - exponent
  return Math.exp(power === 0 ? area : Math.log1p(power * area) / power)
}

/** The least area that stands for a rank. */
function acceptedFrom(rank: number, exponent: number): number {
  return areaUpTo(rank + 0.5, exponent) - rank ** -exponent
}

/** Steps of 0.618 of a circle spread any number of points evenly. A stride is a whole number, so this takes the best one near that. */
function evenStride(count: number): number {
  const first = Math.floor(GOLDEN_SECTION * count)
  const end = Math.min(count, first + STRIDES_TRIED)

  let best = 1
  for (let stride = first; stride < end; stride++) {
    if (unevennessOf(stride, count) < unevennessOf(best, count)) best = stride
  }
  return best
}

/**
 * The largest quotient in Euclid's algorithm, which is about the length of the longest cluster. Of 100 numbers, the stride 67 reaches 1,
 * 2, 3, ... with every third step, and has the quotient 33. Infinite if the stride doesn't reach all numbers.
 */
function unevennessOf(stride: number, count: number): number {
  let dividend = count
  let divisor = stride
  let largest = 0
  while (divisor > 0) {
    largest = Math.max(largest, Math.floor(dividend / divisor))
    const rest = dividend % divisor
    dividend = divisor
    divisor = rest
  }
  return dividend === 1 ? largest : Number.POSITIVE_INFINITY
}
