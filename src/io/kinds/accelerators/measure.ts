/** Turns the steps that the lanes have noted into the result of a workload with a pace. */

import { isUnderWay } from '../../../work/results/editions.ts'
import type { ExecuteWork, StageResult } from '../../../work/types.ts'
import type { LaunchedJob } from '../../lanes/launched.ts'
import { now, sleep } from '../../system/clock.ts'
import { Accelerators } from './pace.ts'

/**
 * Returns the result with how busy the simulated accelerators were. If the workload has no duration and has ended, the result's end moves
 * to when they have computed their last step. The result of a failed stage, or of a workload without `pace`, stays as it is.
 */
export function withAccelerators(result: StageResult, work: ExecuteWork, job: LaunchedJob): StageResult {
  if (job.accelerators === null || work.pace === undefined || result.status === 'failed') return result
  const [startAt = 0] = new Float64Array(job.clock)
  // It finishes a copy, because the lanes may still be at work.
  const { busy, endedAt } = new Accelerators(job.accelerators.slice(0), work.pace, work).finish(
    result.endedAt - startAt,
  )
  const accelerators = { count: work.pace.accelerators, busy, needed: work.pace.needed }
  if (work.durationMs !== null || isUnderWay(result)) return { ...result, accelerators }
  return { ...result, accelerators, endedAt: startAt + endedAt, seconds: endedAt / 1000 }
}

/**
 * Waits until the simulated accelerators have computed their last step, which is the result's `endedAt`. Returns early at the signal, and
 * at once for a result without accelerators.
 */
export async function untilComputed({ accelerators, endedAt }: StageResult, signal: AbortSignal): Promise<void> {
  if (accelerators !== undefined && endedAt > now()) await sleep(endedAt - now(), signal).catch(() => {})
}
