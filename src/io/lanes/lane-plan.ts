/** Computes what a stage needs: folders, lanes, threads, open files, and memory for its statistics. */

import os from 'node:os'
import { patternsOf, putPatternsOf } from '../shared/glob.ts'
import { ASYNC_LANES_MIN, ASYNC_THREADS_MAX, CHUNK_BYTES, LANES_MAX } from '../shared/limits.ts'
import { supports } from '../shared/schemes.ts'
import { BUCKETS, bucketOf, largestOf, smallestOf } from '../shared/sizes.ts'
import type { ExecuteWork } from '../shared/types.ts'
import { isRemote, parseUri } from '../shared/uri.ts'
import { HELD_FOLDERS_MAX } from '../stores/mod.ts'
import { isOnDevice } from '../stores/mounts.ts'
import { openFilesMax } from '../system/open-files.ts'
import { OPS } from './board.ts'
import type { KeptFiles, LaneWork } from './jobs.ts'

export function needsRequests(work: LaneWork): boolean {
  return urisOf(work).some(isRemote)
}

/** True if some of the stage's objects need no requests. */
export function needsRows(work: LaneWork): boolean {
  return !urisOf(work).every(isRemote)
}

/** Maximum number of lanes of one engine. */
export function lanesMax(work: LaneWork): number {
  const possible = Math.max(1, Math.floor((openFilesMax() - OTHER_FILES) / LANE_FILES))
  return needsRows(work) ? Math.min(possible, LANES_MAX) : possible
}

export function isWorkload(work: LaneWork): work is ExecuteWork {
  return work.type === 'execute' || work.type === 'hybrid'
}

/** JavaScript threads that plan the stage. For S3, more threads than half the cores would only compete for CPU time. */
export function planningThreads(work: LaneWork, lanes: number): number {
  if (!needsRequests(work)) return 1
  const threads = Math.min(ASYNC_THREADS_MAX, Math.max(1, Math.floor(os.availableParallelism() / 2)))
  return Math.max(1, Math.min(threads, Math.floor(lanes / ASYNC_LANES_MIN)))
}

/** Every folder that the stage may use. */
export function urisOf(work: LaneWork): string[] {
  if (isWorkload(work)) return work.ops.flatMap(patternsOf).map(({ folder }) => folder)
  const sets = work.objects.flatMap(({ baseUris }) => baseUris)
  const trees = work.trees.flatMap(({ baseUris }) => baseUris)
  const puts = work.type === 'cleanup' ? putPatternsOf(work).map(({ folder }) => folder) : []
  return [...sets, ...trees, ...puts]
}

/** The ops of each lane that the stage asks for. */
export function laneGroups(work: LaneWork): number[][] {
  const ops = isWorkload(work) ? [...work.ops.keys()] : []
  return Array.from({ length: Math.max(1, work.concurrency) }, () => ops)
}

/** Number of combinations of op and size bucket that a lane may count. */
export function slotsFor(work: LaneWork): number {
  if (work.type === 'prepare') return 1 + BUCKETS
  if (work.type === 'cleanup') return OPS.length
  let slots = 0
  for (const op of new Set(work.ops.map(({ op }) => op))) {
    if (op === 'get') slots += BUCKETS
    else if (op === 'put') slots += bucketsOfPuts(work)
    else slots += 1
  }
  return slots
}

function bucketsOfPuts(work: ExecuteWork): number {
  const buckets = new Set([0])
  for (const { op, size } of work.ops) {
    if (op !== 'put' || size === null) continue
    for (let bucket = bucketOf(smallestOf(size)); bucket <= bucketOf(largestOf(size)); bucket++) buckets.add(bucket)
  }
  return buckets.size
}

/** Open files of the rest of the process (libraries, connections to other agents, logs), with a reserve. */
const OTHER_FILES = 64
/** Of each lane: a connection, or the file it works on and one that stays open. */
const LANE_FILES = 2
/** Kept open for ranged reads, by all lanes together. */
const KEPT_MAX = 8192
/** Operations that one lane can have written ahead. With more, they leave the CPU's caches before their turn. */
const ROWS_MAX = 256
const ROWS_MIN = 64
/** Of all lanes together: what one thread can choose in 10 ms. More memory would cause full garbage collections at the start. */
const ROWS_OF_ALL = 32_768

const powerBelow = (value: number): number => 2 ** Math.floor(Math.log2(Math.max(1, value)))

/** `threads`: JavaScript threads. `openMax`: how many files the process may have open. */
export function keptFiles(work: LaneWork, lanes: number, threads: number, openMax = openFilesMax()): KeptFiles {
  const left = Math.max(2, openMax - OTHER_FILES - LANE_FILES * lanes)
  const folders = Math.max(1, Math.min(HELD_FOLDERS_MAX, Math.floor(left / 4 / threads)))
  return {
    rows: Math.max(ROWS_MIN, Math.min(ROWS_MAX, powerBelow(ROWS_OF_ALL / lanes))),
    files: powerBelow(Math.min(KEPT_MAX, left / 2) / lanes),
    folders,
    shared: sharesRing(work) && lanes > 1 ? os.availableParallelism() : 0,
  }
}

const isLocalDisk = (uri: string): boolean => supports(uri, 'direct') && isOnDevice(parseUri(uri).path)

/**
 * Whether lanes should share threads through io_uring: for direct I/O on local disks, waking a thread for each operation takes more CPU time than the
 * operation. Other operations may block, and would delay the lanes of the same thread.
 */
function sharesRing(work: LaneWork): boolean {
  if (!isWorkload(work) || work.rate.opsPerSecond !== null || work.replay != null || work.pace !== undefined)
    return false
  return work.ops.every(({ op, rangeBytes, uris }) => {
    const isSmall = rangeBytes !== null && rangeBytes <= CHUNK_BYTES
    return op === 'get' && isSmall && uris.every(isLocalDisk)
  })
}
