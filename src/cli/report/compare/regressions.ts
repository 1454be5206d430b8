/** Whether a comparison found a change for the worse. Pure. */

import { metricOf, type Verdict } from '../../model/mod.ts'
import type { ComparedMeasure, Comparison } from './compare.ts'
import { LOGGED } from './noise.ts'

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

export function judge({ stages, unjudged }: Comparison, limit: number): Judgement {
  const changes = stages.flatMap(({ stage, op, measures }) =>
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

/** Even runs that are too short for an estimate don't lose this share of their rate by chance. */
const CERTAIN_LOSS = 0.5

function verdictOf({ metric, change, noise, mayBeOfFormat }: ComparedMeasure): JudgedChange['verdict'] {
  if (mayBeOfFormat) return 'unknown'
  if (change === null) return 'worse'
  if (noise !== undefined) return Math.abs(change) > noise ? 'worse' : 'noise'
  // A longer stage gives no estimate for metrics that aren't logged, so the limit alone decides.
  return LOGGED[metric] === undefined || change <= -CERTAIN_LOSS ? 'worse' : 'unknown'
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
