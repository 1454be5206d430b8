/** Says if a load with a fixed amount of work wasn't as long, as complete or as deep as its plan suggests. Pure. */

import { causeOf, withCauses } from '../../../work/results/causes.ts'
import type { ExecuteWork, StageResult } from '../../../work/types.ts'
import type { LaunchedJob } from '../../lanes/launched.ts'

/** A load that lasts for this share of its duration needs no note. */
const WHOLE_SHARE = 0.95

/**
 * Adds warnings to the result of a load with a fixed amount of work: if it has fewer operations than lanes, if its time limit left work
 * undone, or if its work ran out well before its duration.
 */
export function withEndWarnings(
  result: StageResult,
  work: ExecuteWork,
  { epochLength, lanes }: Pick<LaunchedJob, 'epochLength' | 'lanes'>,
): StageResult {
  const planned = epochLength ?? work.opsMax
  if (planned === null || result.status !== 'ok') return result

  const { durationMs, hasTimeLimit, versionedOpsMax, ops } = work
  // Results and epochs count each object of a batch, and `opsMax` counts the batch once.
  const batch = Math.max(...ops.map((op) => op.batch ?? 1))
  const requests = epochLength === undefined ? planned : Math.ceil(planned / batch)
  const done = result.stats.reduce((sum, { count, errors }) => sum + count + errors, 0)

  const ended =
    requests < lanes ? withCauses(result, [causeOf('TOO_FEW_FOR_DEPTH', { count: requests, lanes })]) : result
  if (durationMs === null || work.opsMax === versionedOpsMax) return ended

  const duration = durationMs / 1000
  const isEarly = result.seconds < WHOLE_SHARE * duration
  if (hasTimeLimit && !isEarly && done < planned) {
    return withCauses(ended, [causeOf('TIME_ENDS_LOAD', { duration, left: planned - done })])
  }
  if (isEarly && done >= planned) {
    const seconds = Number(result.seconds.toPrecision(2))
    return withCauses(ended, [causeOf('WORK_ENDS_LOAD', { seconds, duration, count: done })])
  }
  return ended
}
