/** Turns the steps that the lanes have noted into the result of a workload with a pace. */

import type { LaunchedJob } from '../../engine/arming/launched.ts'
import type { ExecuteWork, StageResult } from '../../shared/types.ts'
import { now, sleep } from '../../system/clock.ts'
import { Accelerators } from './pace.ts'

/** Adds how busy the accelerators were. An epoch ends when they have computed their last step. */
export async function withAccelerators(
  result: StageResult,
  work: ExecuteWork,
  job: LaunchedJob,
  signal: AbortSignal,
): Promise<StageResult> {
  if (job.accelerators === null || work.pace === undefined || result.status === 'failed') return result
  const [startAt = 0] = new Float64Array(job.clock)
  const { busy, endedAt } = new Accelerators(job.accelerators, work.pace, work).finish(result.endedAt - startAt)
  const accelerators = { count: work.pace.accelerators, busy, needed: work.pace.needed }
  if (work.durationMs !== null) return { ...result, accelerators }
  await sleep(startAt + endedAt - now(), signal).catch(() => {})
  return { ...result, accelerators, endedAt: startAt + endedAt, seconds: endedAt / 1000 }
}
