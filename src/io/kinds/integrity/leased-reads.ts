/** An audit reads only with a lease. Its clock stands still without one, or it would take its own wait for silent storage. */

import { now, sleep } from '../../system/clock.ts'
import type { Lease } from '../../system/lease.ts'
import type { Clock, Measure } from './load.ts'

/**
 * Returns a `measure` that waits for a lease before each read of an audit, and a clock that stands still without a lease. Otherwise the
 * audit would take its own wait for silent storage.
 */
export function leasedReads(lease: Lease, measure: Measure, signal: AbortSignal): { clock: Clock; measure: Measure } {
  const before = lease.lapsedMs
  return {
    clock: { now: () => now() - (lease.lapsedMs - before), sleep },
    measure: async (...read) => {
      if (lease.hasLapsed) {
        await lease.untilValid(signal)
        signal.throwIfAborted()
      }
      return await measure(...read)
    },
  }
}
