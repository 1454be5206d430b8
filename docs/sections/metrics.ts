import { families } from '../../src/agent/live/mod.ts'
import { titledLists } from './table.ts'

const PLURALS = { gauge: 'Gauges', counter: 'Counters', histogram: 'Histograms', summary: 'Summaries' } as const

/** Each metric as its samples are named, by type. */
export function metricsTable(): string {
  const rows = Object.values(families).map(({ name, type, labels, help }) => ({
    title: `${PLURALS[type]} (labels in parentheses)`,
    cells: [`\`${name}${type === 'counter' ? '_total' : ''}\``, labels.map((label) => `\`${label}\``).join(', '), help],
  }))
  return titledLists(rows)
}
