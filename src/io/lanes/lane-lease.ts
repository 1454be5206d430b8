/** How the threads of lanes keep to the agent's lease. As `await_lease` in native/lane.c. */

import { sleep } from '../system/clock.ts'
import { blockWhile, LEASE_LOOK_MS } from '../system/lease.ts'
import { CONTROL } from './counters/board.ts'
import type { LaneContext } from './lane.ts'

type Leased = Pick<LaneContext, 'job' | 'timing' | 'control'>

/** Returns when the agent's lease, its permission to use the storage, ends: by the thread's clock, ms. Infinity if it needs no lease. */
export function leaseEnd({ job, timing }: Leased): number {
  return job.lease === undefined ? Number.POSITIVE_INFINITY : (job.lease[0] as number) - timing.toEngineClock
}

/** Tells whether the agent's lease has run out, so that the lane may not use the storage. */
export function lacksLease(lane: Leased): boolean {
  return performance.now() >= leaseEnd(lane)
}

function mustWait(lane: Leased): boolean {
  return lacksLease(lane) && Atomics.load(lane.control, CONTROL.STOP) === 0
}

/** Waits until the agent has a lease, the stage is stopped or the deadline has passed, and returns the length of the wait, ms. */
export async function untilLeased(lane: Leased, deadline = Number.POSITIVE_INFINITY): Promise<number> {
  const from = performance.now()
  while (mustWait(lane) && performance.now() < deadline) await sleep(LEASE_LOOK_MS)
  return performance.now() - from
}

/**
 * Blocks the thread until the agent has a lease, before calls that block anyway. Returns false if the stage was stopped without a lease.
 */
export function blockUntilLeased(lane: Leased): boolean {
  if (!lacksLease(lane)) return true

  // As in a listing, the boards of this thread's lanes stand still meanwhile.
  blockWhile(
    () => mustWait(lane),
    () => Atomics.add(lane.control, CONTROL.FOLDER_READS, 1),
  )
  return !lacksLease(lane)
}
