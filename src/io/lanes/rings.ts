/** Decides which lanes on files work in a ring: one thread that keeps their requests in the kernel (native/ring.h). */

import os from 'node:os'
import { sum } from '../../shared/numbers.ts'
import { supports } from '../../shared/schemes.ts'
import { parseUri } from '../../shared/uri.ts'
import { type JobPosition, jobPositions } from '../../work/lanes/job-positions.ts'
import type { LaneWork } from '../../work/lanes/lane-plan.ts'
import { isPaced, isWorkload, transferBytes, urisOf } from '../../work/lanes/lane-plan.ts'
import { withoutNeighbour } from '../../work/lanes/neighbour.ts'
import { CHUNK_BYTES, LANES_MAX } from '../../work/limits.ts'
import { blockOf } from '../../work/objects/amounts.ts'
import type { ExecuteWork } from '../../work/types.ts'
import { hasOneQueue, isOnDevice } from '../stores/mounts.ts'
import type { RingPlan } from '../system/queue.ts'
import type { LaneAssignment } from './jobs.ts'

/** From this many lanes per core, a disk with one queue is as fast with a thread on every core. */
const DEEP_LANES = 32
/**
 * With this many lanes for each thread, a small block takes about half the CPU time of one with a thread to itself. On a drive that answers
 * in 20 µs, such a thread is still not the limit.
 */
const SMALL_BLOCK_LANES = 4
const SMALL_BLOCK_MAX = 16_384
/** Making or comparing the contents of a larger block would keep the other lanes of a ring waiting. */
const RING_CONTENTS_MAX = 65_536

const isOneQueueDisk = (uri: string): boolean => hasOneQueue(parseUri(uri).path)
/** Tells whether the URI asks for direct I/O and its path is on a local block device. */
export const isLocalDisk = (uri: string): boolean => supports(uri, 'direct') && isOnDevice(parseUri(uri).path)
const depthsOf = (positions: readonly JobPosition[]): number[] =>
  positions.filter(({ lane }) => lane === 0).map(({ depth }) => depth)

/**
 * Divides the lanes on files, in their order, into rings: threads that keep several lanes' requests in flight with io_uring or Linux AIO.
 * Empty if each lane makes blocking calls in a thread of its own.
 */
export function ringsOf(work: LaneWork, assignments: readonly Pick<LaneAssignment, 'inJob' | 'peers'>[]): RingPlan[] {
  if (!isWorkload(work) || assignments.length < 2) return []

  const hasDepth = assignments.some(({ inJob }) => inJob.depth > 1)
  const isCheap = savesCpuTime(work)
  if (isCheap && !hasDepth) {
    const groups = assignments.filter(({ peers }) => peers.index === 0).map(({ peers }) => peers.count)
    return sharedRings(work, groups)
  }
  // Each lane of a neighbour has its own thread, so it may block there.
  if (work.jobs === undefined || !urisOf(withoutNeighbour(work)).every((uri) => supports(uri, 'direct'))) return []
  // A blocking write may hold the lock of its file until it ends, so jobs that share a file would take turns.
  if (!hasDepth && work.ops.every(({ op }) => op === 'read')) return []

  // io_uring leaves a request that may block to a pool of threads, in which later ones overtake it. On FUSE and NFS, each request may block.
  const prefersUring = isCheap && work.ops.every(({ order = 'random' }) => order === 'random')
  const depths = depthsOf(assignments.map(({ inJob }) => inJob))
  return depths.map((lanes) => ({ lanes, interfaces: prefersUring ? ['uring', 'aio'] : ['aio', 'uring'] }))
}

/** For lanes that are streams of their own. `groups`: the lanes of each. No ring has two groups, so that a slow drive holds no other back. */
function sharedRings(work: ExecuteWork, groups: readonly number[]): RingPlan[] {
  const all = sum(groups, (lanes) => lanes)
  const areSmall = work.ops.every((op) => blockOf(op) <= SMALL_BLOCK_MAX)
  const ofCores = ringsFor(all, urisOf(work).every(isOneQueueDisk))
  const threads = areSmall ? Math.min(ofCores, ringsWorthWaking(all)) : ofCores
  // Linux AIO may block while it sends, which holds up the other streams. That is still better than thousands of threads.
  const interfaces: RingPlan['interfaces'] = work.jobs === undefined && all <= LANES_MAX ? ['uring'] : ['uring', 'aio']

  return groups
    .flatMap((lanes) => depthsOf(jobPositions(lanes, Math.max(1, Math.floor((threads * lanes) / all)))))
    .map((lanes) => ({ lanes, interfaces: lanes > 1 ? interfaces : [] }))
}

/** Even with a CPU for each lane, small blocks get fewer threads. Two are always allowed, as on a small host. */
function ringsWorthWaking(lanes: number): number {
  return Math.max(2, Math.ceil(lanes / SMALL_BLOCK_LANES))
}

/**
 * Returns how many threads the lanes share: one per core, or half as many on a disk with one queue below DEEP_LANES lanes per core. Such a
 * disk answers up to 40 % faster if some cores stay free for its interrupts.
 */
export function ringsFor(lanes: number, isOneQueue: boolean, cores = os.availableParallelism()): number {
  return isOneQueue && lanes < DEEP_LANES * cores ? Math.ceil(cores / 2) : cores
}

/**
 * For direct I/O on local disks, waking a thread for each operation takes more CPU time than the operation. Other operations may block,
 * and would delay the lanes of the same thread.
 */
function savesCpuTime(work: ExecuteWork): boolean {
  if (isPaced(work) || work.loggedOps != null || work.pace !== undefined) return false

  return work.ops.every(({ op, rangeBytes, blockBytes, uris, syncs = false, concurrency }) => {
    if ((op === 'write' || work.verify) && (blockBytes ?? rangeBytes ?? 0) > RING_CONTENTS_MAX) return false
    const isBlock = op === 'read' || (op === 'write' && syncs !== true) || (op === 'get' && rangeBytes !== null)
    return isBlock && concurrency === null && transferBytes(work) === CHUNK_BYTES && uris.every(isLocalDisk)
  })
}
