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
  const exact = bytesPerSecond / unitBytes
  const [moved, wanted] = keptApart([exact, amount], [Number(exact.toPrecision(3)), Number(amount.toPrecision(7))])
  return { moved, wanted, unit }
}

/**
 * Rounds the reached and the planned operations per second for "Only 95 of 100 ops/s were reached". Each becomes a whole number, but the
 * planned rate gets three digits below 100, and so does a reached one that would round up to it.
 */
export function missedOps(reached: number, planned: number): { reached: number; planned: number } {
  const whole = Math.round(reached)
  const rounded = keptApart(
    [reached, planned],
    [
      whole < planned ? whole : Number(reached.toPrecision(3)),
      planned < 100 ? Number(planned.toPrecision(3)) : Math.round(planned),
    ],
  )
  return { reached: rounded[0], planned: rounded[1] }
}

type RatePair = readonly [reached: number, planned: number]

const DECIMALS_MAX = 9

/** Returns the rounded rates. If they would hide that the rate was missed, as in "100 of 100", both get as many decimals as show it. */
function keptApart([reached, planned]: RatePair, rounded: RatePair): RatePair {
  let shown = rounded
  for (let decimals = 1; reached < planned && shown[0] >= shown[1] && decimals <= DECIMALS_MAX; decimals++) {
    shown = [Number(reached.toFixed(decimals)), Number(planned.toFixed(decimals))]
  }
  return shown
}
