/** Fixed rates, in operations or in bytes per second. Pure. */

import type { ByteRate } from '../shared/quantities.ts'

/** The rate of all lanes of one agent together. Without `opsPerSecond` and `throughput`: as fast as possible. */
export interface RateSpec {
  readonly opsPerSecond: number | null
  /** Instead of `opsPerSecond`. */
  readonly throughput?: ByteRate
  readonly arrivals: 'fixed' | 'uniform' | 'exponential'
}

/** A fixed rate counts as reached from this share of it. */
export const RATE_SHARE_MIN = 0.95

export function isFixedRate({ opsPerSecond, throughput }: RateSpec): boolean {
  return opsPerSecond !== null || throughput !== undefined
}

export function bytesPerSecondOf({ amount, unitBytes }: ByteRate): number {
  return amount * unitBytes
}

/** Returns a rate in operations per second, for operations that move `meanBytes` on average. Infinite without a fixed rate. */
export function opsPerSecondAt({ opsPerSecond, throughput }: RateSpec, meanBytes: number): number {
  if (throughput !== undefined) return bytesPerSecondOf(throughput) / meanBytes
  return opsPerSecond ?? Number.POSITIVE_INFINITY
}

/** Returns the reached and the planned throughput, rounded and in the plan's unit, for "Only 143 of 200 MB/s were reached". */
export function missedThroughput(
  { amount, unit, unitBytes }: ByteRate,
  bytesPerSecond: number,
): { moved: number; wanted: number; unit: string } {
  return { moved: Number((bytesPerSecond / unitBytes).toPrecision(3)), wanted: Number(amount.toPrecision(7)), unit }
}

/**
 * Rounds the reached and the planned operations per second for "Only 95 of 100 ops/s were reached". Each becomes a whole number, but the
 * planned rate gets three digits below 100, and so does a reached one that would round up to it.
 */
export function missedOps(reached: number, planned: number): { reached: number; planned: number } {
  const whole = Math.round(reached)
  return {
    reached: whole < planned ? whole : Number(reached.toPrecision(3)),
    planned: planned < 100 ? Number(planned.toPrecision(3)) : Math.round(planned),
  }
}
