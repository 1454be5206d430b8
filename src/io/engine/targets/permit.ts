/** Holds the removal of a kind's own data while the agent has no lease, on any thread. Each page and each batch needs the lease. */

import { IoError } from '../../../shared/io-errors.ts'
import { tellProgress } from '../../stores/file-thread.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { sleep } from '../../system/clock.ts'
import { blockWhile, hasLapsed, LEASE_LOOK_MS, type Lease, type SharedLease } from '../../system/lease.ts'

/** Shared memory, so it can be sent to a thread. */
export interface Permit {
  readonly lease: SharedLease
  /** Its only element is 1 once the stage is cancelled. */
  readonly cancelled: Int32Array
}

/** Returns a view of the agent's lease and of the stage's cancellation that any thread can check before it deletes data. */
export function permitOf(lease: Lease, signal: AbortSignal): Permit {
  const cancelled = new Int32Array(new SharedArrayBuffer(4)).fill(Number(signal.aborted))
  signal.addEventListener('abort', () => cancelled.fill(1), { once: true })
  return { lease: lease.end, cancelled }
}

/** Throws IoError CANCELLED if the stage ends without a lease. */
function mustWait({ lease, cancelled }: Permit): boolean {
  if (!hasLapsed(lease)) return false
  if (cancelled[0] === 1) throw new IoError('CANCELLED', 'the stage ended while this agent had no lease')
  return true
}

/** Waits until the agent has a lease; without a permit, it doesn't wait. Throws IoError CANCELLED if the stage ends first. */
export async function untilPermitted(permit: Permit | undefined): Promise<void> {
  while (permit !== undefined && mustWait(permit)) await sleep(LEASE_LOOK_MS)
}

/**
 * Blocks a `FileThread` until the agent has a lease, and throws IoError CANCELLED if the stage ends first. The wait counts as progress,
 * because it isn't the storage's.
 */
export function blockUntilPermitted(permit: Permit | undefined): void {
  if (permit !== undefined) blockWhile(() => mustWait(permit), tellProgress)
}

/** Returns the names of all objects in a store. Before the first page and after each one, it waits until the agent has a lease. */
export async function listObjects(store: HttpStore, permit: Permit | undefined): Promise<string[]> {
  const names: string[] = []
  await untilPermitted(permit)
  for await (const page of store.walk('')) {
    for (const name of page) names.push(name)
    await untilPermitted(permit)
  }
  return names
}

/**
 * Deletes these objects in batches, each only while the agent has a lease. It goes on after an object that can't be deleted, and throws the
 * first such error at the end.
 */
export async function removeObjects(
  store: HttpStore,
  names: readonly string[],
  permit: Permit | undefined,
): Promise<void> {
  const { batchMax } = store.layout
  let failure: unknown
  await untilPermitted(permit)
  for (let at = 0; at < names.length; at += batchMax) {
    const [first] = (await store.removeMany(names.slice(at, at + batchMax))).values()
    failure ??= first
    await untilPermitted(permit)
  }
  if (failure !== undefined) throw failure
}
