/** Computes what a stage needs: folders, lanes, buffers, and memory for its statistics. */

import { CHUNK_BYTES, PAGE_BYTES } from '../shared/limits.ts'
import { bytesOfMix } from '../shared/objects/amounts.ts'
import { isOnRawDevice, placesOf } from '../shared/objects/glob.ts'
import { putPatternsOf } from '../shared/objects/ownership.ts'
import { BUCKETS, bucketOf, largestOf, smallestOf } from '../shared/objects/sizes.ts'
import { movesData, OPERATIONS } from '../shared/operations.ts'
import { hashNumbers } from '../shared/random.ts'
import { bytesPerSecondOf, isFixedRate } from '../shared/rates.ts'
import { newSchedule, type SharedSchedule } from '../shared/schedule.ts'
import { total } from '../shared/total.ts'
import type { ExecuteWork, RateSpec, StageContext, StageWork, WorkloadOp } from '../shared/types.ts'
import { asFolder, isRemote } from '../shared/uri.ts'
import { type Allowance, newAllowances } from './counters/allowances.ts'
import { jobPositions } from './job-positions.ts'
import type { LaneAssignment, LaneWork } from './jobs.ts'

export function isLaneWork(work: StageWork): work is LaneWork {
  return 'trees' in work && 'concurrency' in work
}

/** Like `needsRequests`, before a log is read: without a target, a replay works wherever its log says. */
export function mayRequest(work: LaneWork): boolean {
  const replay = isWorkload(work) ? work.replay : null
  return replay == null ? needsRequests(work) : replay.target === null || isRemote(replay.target)
}

/** The lanes of an agent that performs all ops, including those with a rate of their own. */
export function mostLanes(work: LaneWork): number {
  const lanes = laneGroups(work, null).reduce((sum, group) => sum + group.lanes, 0)
  return lanes === 0 ? work.concurrency : lanes
}

export function needsRequests(work: LaneWork): boolean {
  return urisOf(work).some(isRemote)
}

/** True if some of the stage's objects need no requests. */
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

export function hasJobs(work: LaneWork): boolean {
  return isWorkload(work) && work.jobs !== undefined
}

/** The folders in which the stage may create, change or delete something. */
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
export interface LaneGroup extends Pick<LaneAssignment, 'ops'> {
  readonly rate: RateSpec
  readonly lanes: number
  readonly credentials?: readonly string[] | undefined
}

/** The entries of each tenant. Those without `credentials` are one more. */
export function byTenant<Entry extends Pick<LaneGroup, 'credentials'>>(entries: readonly Entry[]): Entry[][] {
  return [...Map.groupBy(entries, ({ credentials }) => JSON.stringify(credentials)).values()]
}

/** The entries that share lanes, unless they have a rate of their own: those of one tenant in one `lane_group`. */
export function bySharedLanes<Entry extends Pick<WorkloadOp, 'credentials' | 'laneGroup'>>(
  entries: readonly Entry[],
): Entry[][] {
  return [...Map.groupBy(entries, ({ credentials, laneGroup }) => JSON.stringify([credentials, laneGroup])).values()]
}

/**
 * Each tenant and each `lane_group` has its own lanes, and so has an op with its own rate, so that they never wait for other ops. None if
 * the agent has nothing to do. `context` null: all ops.
 */
