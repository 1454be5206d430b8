/** The phrases that the first sentences share. Pure. */

import { metricOf, type Unit } from '../../../model/mod.ts'
import { formatChange, formatValue, listed } from '../../../shared/format.ts'
import type { Line } from '../../shown.ts'
import { type GridRow, isTelling } from '../rows.ts'
import type { Interval } from '../statistics.ts'
import type { Figure } from '../table/matching.ts'

/** Without its full stop. */
export interface Sentence extends Line {
  /** The row that it begins with. */
  readonly row?: GridRow | undefined
  /** The column that it calls the best. */
  readonly best?: number | undefined
}

export function titleOf({ metric }: Pick<Figure, 'metric'>): string {
  return { ops: 'rate', mean: 'mean latency', errors: 'share of errors' }[metric] ?? metricOf(metric)?.title ?? metric
}

export function unitOf({ metric }: Pick<Figure, 'metric'>): Unit {
  return metricOf(metric)?.unit ?? 'count'
}

export function withUnit(value: number, unit: Unit): string {
  return `${formatValue(value, unit)}${unit === 'ops/s' ? ' ops/s' : ''}`
}

/** "the rate of read-8", or in a mix "the put p99 of mixed". */
export function figureText(figure: Figure): string {
  const { step, op } = figure
  return `the ${op !== null && step.ops.length > 1 ? `${op} ` : ''}${titleOf(figure)} of ${step.name}`
}

/** Names each step once, by its first figure. */
export function figuresText(figures: readonly Figure[]): string {
  const byStep = [...Map.groupBy(figures, ({ step }) => step).values()]
  return listed(byStep.flatMap((own) => own.slice(0, 1)).map(figureText))
}

/** "-8 to +3 %". An end near 0 or 5 % gets a decimal, because the answer depends on its side. */
export function intervalText({ low, high }: Interval): string {
  const endText = (share: number): string => {
    const percent = Math.abs(100 * share)
    if (percent >= 9999.5) return '>+9999'
    if (percent < 0.05) return '0'
    if (percent < 0.5 || (percent > 5 && percent < 5.5)) return `${share < 0 ? '-' : '+'}${percent.toFixed(1)}`
    return formatChange(share).replace(' %', '')
  }
  return `${endText(low)} to ${endText(high)} %`
}

/** Says which difference these runs can't tell: the largest, of a headline if possible. Null if they can tell all. */
export function openQuestionIn(rows: readonly GridRow[], columns: readonly number[]): Sentence | null {
  const open = rows.flatMap((row) =>
    columns.flatMap((at) => {
      const difference = row.cells[at]?.difference
      return difference?.answer === 'unknown' ? { row, ...difference } : []
    }),
  )
  const rankOf = ({ role }: GridRow): number => ['headline', 'further', 'twin'].indexOf(role)
  const [first] = open.sort(
    (a, b) => rankOf(a.row) - rankOf(b.row) || Math.abs(b.change ?? 0) - Math.abs(a.change ?? 0),
  )
  if (first === undefined) return null

  const { row, change, interval } = first
  const range = interval === null ? 'but the runs are too few and too short' : `within ${intervalText(interval)}`
  const question = `can't tell for ${figureText(row)} (${change === null ? 'up from 0' : formatChange(change)}, ${range})`
  const others = new Set(open.map((one) => one.row).filter((one) => one !== row && isTelling(one))).size
  const text = others === 0 ? question : `${question} and ${others} more`

  const headlines = rows.filter(({ role, cells }) => role === 'headline' && columns.some((at) => cells[at]?.difference))
  if (row.role === 'headline' || headlines.length === 0) return { text, row }

  return {
    text: `${text}; ${headlines.length === 1 ? figuresText(headlines) : 'the first figure of each stage'} is within 5 %`,
  }
}
