/** Says from a stage's work what it needs (folders, lanes, buffers, counters), and how its lanes and agents divide the work. */

import { sum } from '../../shared/numbers.ts'
import { endpointIndex, isRemote } from '../../shared/uri.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../limits.ts'
import { placesOf } from '../objects/glob.ts'
import { putPatternsOf } from '../objects/ownership.ts'
import { isOnRawDevice } from '../objects/raw-devices.ts'
import { BUCKETS, bucketOf, largestOf, smallestOf } from '../objects/sizes.ts'
import { movesData, OPERATIONS } from '../operations.ts'
import { isFixedRate } from '../rates.ts'
import { LOADS_MAX } from '../results/load-samples.ts'
import type { CleanupWork, ExecuteWork, PrepareWork, RateSpec, StageWork, WorkloadOp } from '../types.ts'
import { isNeighbour, NEIGHBOUR_NAME } from './neighbour.ts'

/** Tells whether lanes do a stage's work: it is a prepare, a workload or a cleanup. */
export function isLaneWork(work: StageWork): work is LaneWork {
  return 'trees' in work && 'concurrency' in work
}

/**
 * Tells whether a stage may send requests to object storage. Unlike `needsRequests`, it also works before a log is read: without a target,
 * a replay works wherever its log says.
 */
export function mayRequest(work: LaneWork): boolean {
  const target = replayTargetOf(work)
  return target === undefined ? needsRequests(work) : target === null || isRemote(target)
}

/** Returns the folder in which a stage plays a log. Null: wherever the log says. Undefined if it plays none. */
export function replayTargetOf(work: LaneWork): string | null | undefined {
  return isWorkload(work) ? (work.replayed?.base ?? work.loggedOps?.target) : undefined
}

/** Returns the network interfaces that the plan has chosen for a stage. Undefined if there are none, or if it sends no requests. */
export function interfacesOf(work: LaneWork): readonly string[] | undefined {
  return 'interfaces' in work && mayRequest(work) ? work.interfaces : undefined
}

/** Returns how many lanes an agent has if it performs all ops of a stage, including the lanes of ops with a rate of their own. */
export function mostLanes(work: LaneWork): number {
  const lanes = laneGroups(work, null).reduce((sum, group) => sum + group.lanes, 0)
  return lanes === 0 ? work.concurrency : lanes
}

/** Tells whether a stage sends requests to object storage. */
export function needsRequests(work: LaneWork): boolean {
  return urisOf(work).some(isRemote)
}

/** Tells whether a stage works on anything but object storage, such as files. Lanes take those operations from queues. */
export function needsQueues(work: LaneWork): boolean {
  return !urisOf(work).every(isRemote)
}

/** The most parts or ranges that a lane has under way, each on its own connection. */
export function partsOf(work: LaneWork): number {
  const options = [work.store, ...(isWorkload(work) ? work.ops.map(({ options }) => options) : [])]
  return Math.max(...options.map((one) => one?.partConcurrency ?? 1))
}

/** Whether lanes choose among ops. Otherwise they go through a list of objects. */
export function isWorkload(work: LaneWork): work is ExecuteWork {
  return 'ops' in work
}

/** Tells whether a workload groups its lanes into jobs, which have their own files and position, as in fio. */
export function hasJobs(work: LaneWork): boolean {
  return isWorkload(work) && work.jobs !== undefined
}

/** Returns the folders in which a stage may create, change or delete something. A workload's raw devices are left out. */
export function changedFolders(work: LaneWork): string[] {
  if (!isWorkload(work)) return urisOf(work)
  return work.ops.filter((op) => OPERATIONS[op.op].does !== 'read' && !isOnRawDevice(op)).flatMap(placesOf)
}

/** Every folder and raw device that the stage may use. */
export function urisOf(work: LaneWork): string[] {
  if (isWorkload(work)) return work.ops.flatMap(placesOf)
  const sets = work.objects.flatMap(({ baseUris }) => baseUris)
  const trees = work.trees.flatMap(({ baseUris }) => baseUris)
  const puts = 'putUris' in work ? putPatternsOf(work).map(({ folder }) => folder) : []
  const dataSets = 'putUris' in work ? (work.dataSets ?? []) : []
  return [...sets, ...trees, ...puts, ...dataSets]
}

