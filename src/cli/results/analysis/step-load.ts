/** What a step of a load curve reached, and whether the curve should go on. Pure. */

import { z } from 'zod'
import { countsInTotals, decodeHistogram, type StageResult, valueAtPercentile } from '../../../io/mod.ts'
import { FINDINGS } from '../../model/mod.ts'
import type { StopRule } from '../../plan/mod.ts'
import { formatNanoseconds, formatShare } from '../../shared/format.ts'
import { meanOfAll, sumOfCounts } from '../../shared/numbers.ts'
import { mergeIgnoringBucket } from './by-op.ts'
import { steadinessOf } from './steady.ts'

/** One agent's part. It is in its report beside the whole result, which takes longer to read. */
export const stepLoadSchema = z.object({
  ops: z.number(),
  seconds: z.number(),
  /** Of all operations, see OpStats. */
  histogram: z.string(),
  /** Share of the time in which the consumers of its reads were busy, 0..1. */
  busy: z.number().optional(),
})
export type StepLoad = z.infer<typeof stepLoadSchema>

/** Undefined if nothing was measured. */
export function stepLoadOf(result: StageResult): StepLoad | undefined {
  const { stats, seconds } = result
  const all = mergeIgnoringBucket(stats.filter(({ op }) => countsInTotals(op)))
  if (all === undefined || all.count === 0) return undefined
  const [busy] = FINDINGS.flatMap((kind) => kind.consumers?.busyIn(result) ?? [])
  return { ops: all.count, seconds, histogram: all.histogram, ...(busy === undefined ? {} : { busy }) }
}

export interface StepRate {
  /** Of one agent, on average: the steps may have different numbers of them. */
  readonly opsPerSecond: number
  readonly p99Ns: number
  readonly busy?: number
}

/** All agents together; null without any. */
export function stepRateOf(loads: readonly StepLoad[]): StepRate | null {
  if (loads.length === 0) return null
  const ops = loads.reduce((sum, load) => sum + load.ops, 0)
  const seconds = loads.reduce((longest, load) => Math.max(longest, load.seconds), 0)
  const counts = sumOfCounts(loads.map(({ histogram }) => decodeHistogram(histogram)))
  const busy = meanOfAll(loads.map((load) => load.busy))
  return {
    opsPerSecond: ops / seconds / loads.length,
    p99Ns: valueAtPercentile(counts, 99, ops),
    ...(busy === null ? {} : { busy }),
  }
}

/** Why no further step is needed after the last of `steps`; null if one is. */
export function reasonToStop(
  { p99AboveMs, gainBelow, gainSteps, steady, busyBelow }: StopRule,
  steps: readonly StepRate[],
): string | null {
  const last = steps.at(-1)
  if (last === undefined) return null
  const rates = steps.map(({ opsPerSecond }) => opsPerSecond)
  if (steady !== undefined && steadinessOf(rates, steady).isSteady) return 'steady'
  const [idle] = FINDINGS.flatMap((kind) =>
    busyBelow === undefined ? [] : (kind.consumers?.tooIdle(last.busy, busyBelow) ?? []),
  )
  if (idle !== undefined) return idle
  if (p99AboveMs !== null && last.p99Ns > p99AboveMs * 1e6) {
    return `p99 was ${formatNanoseconds(last.p99Ns)}, above ${formatNanoseconds(p99AboveMs * 1e6)}`
  }
  const gains = rates.slice(1).map((rate, before) => rate / Math.max(...rates.slice(0, before + 1)) - 1)
  const latest = gains.slice(-gainSteps)
  if (gainBelow === null || latest.length < gainSteps || latest.some((gain) => gain >= gainBelow)) return null
  const gain = latest.at(-1) ?? 0
  if (gainSteps > 1) return `operations per second grew by less than ${formatShare(gainBelow)} in ${gainSteps} steps`
  if (gain < 0) return `operations per second fell by ${formatShare(-gain)}`
  return `operations per second grew by ${formatShare(gain)}, less than ${formatShare(gainBelow)}`
}
