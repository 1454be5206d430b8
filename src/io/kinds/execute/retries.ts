/** Computes how long a lane waits before it repeats a failed operation. Pure. */

import type { Random } from '../../../work/random.ts'
import type { RetrySpec } from '../../../work/types.ts'

/** Pause after attempt number `attempt` (from 1), ms. Null if there are no more attempts. */
export function retryPause(spec: RetrySpec, attempt: number, random: Random): number | null {
  if (attempt > spec.max) return null
  const spread = 1 + spec.jitter * (2 * random.fraction() - 1)
  // Must be finite, because 0 * Infinity is NaN.
  const growth = Math.min(spec.factor ** (attempt - 1), Number.MAX_VALUE)
  return Math.min(spec.longestMs, spec.firstMs * growth * spread)
}
