/** Warnings for results that don't show what the plan asked for, or that show the engine instead of the storage. Pure. */

import type { ByteRate } from '../../../shared/quantities.ts'
import { isPaced, isWorkload, laneGroups } from '../../../work/lanes/lane-plan.ts'
import { OPS, transferOf } from '../../../work/operations.ts'
import { missedOps, missedThroughput, RATE_SHARE_MIN } from '../../../work/rates.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { isUnderWay } from '../../../work/results/editions.ts'
import { CPU_FULL, JUDGED_SECONDS_MIN, THROTTLED_MAX } from '../../../work/results/evidence.ts'
import type { ExecuteWork, StageResult } from '../../../work/types.ts'
import { type Board, HEAD } from '../../lanes/counters/board.ts'
import type { LaneAssignment } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { type Halfway, progressIn, rateBehind, waitWarning } from './backlog.ts'
import { busyNs, headSum, totalsOf } from './gauge.ts'
import { countOf, unsentOf } from './unsent.ts'

/** Without a fixed rate, lanes should spend at least this share of their time in operations. */
const BUSY_SHARE_MIN = 0.8
/**
 * A ring collects in batches and submits one by one, so its lanes wait for up to half of the time in which their thread works. With a thread
 * that never sleeps, this share can be a little above 0.5. Below 0.6, the thread was occupied for more than 80 % of the time.
 */
const RING_BUSY_SHARE_MIN = 0.6
/** A thread with one lane is the limit from this share of its time: the lane then waits for the storage in only a fifth of it. */
const OWN_THREAD_FULL = 0.8
/** A lane counts as starved below this share of the average, if there are at least LANE_OPS_MIN operations per lane. */
const LANE_SHARE_MIN = 0.1
const LANE_OPS_MIN = 200
/** An operation held up the end of its stage if it took at least this many times as long as the others. */
const LATE_FACTOR_MIN = 10
/** An edition only says that a rate is missed from this delay: in its first second, a hiccup of 60 ms would be enough, ms. */
const CAUGHT_UP_MS = 1000

const LAGGED_CODES = ['RATE_LAGGED', 'BYTE_RATE_LAGGED']
const MISSED_CODES = ['RATE_NOT_REACHED', 'BYTE_RATE_NOT_REACHED', 'NEIGHBOUR_BELOW_RATE', ...LAGGED_CODES]

/**
 * Returns the warnings that any stage which measures may get: the agent stalled, or operations were retried. `throttled`: attempts that
 * were retried because the storage was too busy.
 */
export function engineWarnings({ measuring, repeated }: StageResult, throttled: number): AgentCause[] {
  const found: AgentCause[] = []
  if (measuring.stalledMs > 0) found.push(causeOf('STALLED', { seconds: Math.round(measuring.stalledMs / 100) / 10 }))
  if (repeated > 0 && throttled > 0) found.push(causeOf('RETRIED_WHEN_BUSY', { count: repeated, busy: throttled }))
  else if (repeated > 0) found.push(causeOf('RETRIED', { count: repeated }))
  return found
}

/**
 * Returns a workload's warnings about operations that ended long after the stage's time, a fixed rate that wasn't reached, and waits for a
 * free lane. `halves`: the progress at half time of each of `pacedGroups`.
 */
export function loadWarnings(launched: Launched, result: StageResult, halves: readonly Halfway[]): AgentCause[] {
  const { boards, job } = launched
  const late = describeLate(boards)
  const found = late === '' ? [] : [causeOf('SLOW_OPERATIONS', { operations: late })]
  if (!isPaced(job.work)) return found

  // A stage that was cancelled may have been about to catch up.
  const mayCatchUp = result.code === 'CANCELLED' || isOnlyBehind(result)
  const rate = (mayCatchUp ? [] : pacedGroups(launched)).flatMap((group, at) => {
    // The second half of a stage can only be judged when it is over.
    const half = isUnderWay(result) ? undefined : halves[at]
    return rateWarnings(launched, group, result, half ?? null, late !== '')
  })
  const namesLanes = rate.some(({ code }) => LAGGED_CODES.includes(code))
  return [...found, ...rate, ...(namesLanes ? [] : waitWarnings(launched, result.endedAt))]
}

