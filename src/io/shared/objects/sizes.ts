/** Draws object sizes, and sorts them into the size buckets of the results. Pure. */

import { hashNumbers, mix32 } from '../random.ts'
import type { SizeSpec } from '../types.ts'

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

/** The index in BUCKET_LABELS. Upper bounds belong to the bucket: 8 KiB is in 1B-8KiB. */
export function bucketOf(bytes: number): number {
  if (bytes === 0) return 0
  let bucket = 1
  for (let bound = 8192; bytes > bound && bucket < BUCKETS - 1; bound *= 8) bucket++
  return bucket
}

/** For programs that only report totals: the bucket of their mean size. */
export function meanBucket(ops: number, bytes: number): { bucket: string; bucketIndex: number } {
  const bucketIndex = bucketOf(ops === 0 ? 0 : bytes / ops)
  return { bucket: BUCKET_LABELS[bucketIndex] ?? 'zero', bucketIndex }
}

const TWO_POW_32 = 4294967296

/** Size of object `number`: the same on every agent with the same `seed`. */
export function sizeOf(spec: SizeSpec, seed: number, number: number): number {
  if (spec.kind === 'fixed') return spec.bytes
  const first = hashNumbers(seed, number)
  return drawSize(spec, first / TWO_POW_32, mix32(first ^ 0x5bf03635) / TWO_POW_32)
}

/** Sizes out of bounds are drawn again, this many times. */
const DRAWS_MAX = 100

/** `u` and `v`: independent, 0 <= x < 1. */
export function drawSize(spec: SizeSpec, u: number, v: number): number {
  if (spec.kind === 'fixed') return spec.bytes
  if (spec.kind === 'uniform') return spec.min + Math.floor(u * (spec.max - spec.min + 1))
  let size = drawLognormal(spec, u, v)
  for (let draw = 1, seed = u * TWO_POW_32; draw < DRAWS_MAX && (size < spec.min || size > spec.max); draw++) {
    seed = mix32(seed ^ draw)
    size = drawLognormal(spec, seed / TWO_POW_32, mix32(seed ^ 0x5bf03635) / TWO_POW_32)
  }
  return Math.min(spec.max, Math.max(spec.min, size))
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

export function isWithin(specs: readonly SizeSpec[], bytes: number): boolean {
  return specs.some((spec) => smallestOf(spec) <= bytes && bytes <= largestOf(spec))
}

/** "1.5 GiB". */
export function readable(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
  let value = bytes
  let unit = 0
  for (; value >= 1024 && unit < units.length - 1; unit++) value /= 1024
  return `${unit === 0 ? value : value.toFixed(1)} ${units[unit]}`
}
