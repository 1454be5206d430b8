/** Draws object sizes, and sorts them into the size buckets of the results. Pure. */

import { hashNumbers, mix32 } from '../random.ts'
import type { SizeChoice, SizeDistribution, SizeSpec } from '../types.ts'

export const BUCKET_LABELS = [
  'zero',
  '1B-8KiB',
  '8KiB-64KiB',
  '64KiB-512KiB',
  '512KiB-4MiB',
  '4MiB-32MiB',
  '32MiB-256MiB',
  '256MiB-2GiB',
  '>2GiB',
] as const

export const BUCKETS = BUCKET_LABELS.length

/** Returns the size bucket of this many bytes, as an index in BUCKET_LABELS. Upper bounds belong to the bucket: 8 KiB is in 1B-8KiB. */
export function bucketOf(bytes: number): number {
  if (bytes === 0) return 0
  let bucket = 1
  for (let bound = 8192; bytes > bound && bucket < BUCKETS - 1; bound *= 8) bucket++
  return bucket
}

/** Returns the size bucket of the mean size of some operations, for programs that only report totals. */
export function meanBucket(ops: number, bytes: number): { bucket: string; bucketIndex: number } {
  const bucketIndex = bucketOf(ops === 0 ? 0 : bytes / ops)
  return { bucket: BUCKET_LABELS[bucketIndex] ?? 'zero', bucketIndex }
}

const TWO_POW_32 = 4294967296

/** Size of object `number`: the same on every agent with the same `seed`. */
export function sizeOf(spec: SizeSpec, seed: number, number: number): number {
  if (spec.kind === 'fixed') return spec.bytes
  const first = hashNumbers(seed, number)
  return drawSize(distributionFor(spec, first), first / TWO_POW_32, mix32(first ^ 0x5bf03635) / TWO_POW_32)
}

/**
 * Picks one of the weighted choices of a size with 32 random `bits`; any other spec is returned as it is. The bits are mixed again, so the
 * caller may also draw the size with them.
 */
export function distributionFor(spec: SizeSpec, bits: number): SizeDistribution {
  if (spec.kind !== 'weighted') return spec

  const { choices } = spec
  let left = mix32(~bits) / TWO_POW_32
  for (const { size, share } of choices) {
    if (left < share) return size
    left -= share
  }
  // Rounded shares may add up to a little less than 1.
  return (choices.at(-1) as SizeChoice).size
}

/** Returns the weighted choices of a size. A spec without weights is one choice with the share 1. */
export function choicesOf(spec: SizeSpec): readonly SizeChoice[] {
  return spec.kind === 'weighted' ? spec.choices : [{ size: spec, share: 1 }]
}

/** Sizes out of bounds are drawn again, this many times. */
const DRAWS_MAX = 100

/** Draws a size in bytes from a distribution, with two independent random numbers `u` and `v` (0 <= x < 1). */
export function drawSize(spec: SizeDistribution, u: number, v: number): number {
  if (spec.kind === 'fixed') return spec.bytes
  if (spec.kind === 'uniform') return spec.min + Math.floor(u * (spec.max - spec.min + 1))
  if (spec.kind === 'log_uniform') return drawLogUniform(spec.min, spec.max, u)
  let size = drawLognormal(spec, u, v)
  for (let draw = 1, seed = u * TWO_POW_32; draw < DRAWS_MAX && (size < spec.min || size > spec.max); draw++) {
    seed = mix32(seed ^ draw)
    size = drawLognormal(spec, seed / TWO_POW_32, mix32(seed ^ 0x5bf03635) / TWO_POW_32)
  }
  return Math.min(spec.max, Math.max(spec.min, size))
}

function drawLogUniform(min: number, max: number, u: number): number {
  return Math.min(max, Math.floor(min * Math.exp(u * Math.log((max + 1) / min))))
}

function drawLognormal(spec: Extract<SizeSpec, { kind: 'lognormal' }>, u: number, v: number): number {
  // `mean` and `stdDev` describe the sizes, not their logarithms.
  const variance = Math.log(1 + (spec.stdDev / spec.mean) ** 2)
  const normal = Math.sqrt(-2 * Math.log(1 - u)) * Math.cos(2 * Math.PI * v)
  return Math.round(Math.exp(Math.log(spec.mean) - variance / 2 + normal * Math.sqrt(variance)))
}

export function smallestOf(spec: SizeSpec): number {
  return spec.kind === 'fixed' ? spec.bytes : spec.min
}

export function largestOf(spec: SizeSpec): number {
  return spec.kind === 'fixed' ? spec.bytes : spec.max
}

/** The least and the most of each range of possible sizes. Weighted sizes have gaps between their ranges. */
export function rangesOf(specs: readonly SizeSpec[]): [least: number, most: number][] {
  return specs.flatMap(choicesOf).map(({ size }) => [smallestOf(size), largestOf(size)])
}

/** Tells whether an object of this size can come from any of the specs. */
export function isWithin(specs: readonly SizeSpec[], bytes: number): boolean {
  return specs.some((spec) => choicesOf(spec).some(({ size }) => smallestOf(size) <= bytes && bytes <= largestOf(size)))
}

/** Formats bytes with a binary unit, as in "1.5 GiB". */
export function binaryBytesText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
  let value = bytes
  let unit = 0
  for (; value >= 1024 && unit < units.length - 1; unit++) value /= 1024
  return `${unit === 0 ? value : value.toFixed(1)} ${units[unit]}`
}