/**
 * Tells whether a load at a fixed rate may still catch up: its stage is still running, and no operation has started a second or more late.
 */
export function isOnlyBehind(result: StageResult): boolean {
  return isUnderWay(result) && result.measuring.lagMs < CAUGHT_UP_MS
}

/** For the first schedule whose operations had to wait. The waits of a neighbour are in no latency of the main load. */
function waitWarnings(launched: Launched, at: number): AgentCause[] {
  for (const { assignments, boards } of pacedGroups(launched).filter(({ isNeighbour }) => !isNeighbour)) {
    const warning = waitWarning(boards, unsentOf({ ...launched, assignments }, at), onlyOpOf(launched, assignments))
    if (warning !== null) return [warning]
  }
  return []
}

/** Returns the operation of these lanes as a noun that takes an s. Undefined for a mix or a replay. */
function onlyOpOf({ job: { work } }: Launched, assignments: readonly LaneAssignment[]): string | undefined {
  if (!isWorkload(work) || work.loggedOps != null) return undefined

  const [op, ...others] = new Set(assignments.flatMap(({ ops }) => ops.map((position) => work.ops[position]?.op)))
  return others.length > 0 ? undefined : nounOf(op)
}

function nounOf(op: string | undefined): string | undefined {
  return op === 'copy' || op === 'versions' ? `${op} operation` : op
}

/** The lanes of one schedule. Each is judged by itself: an entry with 10 of 20 ops/s would vanish beside one with 1,000. */
interface PacedGroup {
  readonly assignments: readonly LaneAssignment[]
  readonly boards: readonly Board[]
  /** Null for a rate in bytes, and for a replay. */
  readonly opsPerSecond: number | null
  /** Only for a rate in bytes. */
  readonly throughput: ByteRate | undefined
  readonly isNeighbour: boolean
}

/** Groups the lanes that run at a fixed rate by their schedule, and returns each group with its boards and its planned rate. */
export function pacedGroups({ job: { work, context }, boards, assignments }: Launched): PacedGroup[] {
  const groups = laneGroups(work, context)
  const paced = assignments.filter(({ schedule }) => schedule !== undefined)
  return [...Map.groupBy(paced, ({ schedule }) => schedule).values()].map((own) => {
    const { throughput, opsPerSecond = null } = groups.find(({ ops }) => ops[0] === own[0]?.ops[0])?.rate ?? {}
    const isNeighbour = isWorkload(work) && work.ops[own[0]?.ops[0] ?? -1]?.isNeighbour === true
    const ownBoards = own.flatMap(({ index }) => boards[index] ?? [])
    return { assignments: own, boards: ownBoards, opsPerSecond, throughput, isNeighbour }
  })
}

/** Such as "5 gets took 20 s". Empty if no operation held up the end. */
function describeLate(boards: readonly Board[]): string {
  const late = boards.map(({ head }) => ({ ms: head[HEAD.LATE_MS] ?? 0, op: OPS[head[HEAD.LATE_OP] ?? 0] }))
  const lateMs = late.reduce((sum, { ms }) => sum + ms, 0)
  const others = totalsOf(boards).ops - late.filter(({ ms }) => ms > 0).length
  const othersMs = Math.max(0, busyNs(boards) / 1e6 - lateMs) / Math.max(1, others)
  const slow = late.filter(({ ms }) => ms > 0 && ms >= LATE_FACTOR_MIN * othersMs)
  const groups = [...Map.groupBy(slow, ({ op }) => op)].map(([op, group]) => {
    const seconds = group.map(({ ms }) => Math.round(ms / 1000))
    const [least, most] = [Math.min(...seconds), Math.max(...seconds)]
    const noun = nounOf(op)
    return `${group.length} ${noun}${group.length > 1 ? 's' : ''} took ${least < most ? `${least} to ` : ''}${most} s`
  })
  return groups.join(', ')
}

/**
 * Returns the reason to fail a stage if more than `max` (0..1) of all operations failed; null otherwise. `allowsThrottling`: throttled
 * operations don't count as failed.
 */
