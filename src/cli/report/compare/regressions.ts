/** Whether a comparison found a change for the worse. Pure. */

import { metricOf, type Verdict } from '../../model/mod.ts'
import { formatChange, formatShare, listed } from '../../shared/format.ts'
import { isHalvedRate } from './difference.ts'
import { LOGGED } from './table/slices.ts'
import type { ComparedMeasure, Comparison } from './types.ts'

export interface Judgement {
  /** Changes up to this share are accepted: 0.1 for 10 %. */
  readonly limit: number
  /** Metrics of measured stages that are worse by more than that. */
  readonly changes: readonly JudgedChange[]
  /** Sentences: what couldn't be judged. Missing if everything was. */
  readonly unjudged?: readonly string[]
}

export interface JudgedChange extends Pick<ComparedMeasure, 'name' | 'change' | 'noise' | 'mayBeOfFormat'> {
  readonly stage: string
  readonly op: string
  /** `noise`: equal runs vary as much. `unknown`: the runs are too short to tell, or their formats count differently. */
  readonly verdict: 'worse' | 'noise' | 'unknown'
}

export function judge({ stages, totals = [], unjudged }: Comparison, limit: number): Judgement {
  const changes = [...stages, ...totals].flatMap(({ stage, op, measures }) =>
    measures.flatMap((measure): JudgedChange[] => {
      const { name, metric, isJudged, change, noise, ownChange = change } = measure
      const sign = metricOf(metric)?.better === 'lower' ? 1 : -1
      const isWorse = ownChange === null ? measure.verdict === 'worse' : sign * ownChange > limit
      if (!isJudged || !isWorse) return []
      return [
        {
          stage,
          op,
          name,
          change,
          ...(noise === undefined ? {} : { noise }),
          ...(measure.mayBeOfFormat && { mayBeOfFormat: true }),
          verdict: verdictOf({ ...measure, change: ownChange }),
        },
      ]
    }),
  )
  return { limit, changes, ...(unjudged.length === 0 ? {} : { unjudged }) }
}

function verdictOf({ metric, change, noise, mayBeOfFormat }: ComparedMeasure): JudgedChange['verdict'] {
  if (mayBeOfFormat) return 'unknown'
  if (change === null || isHalvedRate(metric, 1 + change)) return 'worse'
  if (noise !== undefined) return Math.abs(change) > noise ? 'worse' : 'noise'
  // A longer stage gives no estimate for metrics that aren't logged, so the limit alone decides.
  return LOGGED[metric] === undefined ? 'worse' : 'unknown'
}

/** A comparison that couldn't be made never passes. The exit code is that of the verdict. */
export function verdictOfJudgement({
  changes,
  unjudged,
}: Judgement): Extract<Verdict, 'passed' | 'doubtful' | 'not_met' | 'failed'> {
  if (changes.some(({ verdict }) => verdict === 'worse')) return 'not_met'
  if (unjudged !== undefined) return 'failed'
  return changes.length === 0 ? 'passed' : 'doubtful'
}

/**
 * A limit can fail a change that the table calls the same, or can't tell: it may be below 5 %, and it alone judges metrics that
 * aren't logged. Another group may also be the best. The first sentence then begins with what has failed.
 */
export function withJudgement(comparison: Comparison, judgement: Judgement | null): Comparison {
  const { trend, table } = comparison
  const worse = judgement?.changes.filter(({ verdict }) => verdict === 'worse') ?? []
  if (judgement === null || worse.length === 0 || trend === undefined || trend.tone === 'bad') return comparison

  const figures = worse.map(
    ({ stage, name, change }) => `${name} of ${stage} ${change === null ? 'rose from 0' : formatChange(change)}`,
  )
  const whose = table === undefined ? '' : `, ${table.judged}`
  const failed = `Worse by more than the limit of ${formatShare(judgement.limit)}${whose}: ${listed(figures)}.`

  // Without a tone, the sentence says that nothing has changed.
  const text = trend.tone === undefined ? failed : `${failed} ${trend.text}`
  return { ...comparison, trend: { ...trend, text, tone: 'bad' } }
}
