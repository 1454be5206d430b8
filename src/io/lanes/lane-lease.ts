/** How the threads of lanes keep to the agent's lease, and to the one for free space. As `await_lease` in native/lane.c. */

import { sleep } from '../system/clock.ts'
import { blockWhile, LEASE_LOOK_MS } from '../system/lease.ts'
import { CONTROL } from './counters/board.ts'
import type { LaneContext } from './lane.ts'

type Leased = Pick<LaneContext, 'job' | 'timing' | 'control'>

/** Positions in `Job.spaceLease`: until when its file systems have room, by the engine's clock, and how often that may change, ms. */
export const SPACE_LEASE = { UNTIL: 0, LOOK_MS: 1, LENGTH: 2 } as const

/** Returns the shared memory for `Job.spaceLease`, which holds up nothing yet. */
export function newSpaceLease(): Float64Array {
  const memory = new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT * SPACE_LEASE.LENGTH)
  return new Float64Array(memory).fill(Number.POSITIVE_INFINITY)
}

/** Returns when the lane's permission to use the storage ends: by the thread's clock, ms. Infinity if it needs no lease. */
export function leaseEnd({ job, timing, control }: Leased): number {
  const ofAgent = job.lease?.[0] ?? Number.POSITIVE_INFINITY
  // After a stop, a lane only closes its files and tidies up, which needs no room.
  const needsRoom = job.spaceLease !== undefined && Atomics.load(control, CONTROL.STOP) === 0
  return (needsRoom ? Math.min(ofAgent, job.spaceLease[SPACE_LEASE.UNTIL] as number) : ofAgent) - timing.toEngineClock
}

/** Returns how soon lanes on files need a new copy of their lease for free space, ms. */
export function untilRenewal({ job, timing }: Leased): number {
  if (job.spaceLease === undefined) return Number.POSITIVE_INFINITY

  const leftMs = (job.spaceLease[SPACE_LEASE.UNTIL] as number) - timing.toEngineClock - performance.now()
  return Math.max(1, Math.min(leftMs / 2, job.spaceLease[SPACE_LEASE.LOOK_MS] as number))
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