export function errorShareFault({ stats, failures }: StageResult, max = 1, allowsThrottling = false): string | null {
  const total = (all: readonly { readonly count: number }[]): number => all.reduce((sum, { count }) => sum + count, 0)
  const errors = stats.reduce((sum, one) => sum + one.errors, 0)

  const counted = failures.filter(({ code }) => !allowsThrottling || code !== 'THROTTLED')
  const leavesSomeOut = counted.length < failures.length
  // Unlike `stats`, `failures` include the warm-up, so only their proportion is used.
  const countedErrors = leavesSomeOut ? (errors * total(counted)) / total(failures) : errors
  const share = countedErrors / (total(stats) + errors) || 0
  if (share <= max) return null

  const percent = (value: number): string => `${Number((100 * value).toFixed(1))} %`
  const failed = leavesSomeOut ? 'failed for other reasons than throttling' : 'failed'
  const why = counted[0]?.reason ?? 'unknown reasons'
  return `${percent(share)} of all operations ${failed}; max_error_share allows ${percent(max)}: ${why}`
}

/** The operations of these lanes that were due in the measured time, until `at`. */
function plannedFor(
  launched: Launched,
  { assignments, boards }: Pick<PacedGroup, 'assignments' | 'boards'>,
  at: number,
): number {
  const { work } = launched.job
  const warmupMs = isWorkload(work) ? work.warmupMs : 0
  const unsent = unsentOf({ ...launched, assignments }, at).flatMap(({ due }) => due)
  return headSum(boards, HEAD.PLANNED) + countOf(unsent.filter(([dueMs]) => dueMs >= warmupMs))
}

/** Gaps between operations are random by default, so the number of operations that were planned counts, not the plan's rate. */
function rateWarnings(
  launched: Launched,
  { assignments, boards, opsPerSecond, throughput, isNeighbour }: PacedGroup,
  result: StageResult,
  half: Halfway | null,
  isExplained: boolean,
): AgentCause[] {
  const { seconds, measuring } = result
  const { lagMs } = measuring
  const { work } = launched.job
  const durationMs = (isWorkload(work) ? work.durationMs : null) ?? Number.POSITIVE_INFINITY
  const planned = plannedFor(launched, { assignments, boards }, result.endedAt)
  const totals = totalsOf(boards)
  // The rate counts a delete of many objects once, and the totals count each object.
  const hasBatches = isWorkload(work) && work.ops.some(({ batch }) => batch !== undefined)
  const ops = hasBatches ? headSum(boards, HEAD.PLANNED) : totals.ops + totals.errors
  if (seconds < JUDGED_SECONDS_MIN || ops === 0) return []

  // A short queue at the end of the stage may be chance.
  const isShort = ops + assignments.length < planned && ops < planned * RATE_SHARE_MIN
  // Empty objects take no time of a rate in bytes, so no backlog may show that they miss it.
  const isEmpty = throughput !== undefined && totals.bytes === 0 && totals.errors === 0
  const reached = isShort || isEmpty ? ops / seconds : half && rateBehind(half, progressIn(boards), planned, durationMs)
  if (reached === null) return []

  const perSecond = (count: number): number => count / Math.min(seconds, durationMs / 1000)
  const ofAll = plannedFor(launched, launched, result.endedAt)
  // By chance, more may be due than the plan's rate. The sentence only has that number if the plan's own was reached.
  const wanted = opsPerSecond !== null && reached < opsPerSecond ? opsPerSecond : perSecond(planned)
  // Results only have the rate of all schedules together before a fault, so they need what all had planned.
  const rates = {
    ...missedOps(reached, wanted),
    // It decides, so it isn't rounded like the values of the sentence.
    plannedOfAll: perSecond(ofAll),
  }
  const lag = isShort && !isEmpty && lagMs >= 1 && !isExplained ? { lagMs: Math.round(lagMs) } : null
  if (throughput === undefined) {
    if (isNeighbour)
      return [causeOf('NEIGHBOUR_BELOW_RATE', { ...rates, moved: rates.reached, wanted: rates.planned, unit: 'ops/s' })]
    return [lag === null ? causeOf('RATE_NOT_REACHED', rates) : causeOf('RATE_LAGGED', { ...rates, ...lag })]
  }

  const values = { ...rates, ...missedThroughput(throughput, (reached * totals.bytes) / ops) }
  if (isNeighbour) return [causeOf('NEIGHBOUR_BELOW_RATE', values)]
  return [lag === null ? causeOf('BYTE_RATE_NOT_REACHED', values) : causeOf('BYTE_RATE_LAGGED', { ...values, ...lag })]
}

