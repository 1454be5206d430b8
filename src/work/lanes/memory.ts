/** Upper bounds for the memory that the engine needs for a stage, on any host. The constants are measured and rounded up. Pure. */

import { kindOf } from '../../shared/schemes.ts'
import { isRemote } from '../../shared/uri.ts'
import { mayNeedListing, needsNames, possibleSources } from '../inventory/outlook.ts'
import { EPOCH_OBJECTS_MAX, LISTED_OBJECTS_MAX, PAGE_BYTES, REPLAYED_OPS_MAX, THREAD_BYTES } from '../limits.ts'
import { treeFiles } from '../objects/amounts.ts'
import { HISTOGRAM_LENGTH } from '../results/histogram.ts'
import type { ExecuteWork, StageWork, WorkloadOp } from '../types.ts'
import { fileLanesLimit, hasOnlyDirectBlocks } from './file-lanes-limit.ts'
import { mayGetFillers } from './fillers.ts'
import type { LaneWork } from './lane-plan.ts'
import {
  hasBlocksAsItems,
  hasJobs,
  isDivided,
  isLaneWork,
  isWorkload,
  laneGroups,
  mayRequest,
  mostLanes,
  needsQueues,
  partsOf,
  slotsFor,
  transferBytes,
} from './lane-plan.ts'
import { mostThreads } from './thread-count.ts'

const MIB = 1024 * 1024

/** A thread of JavaScript for files: the one that plans, or a lane without the C module. */
const WORKER_BYTES = 40 * MIB
/** The buffer of a lane on files may consist of large pages. */
const LARGE_PAGE_BYTES = 2 * MIB
/** The counters that a lane on files uses for one op, and its share of the queued requests. */
const COUNTERS_BYTES = MIB / 4
/** The lanes of jobs get no large pages for blocks below this size, and have shorter queues. */
const SMALL_BLOCK = { bytes: 64 * 1024, countersBytes: 32 * 1024 }
/** A request in progress: its socket, and a chunk of its body before and after TLS has encrypted it. */
const REQUEST_BYTES = 2.5 * MIB
/** A name in a listing or an operation of a log, while it is read. Names of up to about 100 bytes fit. */
const ENTRY_BYTES = 400
/** A listing of this many names fits into what the other constants are rounded up by. */
const FEW_ENTRIES = 20_000
/** An object in the tables of sizes and of matching names, which are copied for the C module. Larger sets only have bits. */
const TABLE = { bytes: 32, objectsMax: 20_000_000, bytesBeyond: 0.5 }

export interface StageMemory {
  /** Threads that send requests. */
  readonly threads: number
  /** Of these threads and their lanes. They stay for later stages. */
  readonly keptBytes: number
  /** Of listings and logs, if they are as long as an agent allows. */
  readonly entriesBytes: number
  /** The part of that which is for listings. */
  readonly listingsBytes: number
  readonly otherBytes: number
}

const NOTHING: StageMemory = { threads: 0, keptBytes: 0, entriesBytes: 0, listingsBytes: 0, otherBytes: 0 }

/**
 * Returns upper bounds for the memory that a stage's lanes need on one agent; all are 0 for a stage without lanes. `hasModule`: the C
 * module does the operations on files.
 */
export function memoryOf(work: StageWork, hasModule: boolean): StageMemory {
  if (!isLaneWork(work)) return NOTHING
  const threads = mayRequest(work) ? mostThreads(work) : 0
  const histograms = 8 * HISTOGRAM_LENGTH * slotsFor(work)
  const requests = threads === 0 ? 0 : mostLanes(work) * partsOf(work)
  const entriesBytes = isWorkload(work) ? ENTRY_BYTES * entriesOf(work) : 0
  return {
    threads,
    keptBytes: threads * (THREAD_BYTES + histograms) + requests * REQUEST_BYTES,
    entriesBytes,
    listingsBytes: isWorkload(work) && work.loggedOps == null ? entriesBytes : 0,
    otherBytes:
      histograms +
      fileLanesBytes(work, hasModule) +
      (isWorkload(work) ? tablesBytes(work) + startsBytes(work, threads) : 0),
  }
}

function fileLanesBytes(work: LaneWork, hasModule: boolean): number {
  const loggedOps = isWorkload(work) ? work.loggedOps : null
  const hasFiles = loggedOps == null ? needsQueues(work) : loggedOps.target === null || !isRemote(loggedOps.target)
  if (!hasFiles) return 0
  const buffer = Math.ceil((transferBytes(work) + PAGE_BYTES) / LARGE_PAGE_BYTES) * LARGE_PAGE_BYTES
  const buffers = mayGetFillers(work) ? 2 : 1
  const ops = Math.max(1, ...laneGroups(work, null).map((group) => group.ops.length))
  const hasLongCalls = isWorkload(work) && work.ops.some(({ callBytes }) => callBytes !== undefined)
  const worker = WORKER_BYTES + (hasLongCalls ? buffer : 0)
  const lanes = Math.min(mostLanes(work), fileLanesLimit(hasModule && hasOnlyDirectBlocks(work)).most)
  if (!hasModule) return WORKER_BYTES + lanes * worker

  const block = isWorkload(work) && hasJobs(work) ? Math.max(...work.ops.map((op) => op.blockBytes ?? buffer)) : buffer
  if (block >= SMALL_BLOCK.bytes) return WORKER_BYTES + lanes * (buffers * buffer + ops * COUNTERS_BYTES)
  return WORKER_BYTES + lanes * (block + PAGE_BYTES + ops * SMALL_BLOCK.countersBytes)
}

function entriesOf(work: ExecuteWork): number {
  if (work.loggedOps != null) return REPLAYED_OPS_MAX
  return work.ops.reduce((sum, op) => sum + listedBy(op, work), 0)
}

function listedBy(op: WorkloadOp, work: ExecuteWork): number {
  const most = isDivided(op, work) ? EPOCH_OBJECTS_MAX : LISTED_OBJECTS_MAX
  if (mayNeedListing(op, work)) return most
  if (!needsNames(op, work) || op.uris.every((uri) => kindOf(uri) === 'nothing')) return 0

  // Deletes, a lost agent or a resume can make any prepared set unsure. Each one then gets a listing.
  const counts = possibleSources(op, work).sets.map((set) => ('count' in set ? set.count : treeFiles(set)))
  const unsure = counts.reduce((sum, count) => sum + Math.min(most, count), 0)
  return unsure > FEW_ENTRIES ? unsure : 0
}

/** If files differ in size, each thread that counts their blocks has the first block of each file. */
function startsBytes(work: ExecuteWork, threads: number): number {
  const sets = [...work.prepared, ...work.trees].filter(({ size }) => size.kind !== 'fixed')
  const files = sets.reduce((sum, set) => sum + ('count' in set ? set.count : treeFiles(set)), 0)
  const ops = work.ops.filter((op) => hasBlocksAsItems(op, work)).length
  return Float64Array.BYTES_PER_ELEMENT * files * ops * Math.max(1, threads)
}

function tablesBytes({ prepared, trees, ops }: ExecuteWork): number {
  const counts = [...prepared.map(({ count }) => count), ...trees.map(treeFiles)]
  const bytesOf = (count: number): number => count * (count > TABLE.objectsMax ? TABLE.bytesBeyond : TABLE.bytes)
  return ops.length * counts.reduce((sum, count) => sum + bytesOf(count), 0)
}
