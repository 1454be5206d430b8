/** The phrases that the first sentences share. Pure. */

import { metricOf, type Unit } from '../../../criteria/mod.ts'
import { formatChange, formatValue } from '../../../shared/format.ts'
import type { Grid, GridRow } from '../rows.ts'
import type { Interval } from '../statistics.ts'
import type { Figure, MatchedStep } from '../table/matching.ts'
import { abridged, type Sentence } from './clauses.ts'

const LOAD_WORDS_MAX = 14

/** Returns what a sentence calls a metric: "rate", "mean latency", "p99". */
export function titleOf({ metric }: Pick<Figure, 'metric'>): string {
  return (
    { ops: 'rate', took: 'time', mean: 'mean latency', errors: 'share of errors' }[metric] ??
    metricOf(metric)?.title ??
    metric
  )
}

export function unitOf({ metric }: Pick<Figure, 'metric'>): Unit {
  return metricOf(metric)?.unit ?? 'count'
}

/** Formats a value with its unit. Unlike `formatValue`, it also writes "ops/s". */
export function withUnit(value: number, unit: Unit): string {
  return `${formatValue(value, unit)}${unit === 'ops/s' ? ' ops/s' : ''}`
}

/**
 * Returns the name of the column at `at` for a sentence, shortened and in quotes. Long names that only differ in the middle become "group
 * 2".
 */
export function nameOf({ columns }: Grid, at: number, wordsMax?: number): string {
  const name = abridged(columns[at]?.name ?? '', wordsMax)
  return columns.some((other, index) => index !== at && abridged(other.name, wordsMax) === name)
    ? `group ${at + 1}`
    : `"${name}"`
}

/** Names the columns with these indexes for a sentence: one or two by their names, and more as `"a" and 2 more`. */
export function namesOf(grid: Grid, columns: readonly number[]): string {
  const [first = 0, second, ...more] = new Set(columns)
  if (second === undefined) return nameOf(grid, first)
  return `${nameOf(grid, first)} and ${more.length === 0 ? nameOf(grid, second) : `${more.length + 1} more`}`
}

/** Returns the load of a figure in a few words: "4 KiB gets at depth 8". */
export function loadText({ step }: Figure): string {
  return abridged(step.words, LOAD_WORDS_MAX)
}

/** Names a figure for a sentence: "the rate of 4 KiB gets at depth 8", or in a mix "the put p99 of …". */
export function figureText(figure: Figure, load = loadText(figure)): string {
  const { step, op } = figure
  return `the ${op !== null && step.ops.length > 1 ? `${op} ` : ''}${titleOf(figure)} of ${load}`
}

/** Returns the distinct loads that these rows belong to. */
export function stepsIn(found: readonly { readonly row: Figure }[]): Set<MatchedStep> {
  return new Set(found.map(({ row }) => row.step))
}

/**
 * Formats an interval of relative changes: "-8 to +3 %". An end near 0 or just beyond 5 % gets a decimal, because these bounds decide
 * between better, worse and the same.
 */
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

/**
 * Returns the clauses that name a difference which these runs can't decide: the largest, of a headline if possible. Null if there is none.
 */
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

  // Its change may be chance, so the sentence gives no figure.
  const { row, interval } = first
  const question = `: can't tell for ${figureText(row)}`
  const full = `${question}, because the runs ${interval === null ? 'are too few and too short' : 'vary too much'}`
  if (row.role === 'headline') return { clauses: [['', question, full]], row }

  const hasHeadlines = rows.some(
    ({ role, cells }) => role === 'headline' && columns.some((at) => cells[at]?.difference),
  )
  return { clauses: [['', question, full], hasHeadlines ? ['', '; the first figure of each load is within 5 %'] : []] }
}
