/** Warnings for results that don't show what the plan asked for, or that show the engine instead of the storage. Pure. */

import type { LaneWork } from '../lanes/jobs.ts'
import type { StageResult } from '../shared/types.ts'

/** Without a fixed rate, lanes should spend at least this share of their time in operations. */
const BUSY_SHARE_MIN = 0.8
/** A fixed rate counts as reached from this share of it. */
const RATE_SHARE_MIN = 0.95
/** A lane counts as starved below this share of the average, if there are at least LANE_OPS_MIN operations per lane. */
const LANE_SHARE_MIN = 0.1
const LANE_OPS_MIN = 200
const SECONDS_MIN = 0.5
/** From this share of all cores, the CPU limits the number of operations. */
const CPU_FULL = 0.95

/**
 * Problems that readers of the result must know. `throttled`: attempts repeated because the storage was too busy. `planned`: with a
 * fixed rate, how many operations should have started. `late`: operations that ended long after the stage's time.
 */
export function engineWarnings(
  work: LaneWork,
  result: StageResult,
  throttled: number,
  planned = 0,
  late: string | null = null,
): string[] {
  const { stats, objects, measuring, repeated } = result
  const ops = stats.reduce((sum, { count }) => sum + count, 0)
  const errors = stats.reduce((sum, one) => sum + one.errors, 0)
  const warnings: string[] = []
  if (measuring.stalledMs > 0) {
    const seconds = (measuring.stalledMs / 1000).toFixed(1)
    warnings.push(`This agent was stalled for ${seconds} s (suspended or starved of CPU)`)
  }
  if (repeated > 0) {
    const why = throttled > 0 ? `, ${throttled} of them because the storage was too busy` : ''
    warnings.push(`${repeated} failed attempts were repeated${why}. The latencies include this`)
  }
  if (work.type === 'prepare' && work.skipVerification && !work.forceOverwrite && objects.existed > 0) {
    warnings.push(`${objects.existed} objects were assumed to exist (skip_verification)`)
  }
  if (work.type === 'prepare' || work.type === 'cleanup') return warnings
  if (late !== null) warnings.push(late)
  if (work.rate.opsPerSecond === null) return warnings
  return [...warnings, ...rateWarnings(planned, ops + errors, result, late !== null)]
}

/** What to say if more than `max` (0..1) of all operations failed; null otherwise. */
export function errorShareFault({ stats, failures }: StageResult, max = 1): string | null {
  const errors = stats.reduce((sum, one) => sum + one.errors, 0)
  const share =
    errors /
    Math.max(
      1,
      stats.reduce((sum, { count }) => sum + count, errors),
    )
  if (share <= max) return null
  const percent = (value: number): string => `${Number((100 * value).toFixed(1))} %`
  const why = failures[0]?.reason ?? 'unknown reasons'
  return `${percent(share)} of all operations failed; max_error_share allows ${percent(max)}: ${why}`
}

/** Gaps between operations are random by default, so the number of operations that were planned counts, not the plan's rate. */
function rateWarnings(planned: number, ops: number, result: StageResult, isExplained: boolean): string[] {
  const { seconds, measuring } = result
  const { lagMs, lanes } = measuring
  // The end of the stage may cut off the last operation of each lane.
  if (seconds < SECONDS_MIN || ops === 0 || ops + lanes >= planned || ops >= planned * RATE_SHARE_MIN) return []
  const perSecond = (count: number): number => Math.round(count / seconds)
  const lag = lagMs >= 1 && !isExplained ? `. Operations started up to ${Math.round(lagMs)} ms late` : ''
  return [`Only ${perSecond(ops)} of ${perSecond(planned)} ops/s were reached${lag}`]
}

/** Reasons other than the storage that limited the speed. */
export function engineLimits(work: LaneWork, result: StageResult): string[] {
  const { seconds, stats, measuring } = result
  if (work.type === 'prepare' || work.type === 'cleanup' || work.rate.opsPerSecond !== null) return []
  // These lanes wait on purpose.
  if (work.pace !== undefined || work.checkpoint !== undefined) return []
  const { busyShare, lanes, laneOpsMin } = measuring
  const ops = stats.reduce((sum, { count }) => sum + count, 0)
  const errors = stats.reduce((sum, one) => sum + one.errors, 0)
  if (seconds < SECONDS_MIN || ops === 0) return []
  const limits: string[] = []
  // If the CPU was saturated, it was the limit.
  if (busyShare < BUSY_SHARE_MIN && errors === 0 && cpuLimits(result).length === 0) {
    const percent = Math.round(busyShare * 100)
    limits.push(`Paceline was the limit, not the storage: lanes spent only ${percent} % of their time in operations`)
  }
  const mean = ops / lanes
  const sameWork = work.ops.every(({ concurrency }) => concurrency === null)
  if (sameWork && mean >= LANE_OPS_MIN && laneOpsMin < mean * LANE_SHARE_MIN) {
    limits.push(
      `Some lanes were starved: one of ${lanes} did ${laneOpsMin} operations, the average is ${Math.round(mean)}`,
    )
  }
  return limits
}

/** `cpu.host` includes other programs. */
export function cpuLimits(result: StageResult): string[] {
  const { seconds, cpu } = result
  if (seconds < SECONDS_MIN || cpu.host === null || cpu.host < CPU_FULL) return []
  return [
    isFromMemory(result)
      ? 'Client CPU was saturated: mostly the page cache was measured, not the storage'
      : 'Client CPU was saturated; the storage may be faster than these results',
  ]
}

/** Whether the devices have transferred less than half of the data. */
function isFromMemory({ stats, traffic }: StageResult): boolean {
  if (traffic === undefined) return false
  const sum = (what: 'read' | 'written'): number => traffic.devices.reduce((total, device) => total + device[what], 0)
  const read = Math.min(traffic.ownRead ?? Number.POSITIVE_INFINITY, sum('read'))
  return read + sum('written') < stats.reduce((total, { bytes }) => total + bytes, 0) / 2
}
