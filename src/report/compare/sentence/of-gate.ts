/** The first sentence of a comparison that `--fail-above` doesn't let pass. Pure. */

import { formatPercent, formatShare, plural } from '../../../shared/format.ts'
import type { Alarm } from '../gate.ts'
import type { Judgement } from '../types.ts'
import type { Sentence } from './clauses.ts'
import { figureText } from './words.ts'

/**
 * Returns the sentence about the gravest of `alarms`. Null unless they have failed the comparison. `sides`: which groups were compared; may
 * be empty.
 */
export function gateSentence(alarms: readonly Alarm[], judgement: Judgement, sides: string): Sentence | null {
  const [first] = alarms
  if (first === undefined || (judgement.verdict !== 'not_met' && judgement.verdict !== 'unmeasured')) return null

  const { row, change, verdict, interference } = first
  const unmeasured = (...reason: string[]): Sentence => ({
    clauses: [["Couldn't measure the storage: "], reason],
    tone: 'warning',
  })
  if (verdict === 'disturbed')
    return unmeasured('the client was disturbed', `the client was disturbed (${interference?.at(-1)})`)
  if (verdict === 'unsteady') return unmeasured('a rate varies too much', `${figureText(row)} varies too much`)
  if (verdict === 'few_operations')
    return unmeasured('there are too few operations', `there are too few operations for ${figureText(row)}`)

  const amount =
    change === null ? 'rose from 0' : `${change > 0 ? 'rose' : 'fell'} by ${formatPercent(Math.abs(change))}`
  const more = alarms.filter((one) => one !== first && one.verdict === 'worse' && one.row.role !== 'twin').length
  return {
    clauses: [
      [`Worse by more than the limit of ${formatShare(judgement.limit)}`],
      ['', '', sides === '' ? '' : `, ${sides}`],
      ['', `: ${figureText(row)} ${amount}`],
      more === 0 ? [] : ['', '', `; ${plural(more, 'other figure')} also failed`],
    ],
    tone: 'bad',
    row,
  }
}
