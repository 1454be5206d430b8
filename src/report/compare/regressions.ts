/** Whether a comparison found a change for the worse. Pure. */

import type { Verdict } from '../../criteria/mod.ts'
import { formatChange, formatShare, listed } from '../../shared/format.ts'
import { alarmOf } from './difference.ts'
import { abridged, fitClauses } from './sentence/clauses.ts'
import type { ComparedMeasure, Comparison } from './types.ts'

export interface Judgement {
  /** Changes up to this share are accepted: 0.1 for 10 %. */
  readonly limit: number
  /** Metrics of measured stages that are worse by more than that, or that the runs counted in different ways. */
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

/**
 * Applies `--fail-above` to a comparison: returns the figures that are worse by more than `limit` (0.1 for 10 %), and what couldn't be
 * judged.
 */
export function judge({ stages, totals = [], unjudged }: Comparison, limit: number): Judgement {
  const changes = [...stages, ...totals].flatMap(({ stage, op, measures }) =>
    measures.flatMap((measure) =>
      measure.isJudged ? changeOf(measure, limit).map((one) => ({ stage, op, ...one })) : [],
    ),
  )
  return { limit, changes, ...(unjudged.length === 0 ? {} : { unjudged }) }
}

/** That of the newest level or of the newest run, whichever fails. None if both are within the limit. */
function changeOf(measure: ComparedMeasure, limit: number): Omit<JudgedChange, 'stage' | 'op'>[] {
  const { name, metric, level } = measure
  const isOver = level?.hasRecovered && alarmOf(metric, measure, limit) === null
  const compared = level === undefined || isOver ? [measure] : [level, measure]

  const changes = compared.flatMap((one) => {
    const { change, noise, mayBeOfFormat } = one
    const verdict = alarmOf(metric, one, limit)
    if (verdict === null) return []
    return { name, change, ...(noise !== undefined && { noise }), ...(mayBeOfFormat && { mayBeOfFormat }), verdict }
  })
  return changes.sort((a, b) => Number(b.verdict === 'worse') - Number(a.verdict === 'worse')).slice(0, 1)
}

/**
 * Returns the verdict of `--fail-above`, which gives the exit code: `not_met` for a regression, `doubtful` if the losses may be chance. A
 * comparison that couldn't be made never passes, but is `failed`.
 */
export function verdictOfJudgement({
  changes,
  unjudged,
}: Judgement): Extract<Verdict, 'passed' | 'doubtful' | 'not_met' | 'failed'> {
  if (changes.some(({ verdict }) => verdict === 'worse')) return 'not_met'
  if (unjudged !== undefined) return 'failed'
  return changes.length === 0 ? 'passed' : 'doubtful'
}

/**
 * Returns the comparison with a new first sentence that begins with the figures that failed `--fail-above`. It is unchanged if none failed,
 * or if its sentence already reports a regression.
 * The sentence may miss such a figure: the limit may be below the 5 % that the table calls the same, it alone judges metrics that aren't
 * logged, and another group may be the best.
 */
export function withJudgement(comparison: Comparison, judgement: Judgement | null): Comparison {
  const { trend, table } = comparison
  const worse = judgement?.changes.filter(({ verdict }) => verdict === 'worse') ?? []
  if (judgement === null || worse.length === 0 || trend === undefined || trend.tone === 'bad') return comparison

  const figures = worse.map(({ stage, op, name, change }) => {
    const isOfMix = op !== 'all' && comparison.totals?.some((total) => total.stage === stage)
    return `${isOfMix ? `${op} ` : ''}${name} of ${abridged(stage)} ${change === null ? 'rose from 0' : formatChange(change)}`
  })

  // Without a tone, the former sentence says that nothing has changed.
  const caveat = trend.caveat === undefined ? '' : `; ${trend.caveat}`
  const text = fitClauses([
    [`Worse by more than the limit of ${formatShare(judgement.limit)}`],
    ['', '', table?.of === 'groups' ? `, ${table.judged}` : ''],
    ['', `: ${figures[0]}`, `: ${listed(figures, 3)}`],
    [caveat, caveat, caveat, trend.tone === undefined ? caveat : `. ${trend.text.slice(0, -1)}`],
  ])
  return { ...comparison, trend: { ...trend, text: `${text}.`, tone: 'bad' } }
}