/** Whether an agent performs an op. */
export function isOwnOp({ agents }: WorkloadOp, { agent }: { readonly agent: string }): boolean {
  return agents === undefined || agents.includes(agent)
}

const NO_RATE: RateSpec = { opsPerSecond: null, arrivals: 'fixed' }

/** Lanes that perform the same ops. */
export interface LaneGroup {
  /** Positions of these ops in the workload. */
  readonly ops: readonly number[]
  readonly rate: RateSpec
  readonly lanes: number
  readonly credentials?: readonly string[] | undefined
}

/** Groups entries by their credentials. The entries without any form one more group. */
export function byTenant<Entry extends Pick<LaneGroup, 'credentials'>>(entries: readonly Entry[]): Entry[][] {
  return [...Map.groupBy(entries, ({ credentials }) => JSON.stringify(credentials)).values()]
}

/** Groups the entries that share lanes, unless they have a rate of their own: those of one tenant in one `lane_group`. */
export function bySharedLanes<Entry extends Pick<WorkloadOp, 'credentials' | 'laneGroup'>>(
  entries: readonly Entry[],
): Entry[][] {
  return [...Map.groupBy(entries, ({ credentials, laneGroup }) => JSON.stringify([credentials, laneGroup])).values()]
}

/**
 * Divides an agent's ops into groups, each with its rate and number of lanes. Each tenant and each `lane_group` has its own lanes, and so
 * have the neighbour and each other op with its own rate, so that they never wait for other ops. Empty if the agent has nothing to do. With
 * `context` null, it takes the ops of all agents.
 */
export function laneGroups(work: LaneWork, context: { readonly agent: string } | null): LaneGroup[] {
  const lanes = Math.max(1, work.concurrency)
  if (!isWorkload(work)) return [{ ops: [], rate: NO_RATE, lanes }]

  const own = work.ops
    .map((op, position) => ({ ...op, position }))
    .filter((op) => (context === null || isOwnOp(op, context)) && op.weight > 0)
  const byOwnRate = Map.groupBy(own, (op) => (isNeighbour(op) ? NEIGHBOUR_NAME : op.position))
  const apart = [...byOwnRate.values()].flatMap((ops) => {
    const [{ rate, concurrency, credentials } = {}] = ops
    if (rate === undefined) return []
    return { ops: ops.map(({ position }) => position), rate, lanes: concurrency ?? lanes, credentials }
  })

  const weighted = own.filter(({ rate }) => rate === undefined)
  const mixes = bySharedLanes(weighted).map((ops) => {
    const credentials = ops[0]?.credentials
    return {
      ops: ops.map(({ position }) => position),
      rate: shareOfRate(work.rate, weightOf(ops) / weightOf(weighted)),
      lanes: credentials === undefined ? lanes : Math.max(...ops.map(({ concurrency }) => concurrency ?? lanes)),
      credentials,
    }
  })
  return [...mixes, ...apart].map((group) => (canKeepRate(group, work) ? group : { ...group, rate: NO_RATE }))
}

/** A rate in bytes needs an entry that moves some. Those may all be for other agents. */
function canKeepRate({ ops, rate }: LaneGroup, work: ExecuteWork): boolean {
  return rate.throughput === undefined || work.ops.some(({ op }, position) => ops.includes(position) && movesData(op))
}

const weightOf = (ops: readonly WorkloadOp[]): number => ops.reduce((sum, { weight }) => sum + weight, 0)

/** The stage's rate stays that of the agent: at 100 ops/s, groups with the weights 3 and 1 get 75 and 25. */
function shareOfRate(rate: RateSpec, share: number): RateSpec {
  const { throughput } = rate
  if (throughput !== undefined) return { ...rate, throughput: { ...throughput, amount: throughput.amount * share } }
  return rate.opsPerSecond === null ? rate : { ...rate, opsPerSecond: rate.opsPerSecond * share }
}

/** Whether any lane of the stage has a fixed rate. */
export function isPaced(work: LaneWork): boolean {
  return isWorkload(work) && work.ops.some(({ rate = work.rate }) => isFixedRate(rate))
}

/**
 * Returns how many separate statistics a lane may need: one for each size bucket that each op can reach. Ops with the same kind and name
 * share theirs, unless they have different lanes: then they may be in different loads.
 */