export function laneGroups(work: LaneWork, context: { readonly agent: string } | null): LaneGroup[] {
  const lanes = Math.max(1, work.concurrency)
  if (!isWorkload(work)) return [{ ops: [], rate: NO_RATE, lanes }]

  const own = work.ops
    .map((op, position) => ({ ...op, position }))
    .filter((op) => (context === null || isOwnOp(op, context)) && op.weight > 0)
  const apart = own.flatMap(({ position, rate, concurrency, credentials }) =>
    rate === undefined ? [] : { ops: [position], rate, lanes: concurrency ?? lanes, credentials },
  )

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

/** The lanes of all groups. If they are more than `possible`, each group gives up the same share. `jobs`: of each group. */
export function lanesOf(
  work: LaneWork,
  context: StageContext,
  possible: number,
  jobs?: number,
): Pick<LaneAssignment, 'ops' | 'schedule' | 'allowance' | 'peers' | 'inJob' | 'numberInTenant'>[] {
  const groups = laneGroups(work, context)
  const wanted = groups.reduce((sum, { lanes }) => sum + lanes, 0)
  const allowances = allowancesOf(work, groups)
  const assignments = groups.flatMap(({ ops, rate, lanes, credentials }, group) => {
    const allowance = allowances[group]
    const schedule = isWorkload(work) ? scheduleOf({ ops, rate }, group, context, work) : undefined
    const count = Math.max(1, Math.min(lanes, Math.floor((lanes * possible) / wanted)))
    return jobPositions(count, jobs).map((inJob, index) => ({
      ops,
      schedule,
      allowance,
      peers: { index, count },
      inJob,
      credentials,
    }))
  })

  // With the profiles a, b, c and two lanes each, the first agent uses a and b, and the second c and a.
  return byTenant(assignments).flatMap((own) =>
    own.map(({ credentials: _, ...assignment }, at) => ({
      ...assignment,
      numberInTenant: context.agentIndex * own.length + at,
    })),
  )
}

/** One for each group. None without a limit of operations. */
function allowancesOf(work: LaneWork, groups: readonly LaneGroup[]): (Allowance | undefined)[] {
  if (!isWorkload(work) || work.opsMax === null) return []

  const entries = groups.map(({ ops }) => ops.flatMap((position) => work.ops[position] ?? []))
  const byName = newAllowances(entries.flat(), work.opsMax)
  return entries.map(([first]) => byName.get(first?.laneGroup))
}

/** Each group, agent and stage has other times. Undefined without a fixed rate. */
function scheduleOf(
  { ops, rate }: Pick<LaneGroup, 'ops' | 'rate'>,
  group: number,
  context: StageContext,
  work: ExecuteWork,
): SharedSchedule | undefined {
  const { opsPerSecond, throughput, arrivals } = rate
  const { sequence, agentIndex, agents, working = agents.length } = context
  const seed = hashNumbers(context.seed, sequence, agentIndex, group)
  const common = { arrivals, seed, phase: (agentIndex % working) / working, durationMs: work.durationMs }
  if (opsPerSecond !== null) return newSchedule({ ...common, perSecond: opsPerSecond })

  if (throughput === undefined) return undefined
  const mix = ops.flatMap((position) => work.ops[position] ?? [])
  return newSchedule({ ...common, perSecond: bytesPerSecondOf(throughput), meanBytes: bytesOfMix(mix, work, 'least') })
}

/** Whether any lane of the stage has a fixed rate. */
export function isPaced(work: LaneWork): boolean {
  return isWorkload(work) && work.ops.some(({ rate = work.rate }) => isFixedRate(rate))
}

/** Number of combinations of result row and size bucket that a lane may count. */
export function slotsFor(work: LaneWork): number {
  // Puts of all sizes, and one operation that moves no data.
  if (!isWorkload(work)) return 1 + BUCKETS
  const rows = Map.groupBy(work.ops, ({ op, name }) => `${op} ${name}`)
  return total([...rows.values()], (entries) => Math.max(...entries.map((entry) => bucketsOf(entry, work))))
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
const TRANSFER_BYTES_MAX = 64 * CHUNK_BYTES

export function transferBytes(work: LaneWork): number {
  const blocks = isWorkload(work) ? work.ops.map((op) => op.blockBytes ?? op.rangeBytes ?? op.callBytes ?? 0) : []
  return Math.ceil(Math.min(TRANSFER_BYTES_MAX, Math.max(CHUNK_BYTES, ...blocks)) / PAGE_BYTES) * PAGE_BYTES
}

/** The times of a prepare or a cleanup. */
export const UNTIMED = { warmupMs: 0, durationMs: null, perfLogIntervalMs: 1000 }

/** Whether several endpoints get the same mix of operations. An entry may name one endpoint, and a log names one for each operation. */
export function spreadsEvenly(work: LaneWork): boolean {
  if (!isWorkload(work) || work.endpoints === undefined || work.replay != null) return false
  const folders = work.endpoints.map(asFolder)
  return work.ops.every(({ uris }) => folders.every((folder) => uris.some((uri) => uri.startsWith(folder))))
}
