/** Warnings for results that show the limits of the agent instead of the storage, and the check of `max_error_share`. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { isPaced } from '../../../work/lanes/lane-plan.ts'
import { transferOf } from '../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { CPU_FULL, JUDGED_SECONDS_MIN, THROTTLED_MAX } from '../../../work/results/evidence.ts'
import type { ExecuteWork, StageResult } from '../../../work/types.ts'

/** Without a fixed rate, lanes should spend at least this share of their time in operations. */
const BUSY_SHARE_MIN = 0.8
/**
 * The same for lanes that share a thread through io_uring (a ring). That thread collects in batches and submits one by one, so its lanes
 * wait for up to half of the time in which it works. Below 0.6, the thread was occupied for more than 80 % of the time.
 */
const RING_BUSY_SHARE_MIN = 0.6
/** A thread with one lane is the limit from this share of its time: the lane then waits for the storage in only a fifth of it. */
const OWN_THREAD_FULL = 0.8
/** A lane counts as starved below this share of the average, if there are at least LANE_OPS_MIN operations per lane. */
const LANE_SHARE_MIN = 0.1
const LANE_OPS_MIN = 200

/** Warns that the agent stalled, or that operations were retried. `throttled`: the retries that a busy storage has caused. */
export function engineWarnings({ measuring, repeated }: StageResult, throttled: number): AgentCause[] {
  const found: AgentCause[] = []
  if (measuring.stalledMs > 0) found.push(causeOf('STALLED', { seconds: Math.round(measuring.stalledMs / 100) / 10 }))
  if (repeated > 0 && throttled > 0) found.push(causeOf('RETRIED_WHEN_BUSY', { count: repeated, busy: throttled }))
  else if (repeated > 0) found.push(causeOf('RETRIED', { count: repeated }))
  return found
}

/** Says why a stage fails if more than `max` (0..1) of its operations failed, or returns null. `allowsThrottling`: ignore throttling. */
export function errorShareFault({ stats, failures }: StageResult, max = 1, allowsThrottling = false): string | null {
  const total = (all: readonly { readonly count: number }[]): number => sum(all, ({ count }) => count)
  const errors = sum(stats, (one) => one.errors)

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

/** The share of the stage's time that the lanes spent in operations. */
export function busyShareOf({ durationMs }: ExecuteWork, { seconds, measuring }: StageResult): number {
  // After the duration, lanes only wait for the last operations. If a slow endpoint stretches 1 s to 1.4 s, busy lanes may have 75 %.
  return measuring.busyShare * (durationMs === null ? 1 : Math.max(1, (1000 * seconds) / durationMs))
}

/**
 * Returns the share of their working time that lanes spent in operations, if it is below `shareMin`; null otherwise. `workedSeconds`: the mean
 * seconds for which a lane had work.
 *
 * Of 24 puts on 8 lanes, one slow put may keep the stage open alone. The other lanes then work so briefly that their start would look like
 * a slow client. So lanes may always be idle for as long as in the shortest stage that is judged: 0.1 s if `shareMin` is 0.8.
 */
export function lowBusyShare(
  { seconds, measuring }: StageResult,
  workedSeconds: number,
  shareMin: number,
): number | null {
  const share = measuring.busyShare * Math.max(1, seconds / workedSeconds)
  const waited = (1 - share) * workedSeconds
  return waited > (1 - shareMin) * Math.max(workedSeconds, JUDGED_SECONDS_MIN) ? share : null
}

/**
 * Returns warnings if lanes were idle, ended early or starved, so that something other than the storage limited the speed. Empty if the
 * lanes wait on purpose, as at a fixed rate, or if the stage was too short to judge.
 */
export function engineLimits(work: ExecuteWork, result: StageResult, workedSeconds: number): AgentCause[] {
  const { seconds, stats, measuring } = result
  if (isPaced(work) || work.pace !== undefined) return []
  // Operations that never ended aren't counted, so their lanes would look idle.
  if (result.diagnostics?.some(({ code }) => code === 'LANES_ABANDONED')) return []
  const { busyShare, lanes, laneOpsMin } = measuring
  const ops = sum(stats, ({ count }) => count)
  const errors = sum(stats, (one) => one.errors)
  if (seconds < JUDGED_SECONDS_MIN || ops === 0) return []

  // Only object storage reports first bytes. Its lanes share threads too, but without a ring.
  const isRing = measuring.threads === 'shared' && result.firstByte === undefined
  // A job with several lanes also leaves them idle while the file system takes no more requests. job-depth.ts reports that.
  if (isRing && measuring.jobs !== undefined && measuring.jobs < lanes) return []

  const hasLaneGroups = work.ops.some(({ laneGroup }) => laneGroup !== undefined)
  // A job or a lane group ends with its own files, which may be fewer, smaller or faster than those of the others.
  const mayBeUneven =
    work.isEpoch === true ? measuring.jobs !== undefined || hasLaneGroups : hasLaneGroups && work.opsMax !== null

  const limits: AgentCause[] = []
  const busyShareMin = isRing ? RING_BUSY_SHARE_MIN : BUSY_SHARE_MIN
  // If the CPU was saturated, it was the limit.
  if (busyShareOf(work, result) < busyShareMin && errors === 0 && cpuLimits(result).length === 0) {
    const low = lowBusyShare(result, workedSeconds, busyShareMin)
    const reached = Number((busyShare * lanes).toFixed(1))
    if (low !== null) limits.push(causeOf('LANES_IDLE', { percent: Math.round(low * 100) }))
    else if (!mayBeUneven) limits.push(causeOf('LANES_ENDED_EARLY', { reached, lanes }))
  }

  const mean = ops / lanes
  const haveSameWork =
    !mayBeUneven &&
    !hasLaneGroups &&
    work.ops.every(({ concurrency, rate }) => concurrency === null && rate === undefined)
  if (haveSameWork && mean >= LANE_OPS_MIN && laneOpsMin < mean * LANE_SHARE_MIN) {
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

/** Whether the load may use the page cache, and the devices have transferred less than half of the data. */
function isFromCache({ stats, traffic, reach }: StageResult): boolean {
  const isDirect = reach?.reads === 'direct' && stats.some(({ op }) => transferOf(op) === 'get')
  if (traffic === undefined || traffic.devices.length === 0 || isDirect || reach?.hollowFile != null) return false
  const readByDevices = sum(traffic.devices, ({ read }) => read)
  const read = Math.min(traffic.ownRead ?? Number.POSITIVE_INFINITY, readByDevices)
  return read + sum(traffic.devices, ({ written }) => written) < sum(stats, ({ bytes }) => bytes) / 2
}