export function slotsFor(work: LaneWork): number {
  // Puts of all sizes, and one operation that moves no data.
  if (!isWorkload(work)) return 1 + BUCKETS
  const rows = Map.groupBy(work.ops, ({ op, name }) => `${op} ${name}`)
  return sum([...rows.values()], (entries) => {
    const { apart = [], mixed = [] } = Object.groupBy(entries, ({ rate }) => (rate === undefined ? 'mixed' : 'apart'))
    const loads = Math.min(LOADS_MAX + 1, apart.length + bySharedLanes(mixed).length)
    return loads * Math.max(...entries.map((entry) => bucketsOf(entry, work)))
  })
}

function bucketsOf({ op, blockBytes }: WorkloadOp, work: ExecuteWork): number {
  if (op === 'put') return bucketsOfPuts(work)
  if (!movesData(op)) return 1
  // A short file has a smaller block.
  return OPERATIONS[op].isOnBlocks && blockBytes !== undefined ? bucketOf(blockBytes) + 1 : BUCKETS
}

function bucketsOfPuts(work: ExecuteWork): number {
  const buckets = new Set([0])
  for (const { op, size } of work.ops) {
    if (op !== 'put' || size === null) continue
    for (let bucket = bucketOf(smallestOf(size)); bucket <= bucketOf(largestOf(size)); bucket++) buckets.add(bucket)
  }
  return buckets.size
}

/** A block is transferred in one system call, up to this size. */
export const TRANSFER_BYTES_MAX = 64 * CHUNK_BYTES

/** Returns the most bytes that a lane transfers in one system call: the stage's largest block in whole pages, from 1 to 64 MiB. */
export function transferBytes(work: LaneWork): number {
  const blocks = isWorkload(work) ? work.ops.map((op) => op.blockBytes ?? op.rangeBytes ?? op.callBytes ?? 0) : []
  return Math.ceil(Math.min(TRANSFER_BYTES_MAX, Math.max(CHUNK_BYTES, ...blocks)) / PAGE_BYTES) * PAGE_BYTES
}

/** The times of a prepare or a cleanup. */
export const UNTIMED = { warmupMs: 0, durationMs: null, perfLogIntervalMs: 1000 }

/**
 * Tells whether each op of a workload has a path below each of `work.endpoints`, so that all of them get the same mix of operations. False
 * without that list, and for a replay, whose log names an endpoint for each operation.
 */
export function spreadsEvenly(work: LaneWork): boolean {
  if (!isWorkload(work) || work.endpoints === undefined || work.loggedOps != null) return false
  const { endpoints } = work
  return work.ops.every(({ uris }) =>
    endpoints.every((_, at) => uris.some((uri) => endpointIndex(uri, endpoints) === at)),
  )
}

/** Stages that need lanes: all but validation and commands. */
export type LaneWork = PrepareWork | ExecuteWork | CleanupWork

/**
 * Tells whether each lane gets its own share of an op's files or blocks, so that all agents need the same list of files, with their sizes.
 * That is so for renames, and for block ops that aren't random, are in an epoch, or have `shift` or `blocks: written`.
 */
export function hasStretches({ op, order = 'random', blocks }: WorkloadOp, { isEpoch, shift }: ExecuteWork): boolean {
  if (!OPERATIONS[op].isOnBlocks) return op === 'rename'
  return order !== 'random' || isEpoch === true || shift !== undefined || blocks === 'written'
}

/**
 * Tells whether a block op chooses among the blocks of all its files as one sequence, which needs their sizes: it has a skew, or each lane
 * has its own share (`hasStretches`). Other block ops choose a file first, and then a block in it.
 */
export function hasBlocksAsItems(spec: WorkloadOp, work: ExecuteWork): boolean {
  return OPERATIONS[spec.op].isOnBlocks === true && (spec.skew !== undefined || hasStretches(spec, work))
}

/**
 * Tells whether the agents divide an op's objects, so that all need the whole listing in one order: in an epoch, with `shift`, or if each
 * lane has its own share (`hasStretches`).
 */
export function isDivided(op: WorkloadOp, work: ExecuteWork): boolean {
  return work.isEpoch === true || work.shift !== undefined || hasStretches(op, work)
}
