/** Warnings for results that don't show what the plan asked for, or that show the engine instead of the storage. Pure. */

import type { LaneWork } from '../lanes/jobs.ts'
import { isPaced } from '../lanes/lane-plan.ts'
import { type Diagnostic, diagnostic } from '../shared/diagnostics.ts'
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
 * `paced`: operations of the lanes that have a fixed rate.
 */
export function engineWarnings(
  work: LaneWork,
  result: StageResult,
  throttled: number,
  planned = 0,
  late: string | null = null,
  paced = result.stats.reduce((sum, { count, errors }) => sum + count + errors, 0),
): Diagnostic[] {
  const { objects, measuring, repeated } = result
  const found: Diagnostic[] = []
  if (measuring.stalledMs > 0)
    found.push(diagnostic('STALLED', { seconds: Math.round(measuring.stalledMs / 100) / 10 }))
  if (repeated > 0 && throttled > 0) found.push(diagnostic('RETRIED_WHEN_BUSY', { count: repeated, busy: throttled }))
  else if (repeated > 0) found.push(diagnostic('RETRIED', { count: repeated }))
  if (work.type === 'prepare' && work.skipVerification && !work.forceOverwrite && objects.existed > 0) {
    found.push(diagnostic('OBJECTS_ASSUMED', { count: objects.existed }))
  }
  if (work.type === 'prepare' || work.type === 'cleanup') return found
  if (late !== null) found.push(diagnostic('SLOW_OPERATIONS', { operations: late }))
  if (!isPaced(work)) return found
  return [...found, ...rateWarnings(planned, paced, result, late !== null)]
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
function rateWarnings(planned: number, ops: number, result: StageResult, isExplained: boolean): Diagnostic[] {
  const { seconds, measuring } = result
  const { lagMs, lanes } = measuring
  // The end of the stage may cut off the last operation of each lane.
  if (seconds < SECONDS_MIN || ops === 0 || ops + lanes >= planned || ops >= planned * RATE_SHARE_MIN) return []
  const rates = { reached: Math.round(ops / seconds), planned: Math.round(planned / seconds) }
  if (lagMs < 1 || isExplained) return [diagnostic('RATE_NOT_REACHED', rates)]
  return [diagnostic('RATE_LAGGED', { ...rates, lagMs: Math.round(lagMs) })]
}

/** Reasons other than the storage that limited the speed. */
export function engineLimits(work: LaneWork, result: StageResult): Diagnostic[] {
  const { seconds, stats, measuring } = result
  if (work.type === 'prepare' || work.type === 'cleanup' || isPaced(work)) return []
  // These lanes wait on purpose.
  if (work.pace !== undefined || work.checkpoint !== undefined) return []
  const { busyShare, lanes, laneOpsMin } = measuring
  const ops = stats.reduce((sum, { count }) => sum + count, 0)
  const errors = stats.reduce((sum, one) => sum + one.errors, 0)
  if (seconds < SECONDS_MIN || ops === 0) return []
  const limits: Diagnostic[] = []
  // If the CPU was saturated, it was the limit.
  if (busyShare < BUSY_SHARE_MIN && errors === 0 && cpuLimits(result).length === 0) {
    limits.push(diagnostic('LANES_IDLE', { percent: Math.round(busyShare * 100) }))
  }
  const mean = ops / lanes
  const sameWork = work.ops.every(({ concurrency }) => concurrency === null)
  if (sameWork && mean >= LANE_OPS_MIN && laneOpsMin < mean * LANE_SHARE_MIN) {
    limits.push(diagnostic('LANES_STARVED', { lanes, fewest: laneOpsMin, mean: Math.round(mean) }))
  }
  return limits
}

/** `cpu.host` includes other programs. */
export function cpuLimits(result: StageResult): Diagnostic[] {
  const { seconds, cpu } = result
  if (seconds < SECONDS_MIN || cpu.host === null || cpu.host < CPU_FULL) return []
  return [diagnostic(isFromMemory(result) ? 'CPU_SATURATED_BY_CACHE' : 'CPU_SATURATED', {})]
}

/** Whether the devices have transferred less than half of the data. */
function isFromMemory({ stats, traffic }: StageResult): boolean {
  if (traffic === undefined) return false
  const sum = (what: 'read' | 'written'): number => traffic.devices.reduce((total, device) => total + device[what], 0)
  const read = Math.min(traffic.ownRead ?? Number.POSITIVE_INFINITY, sum('read'))
  return read + sum('written') < stats.reduce((total, { bytes }) => total + bytes, 0) / 2
}
