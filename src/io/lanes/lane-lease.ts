/** How the threads of lanes keep to the agent's lease. As `await_lease` in native/lane.c. */

import { sleep } from '../system/clock.ts'
import { blockWhile, LEASE_LOOK_MS } from '../system/lease.ts'
import { CONTROL } from './counters/board.ts'
import type { LaneContext } from './lane.ts'

type Leased = Pick<LaneContext, 'job' | 'timing' | 'control'>

/** By the thread's clock, ms. */
export function leaseEnd({ job, timing }: Leased): number {
  return job.lease === undefined ? Number.POSITIVE_INFINITY : (job.lease[0] as number) - timing.toEngineClock
}

export function lacksLease(lane: Leased): boolean {
  return performance.now() >= leaseEnd(lane)
}

function mustWait(lane: Leased): boolean {
  return lacksLease(lane) && Atomics.load(lane.control, CONTROL.STOP) === 0
}

/** A stop or the deadline ends the wait too. Returns its length, ms. */
export async function untilLeased(lane: Leased, deadline = Number.POSITIVE_INFINITY): Promise<number> {
  const from = performance.now()
  while (mustWait(lane) && performance.now() < deadline) await sleep(LEASE_LOOK_MS)
  return performance.now() - from
}

/** For calls that block the thread anyway. False if the stage was stopped without a lease. */
export function blockUntilLeased(lane: Leased): boolean {
  if (!lacksLease(lane)) return true

  // As in a listing, the boards of this thread's lanes stand still meanwhile.
  blockWhile(
    () => mustWait(lane),
    () => Atomics.add(lane.control, CONTROL.FOLDER_READS, 1),
  )
  return !lacksLease(lane)
}
