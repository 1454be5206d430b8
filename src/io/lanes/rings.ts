/** Decides which lanes on files work in a ring: one thread that keeps their requests in the kernel (native/ring.h). */

import os from 'node:os'
import { CHUNK_BYTES } from '../shared/limits.ts'
import { supports } from '../shared/schemes.ts'
import type { ExecuteWork } from '../shared/types.ts'
import { parseUri } from '../shared/uri.ts'
import { hasOneQueue, isOnDevice } from '../stores/mounts.ts'
import type { RingPlan } from '../system/queue.ts'
import { type JobSeat, jobSeats } from './job-seats.ts'
import type { LaneWork } from './jobs.ts'
import { isPaced, isWorkload, transferBytes, urisOf } from './lane-plan.ts'

/** From this many lanes per core, a disk with one queue is as fast with a thread on every core. */
const DEEP_LANES = 32
/** Making or comparing the contents of a larger block would keep the other lanes of a ring waiting. */
const RING_CONTENTS_MAX = 65_536

const isOneQueueDisk = (uri: string): boolean => hasOneQueue(parseUri(uri).path)
export const isLocalDisk = (uri: string): boolean => supports(uri, 'direct') && isOnDevice(parseUri(uri).path)
const depthsOf = (seats: readonly JobSeat[]): number[] =>
  seats.filter(({ lane }) => lane === 0).map(({ depth }) => depth)

/** In the order of the lanes. None if each lane makes blocking calls in a thread of its own. */
export function ringsOf(work: LaneWork, seats: readonly JobSeat[]): RingPlan[] {
  if (!isWorkload(work) || seats.length < 2) return []

  const hasDepth = seats.some(({ depth }) => depth > 1)
  const isCheap = savesCpuTime(work)
  if (isCheap && !hasDepth) {
    const threads = ringsFor(seats.length, urisOf(work).every(isOneQueueDisk))
    const shared = depthsOf(jobSeats(seats.length, threads)).filter((lanes) => lanes > 1)
    return shared.map((lanes) => ({ lanes, interfaces: work.jobs === undefined ? ['uring'] : ['uring', 'aio'] }))
  }
  if (work.jobs === undefined || !urisOf(work).every((uri) => supports(uri, 'direct'))) return []
  // A blocking write may hold the lock of its file until it ends, so jobs that share a file would take turns.
  if (!hasDepth && work.ops.every(({ op }) => op === 'read')) return []

  // io_uring leaves a request that may block to a pool of threads, in which later ones overtake it. On FUSE and NFS, each request may block.
  const prefersUring = isCheap && work.ops.every(({ order = 'random' }) => order === 'random')
  return depthsOf(seats).map((lanes) => ({ lanes, interfaces: prefersUring ? ['uring', 'aio'] : ['aio', 'uring'] }))
}

/** How many threads the lanes share. A disk with one queue answers up to 40 % faster if some cores stay free for its interrupts. */
export function ringsFor(lanes: number, isOneQueue: boolean, cores = os.availableParallelism()): number {
  return isOneQueue && lanes < DEEP_LANES * cores ? Math.ceil(cores / 2) : cores
}

/**
 * For direct I/O on local disks, waking a thread for each operation takes more CPU time than the operation. Other operations may block,
 * and would delay the lanes of the same thread.
 */
function savesCpuTime(work: ExecuteWork): boolean {
  if (isPaced(work) || work.replay != null || work.pace !== undefined) return false

  return work.ops.every(({ op, rangeBytes, blockBytes, uris, syncs = false, concurrency }) => {
    if ((op === 'write' || work.verify) && (blockBytes ?? rangeBytes ?? 0) > RING_CONTENTS_MAX) return false
    const isBlock = op === 'read' || (op === 'write' && syncs !== true) || (op === 'get' && rangeBytes !== null)
    return isBlock && concurrency === null && transferBytes(work) === CHUNK_BYTES && uris.every(isLocalDisk)
  })
}