/** The share of the stage's time that the lanes spent in operations. */
export function busyShareOf({ durationMs }: ExecuteWork, { seconds, measuring }: StageResult): number {
  // After the duration, lanes only wait for the last operations. If a slow endpoint stretches 1 s to 1.4 s, busy lanes may have 75 %.
  return measuring.busyShare * (durationMs === null ? 1 : Math.max(1, (1000 * seconds) / durationMs))
}

/**
 * Returns the share of their working time that lanes spent in operations, if it is below `shareMin`; null otherwise. `worked`: the mean
 * seconds for which a lane had work.
 *
 * Of 24 puts on 8 lanes, one slow put may keep the stage open alone. The other lanes then work so briefly that their start would look like
 * a slow client. So lanes may always be idle for as long as in the shortest stage that is judged: 0.1 s if `shareMin` is 0.8.
 */
export function lowBusyShare({ seconds, measuring }: StageResult, worked: number, shareMin: number): number | null {
  const share = measuring.busyShare * Math.max(1, seconds / worked)
  const waited = (1 - share) * worked
  return waited > (1 - shareMin) * Math.max(worked, JUDGED_SECONDS_MIN) ? share : null
}

/**
 * Returns warnings if lanes were idle, ended early or starved, so that something other than the storage limited the speed. Empty if the
 * lanes wait on purpose, as at a fixed rate, or if the stage was too short to judge. `worked`: the mean seconds for which a lane had work.
 */
export function engineLimits(work: ExecuteWork, result: StageResult, worked: number): AgentCause[] {
  const { seconds, stats, measuring } = result
  // These lanes wait on purpose.
  if (isPaced(work) || work.pace !== undefined) return []
  // Operations that never ended aren't counted, so their lanes would look idle.
  if (result.diagnostics?.some(({ code }) => code === 'LANES_ABANDONED')) return []
  const { busyShare, lanes, laneOpsMin } = measuring
  const ops = stats.reduce((sum, { count }) => sum + count, 0)
  const errors = stats.reduce((sum, one) => sum + one.errors, 0)
  if (seconds < JUDGED_SECONDS_MIN || ops === 0) return []
  const limits: AgentCause[] = []
  // Only object storage reports first bytes. Its lanes share threads too, but without a ring.
  const isRing = measuring.threads === 'shared' && result.firstByte === undefined
  // The lanes of a deep job are also idle while the file system takes no more requests. Its note on the depth says that.
  if (isRing && measuring.jobs !== undefined && measuring.jobs < lanes) return []
  const hasLaneGroups = work.ops.some(({ laneGroup }) => laneGroup !== undefined)
  // A job or a lane group ends with its own files, which may be fewer, smaller or faster than those of the others.
  const mayBeUneven =
    work.isEpoch === true ? measuring.jobs !== undefined || hasLaneGroups : hasLaneGroups && work.opsMax !== null

  const busyShareMin = isRing ? RING_BUSY_SHARE_MIN : BUSY_SHARE_MIN
  // If the CPU was saturated, it was the limit.
  if (busyShareOf(work, result) < busyShareMin && errors === 0 && cpuLimits(result).length === 0) {
    const low = lowBusyShare(result, worked, busyShareMin)
    const reached = Number((busyShare * lanes).toFixed(1))
    if (low !== null) limits.push(causeOf('LANES_IDLE', { percent: Math.round(low * 100) }))
    else if (!mayBeUneven) limits.push(causeOf('LANES_ENDED_EARLY', { reached, lanes }))
  }

  const mean = ops / lanes
  const sameWork =
    !mayBeUneven &&
    !hasLaneGroups &&
    work.ops.every(({ concurrency, rate }) => concurrency === null && rate === undefined)
  if (sameWork && mean >= LANE_OPS_MIN && laneOpsMin < mean * LANE_SHARE_MIN) {
    limits.push(causeOf('LANES_STARVED', { lanes, fewest: laneOpsMin, mean: Math.round(mean) }))
  }
  return limits
}

