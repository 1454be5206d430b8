/** The fixed rates and counts of a workload. Pure. */

import { type LaneGroup, laneGroups } from '../../../work/lanes/lane-plan.ts'
import { bytesOfMix, bytesOfOp } from '../../../work/objects/amounts.ts'
import { movesData } from '../../../work/operations.ts'
import { bytesPerSecondOf } from '../../../work/rates.ts'
import type { Quota } from '../../../work/results/so-far.ts'
import type { ExecuteWork, StageResult, WorkloadOp } from '../../../work/types.ts'
import type { LaunchedJob } from '../../lanes/launched.ts'

/**
 * Returns the result's `quota`: the fixed rates and counts that bound this agent's operations, and so the work that may go unreported if it
 * is lost. Empty if the stage can't go on without a lost agent, or if nothing bounds the operations.
 */
export function quotaOf(
  work: ExecuteWork,
  { context, logPart, epochLength }: Pick<LaunchedJob, 'context' | 'logPart' | 'epochLength'>,
): Pick<StageResult, 'quota'> {
  if (context.mayFallBehind !== true) return {}
  if (logPart !== null) return { quota: { share: logPart.count } }

  const groups = laneGroups(work, context).map((group) => quotaOfGroup(group, work))
  const quota: Quota = {
    ...(groups.some(({ perSecond }) => perSecond !== undefined) && { groups }),
    ...(work.opsMax !== null && { tasks: work.opsMax }),
    ...(epochLength !== undefined && { share: epochLength }),
  }
  return Object.keys(quota).length === 0 ? {} : { quota }
}

function quotaOfGroup(group: LaneGroup, work: ExecuteWork): NonNullable<Quota['groups']>[number] {
  const mix = group.ops.flatMap((position) => work.ops[position] ?? [])
  const entries = mix.flatMap(({ name }) => name ?? [])
  const perSecond = highestRate(group, mix, work)

  return {
    ops: [...new Set(mix.map(({ op }) => op))],
    ...(entries.length > 0 && { entries }),
    ...(Number.isFinite(perSecond) && { perSecond, ...(group.rate.arrivals !== 'fixed' && { isRandom: true }) }),
  }
}

/** Operations per second. With a rate in bytes, even the smallest operations get half of the mean gap (io/system/schedule.ts). */
function highestRate({ rate }: LaneGroup, mix: readonly WorkloadOp[], work: ExecuteWork): number {
  if (rate.throughput === undefined) return rate.opsPerSecond ?? Number.POSITIVE_INFINITY

  const areSizesKnown = mix.every((entry) => !movesData(entry.op) || bytesOfOp(entry, work) !== null)
  if (!areSizesKnown) return Number.POSITIVE_INFINITY
  return (2 * bytesPerSecondOf(rate.throughput)) / bytesOfMix(mix, work, 'least')
}
