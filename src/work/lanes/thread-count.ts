/** Chooses how many JavaScript threads send the requests of a stage. A thread costs memory and time to start, so a load gets only those it can use. Pure. */

import { THREAD_BYTES, THREADS_MAX } from '../limits.ts'
import { bytesOfMix, meanBytes, treeFiles } from '../objects/amounts.ts'
import { opsPerSecondAt } from '../rates.ts'
import type { ExecuteWork, StageContext } from '../types.ts'
import type { LaneWork } from './lane-plan.ts'
import { isWorkload, type LaneGroup, laneGroups, mostLanes, needsRequests } from './lane-plan.ts'

/** What the host has. Agents on the same host share it equally. */
export interface HostRoom {
  /** May be a fraction, under a quota. */
  readonly cpus: number
  readonly memoryBytes: number
  /** Of each agent. Default: no limit. */
  readonly addressBytes?: number
}

/** Address space that V8 reserves for each thread, and that the rest of an agent needs. If it lacks that, V8 ends the process. */
const THREAD_ADDRESS_BYTES = 2 ** 30
const OTHER_ADDRESS_BYTES = 4 * 2 ** 30

/** CPU time of a request, of a byte with TLS, and of an object in a bulk delete, on a slow core. */
const CPU_SECONDS = { request: 100e-6, byte: 1e-9, deleted: 20e-6 }
/** A lane with objects of this size can keep a thread busy alone. */
const LARGE_BYTES = 256 * 1024
/** Lanes with smaller ones mostly wait for the server, and cost less if a thread wakes up for several answers at once. */
const SMALL_LANES_PER_THREAD = 4
/** At a fixed rate, threads should be busy for at most this share of their time, or latencies would include waiting for them. */
const PACED_SHARE_MAX = 0.5
/** A thread is only worth its start for this much CPU time of work. */
const WORTH_SECONDS = 0.25
/** Threads may take this share of the memory. */
const MEMORY_SHARE_MAX = 0.5

type Agents = Pick<StageContext, 'agent' | 'agentsOnHost'>

/**
 * Returns how many JavaScript threads send a stage's requests on this host, at most one for each of the `lanes` that run. For files it is
 * 1: that thread only looks after the lanes' own threads.
 */
export function threadsFor(work: LaneWork, lanes: number, context: Agents, host: HostRoom): number {
  if (!needsRequests(work)) return 1
  const ofHost = Math.min(host.cpus, (MEMORY_SHARE_MAX * host.memoryBytes) / THREAD_BYTES)
  const allowed = Math.round(ofHost / (context.agentsOnHost ?? 1))
  const wanted = work.threads ?? Math.min(allowed, Math.ceil(neededBy(work, context)))
  const possible = ((host.addressBytes ?? Number.POSITIVE_INFINITY) - OTHER_ADDRESS_BYTES) / THREAD_ADDRESS_BYTES
  return Math.max(1, Math.min(wanted, lanes, Math.floor(possible), THREADS_MAX))
}

/** Returns the most threads that any agent takes on any host, if the work has requests. A replay is judged before its log is read. */
export function mostThreads(work: LaneWork): number {
  const needed = isWorkload(work) && work.loggedOps != null ? THREADS_MAX : Math.ceil(neededBy(work, null))
  return Math.max(1, Math.min(work.threads ?? needed, mostLanes(work), THREADS_MAX))
}

/** May be a fraction. */
function neededBy(work: LaneWork, context: Agents | null): number {
  if (isWorkload(work)) {
    return laneGroups(work, context).reduce((sum, group) => sum + neededByGroup(work, group), 0)
  }
  const sets = [...work.objects, ...work.trees.map((tree) => ({ ...tree, count: treeFiles(tree) }))]
  const count = sets.reduce((sum, set) => sum + set.count, 0)
  if (!('mode' in work)) {
    const bytes = sets.reduce((sum, set) => sum + set.count * meanBytes(set), 0) / Math.max(1, count)
    return Math.min(filledBy(work.concurrency, bytes), (count * costOf(bytes)) / WORTH_SECONDS)
  }
  // Puts don't count: their number isn't known, and one thread deletes them as fast as a listing names them.
  const cost = work.mode === 'strict' ? CPU_SECONDS.request : CPU_SECONDS.deleted
  return Math.min(filledBy(work.concurrency, 0), (count * cost) / WORTH_SECONDS)
}

function neededByGroup(work: ExecuteWork, { ops, lanes, rate }: LaneGroup): number {
  const own = ops.flatMap((position) => work.ops[position] ?? [])
  const bytes = bytesOfMix(own, work, 'most')
  // At a rate in bytes, small objects need most threads.
  const pacedBytes = rate.throughput === undefined ? bytes : bytesOfMix(own, work, 'least')
  // The warm-up has no limit of operations.
  const count = work.warmupMs > 0 ? null : work.opsMax
  return Math.min(
    filledBy(lanes, bytes),
    (opsPerSecondAt(rate, pacedBytes) * costOf(pacedBytes)) / PACED_SHARE_MAX,
    ((count ?? Number.POSITIVE_INFINITY) * costOf(bytes)) / WORTH_SECONDS,
  )
}

const costOf = (bytes: number): number => CPU_SECONDS.request + bytes * CPU_SECONDS.byte

/** The threads that lanes can keep busy if the storage is fast. */
const filledBy = (lanes: number, bytes: number): number =>
  bytes >= LARGE_BYTES ? lanes : lanes / SMALL_LANES_PER_THREAD
