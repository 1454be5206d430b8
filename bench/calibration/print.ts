/** The text of the benchmark: all figures of one case, and the table for the manual. Pure. */

import { type Comparison, isWithin, type Outcome, strain, TOLERANCES, verdictOf } from './comparison.ts'

function amountOf(kind: Comparison['kind'], value: number): string {
  if (!Number.isFinite(value)) return 'unknown'
  if (kind === 'count') return String(value)
  return `${value.toFixed(kind === 'pause' ? 2 : 1)}${TOLERANCES[kind].unit}`
}

function deviationOf({ kind, truth, figure }: Comparison): string {
  const difference = figure - truth
  if (!Number.isFinite(difference)) return 'unknown'
  if (difference === 0) return 'exact'

  const sign = difference > 0 ? '+' : ''
  if (TOLERANCES[kind].share === 0) return sign + amountOf(kind, difference)
  return `${sign}${((100 * difference) / truth).toFixed(1)} %`
}

function cellsOf(one: Comparison): string[] {
  return [one.name, amountOf(one.kind, one.truth), amountOf(one.kind, one.figure), deviationOf(one)]
}

export function detailsOf(outcome: Outcome): string {
  if (outcome.obstacle !== undefined) return `  NOT RUN: ${outcome.obstacle}`

  const rows = outcome.comparisons.map((one) => [...cellsOf(one), isWithin(one) ? '' : 'OUTSIDE'])
  return [['', 'truth', 'Paceline', 'deviation'], ...rows]
    .map(([name = '', ...cells]) => `  ${name.padEnd(22)}${cells.map((cell) => cell.padStart(13)).join('')}`.trimEnd())
    .join('\n')
}

function worstOf(comparisons: readonly Comparison[], ...kinds: readonly Comparison['kind'][]): Comparison | undefined {
  return comparisons.filter(({ kind }) => kinds.includes(kind)).sort((a, b) => strain(b) - strain(a))[0]
}

/** One row for each case: its worst count, rate and latency. If that latency is right, the figure that the case is about replaces it. */
export function markdownOf(outcomes: readonly Outcome[]): string {
  const head = ['case', 'counts', 'rates', 'figure', 'truth', 'Paceline', 'deviation', 'result']
  const rows = outcomes.map((outcome) => {
    const { name, comparisons } = outcome
    const totals = [worstOf(comparisons, 'count'), worstOf(comparisons, 'rate')].map((one) =>
      one === undefined ? '' : deviationOf(one),
    )
    const latency = worstOf(comparisons, 'latency')
    const shown =
      latency !== undefined && !isWithin(latency)
        ? latency
        : (worstOf(comparisons, 'pause', 'search', 'busy') ?? latency)
    return [name, ...totals, ...(shown === undefined ? ['', '', '', ''] : cellsOf(shown)), verdictOf(outcome)]
  })

  const widths = head.map((_, column) => Math.max(...[head, ...rows].map((row) => row[column]?.length ?? 0)))
  return [head, widths.map((width) => '-'.repeat(width)), ...rows]
    .map((row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`)
    .join('\n')
}