/** Returns warnings if the CPUs that the agent may use were saturated, also by other programs, or if its CPU quota was used up. */
export function cpuLimits(result: StageResult): AgentCause[] {
  const { seconds, room, cpu } = result
  if (seconds < JUDGED_SECONDS_MIN) return []
  const [busy, throttled] = [room?.busy ?? cpu.host, room?.throttled ?? null]
  const limits: AgentCause[] = []
  if (busy !== null && busy >= CPU_FULL) {
    limits.push(causeOf(isFromCache(result) ? 'CPU_SATURATED_BY_CACHE' : 'CPU_SATURATED', {}))
  }
  if (throttled !== null && throttled >= THROTTLED_MAX) {
    limits.push(causeOf('CPU_THROTTLED', { percent: Math.round(100 * throttled) }))
  }
  return limits
}

/**
 * Returns the load of a thread in percent if it was saturated: it ran for the share `busy` of the time, and that is at least `full`. Null
 * if it had time to spare, or the stage was too short to judge. The default of `full` suits a thread that keeps several operations in
 * flight.
 */
export function busyPercent({ seconds }: StageResult, busy: number, full = CPU_FULL): { percent: number } | null {
  return seconds < JUDGED_SECONDS_MIN || busy < full ? null : { percent: Math.round(100 * Math.min(1, busy)) }
}

/** `busy`: the share of the time in which it ran or waited for a CPU. `isShared`: it has several lanes. */
export interface BusyThread {
  readonly busy: number
  readonly isShared: boolean
}

/** Returns a warning if one of the threads was so busy that it was the limit, however many CPUs were idle. */
export function threadLimits(threads: readonly BusyThread[], result: StageResult): AgentCause[] {
  const busiest = (shared: boolean): number =>
    threads.reduce((most, { busy, isShared }) => (isShared === shared ? Math.max(most, busy) : most), 0)

  const ofShared = busyPercent(result, busiest(true))
  if (ofShared !== null) return [causeOf('THREAD_BUSY', ofShared)]

  // On saturated CPUs, every thread waits for one.
  const ofOwn = cpuLimits(result).length > 0 ? null : busyPercent(result, busiest(false), OWN_THREAD_FULL)
  return ofOwn === null ? [] : [causeOf('LANE_THREAD_BUSY', ofOwn)]
}

/**
 * Returns the result with `waitedMs` added to its CPU figures (`room`): the longest that an operation at a fixed rate waited for its start.
 * Adds nothing if the result has no `room`, or if `waitedMs` is null, as for a load that had no fixed rate or didn't reach it.
 */
export function withWait(result: StageResult, waitedMs: number | null): StageResult {
  return result.room === undefined || waitedMs === null ? result : { ...result, room: { ...result.room, waitedMs } }
}

/** Returns the longest delay of an operation after its planned start, ms. Null unless all lanes had a fixed rate and reached it. */
export function waitOfLanes({ assignments }: Launched, { diagnostics = [], measuring }: StageResult): number | null {
  const isReached = !diagnostics.some(({ code }) => MISSED_CODES.includes(code))
  return isReached && assignments.every(({ schedule }) => schedule !== undefined) ? measuring.lagMs : null
}

/** Whether the load may use the page cache, and the devices have transferred less than half of the data. */
function isFromCache({ stats, traffic, reach }: StageResult): boolean {
  const isDirect = reach?.reads === 'direct' && stats.some(({ op }) => transferOf(op) === 'get')
  if (traffic === undefined || traffic.devices.length === 0 || isDirect || reach?.hollowFile != null) return false
  const sum = (what: 'read' | 'written'): number => traffic.devices.reduce((total, device) => total + device[what], 0)
  const read = Math.min(traffic.ownRead ?? Number.POSITIVE_INFINITY, sum('read'))
  return read + sum('written') < stats.reduce((total, { bytes }) => total + bytes, 0) / 2
}
