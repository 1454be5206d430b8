/** An audit reads only with a lease. Its clock stands still without one, or it would take its own wait for silent storage. */

import { type Clock, now, sleep } from '../../system/clock.ts'
import type { Lease } from '../../system/lease.ts'
import type { Measure } from './load-state.ts'

/**
 * Wraps `measure`, so that each read of an audit first waits for a valid lease (the leader's permission to use the storage). Also returns a
 * clock that stands still without a lease, so that the audit doesn't mistake that wait for storage that hangs.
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
