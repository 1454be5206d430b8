/** Compares the hosts of the stages in which some were slow. Pure. */

import type { RunSummary, StageSummary } from '../criteria/mod.ts'
import { isCompared } from '../shared/compared-agents.ts'
import { areTooFew } from '../shared/few-operations.ts'
import { formatCount } from '../shared/format.ts'
import { medianOf, sum, totalRate } from '../shared/numbers.ts'
import { countsInTotals } from '../work/operations.ts'
import type { ChartedPart } from './charts.ts'
import type { Row, Table } from './shown.ts'
import { textColumns, valueCell } from './tables.ts'

/** Of more agents, the slow ones get a row each, up to this many, and the others share one. */
const ROWS_MAX = 5
/** The results must fit on one screen. The warnings name the slow hosts of all stages. */
const ALL_ROWS_MAX = 10

type Agent = StageSummary['agents'][number]

/** With several operations, an agent's p99 is that of its slowest one. A figure of 0 isn't shown. */
const COLUMNS = [
  {
    title: 'ops/s',
    unit: 'ops/s',
    of: ({ ops }: Agent) => totalRate(ops, (one) => (countsInTotals(one.op) ? one.opsPerSecond : 0)),
  },
  { title: 'throughput', unit: 'MiB/s', spare: 2, of: ({ ops }: Agent) => totalRate(ops, (one) => one.mibPerSecond) },
  {
    title: 'mean',
    unit: 'us',
    spare: 1,
    of: ({ ops }: Agent) => sum(ops, (one) => one.meanUs * one.count) / sum(ops, (one) => one.count),
  },
  {
    title: 'p99',
    unit: 'us',
    of: ({ ops }: Agent) => (areTooFew('p99', ops) ? 0 : Math.max(...ops.map(({ p99Us }) => p99Us))),
  },
] as const

/**
 * Returns the table that compares slow agents with the others, for each stage that had slow agents, as long as the stages fit into 10 rows.
 * It has no rows if none was slow.
 */
export function hostsTable(parts: readonly ChartedPart[], { machines }: Pick<RunSummary, 'machines'>): Table {
  const hasHosts = new Set(machines.map(({ host }) => host)).size > 1
  const labelOf = (agent: string): string => {
    const host = machines.find(({ name }) => name === agent)?.host
    return hasHosts && host !== undefined && host !== agent ? `${agent} on ${host}` : agent
  }
  const columns = [
    ...textColumns('stage', 'agent'),
    ...COLUMNS.map(({ of: _, ...column }) => column),
    ...textColumns(''),
  ]
  const rows: Row[] = []
  for (const part of parts) {
    const more = rowsOf(part, labelOf)
    if (rows.length + more.length > ALL_ROWS_MAX) break
    rows.push(...more)
  }
  return { title: 'Results by host', columns, rows }
}

function rowsOf(
  { name: stage, judged: { results, slow = [] } }: ChartedPart,
  labelOf: (agent: string) => string,
): Row[] {
  if (slow.length === 0) return []
  const all = results.flatMap((result) => result.agents.filter((one) => isCompared(result, one)))
  const others = [...new Set(all.map(({ name }) => name))].filter((name) => !slow.includes(name))
  const each = (names: readonly string[]) => names.map((name) => ({ label: labelOf(name), names: [name] }))
  const together = (names: readonly string[], what: string) =>
    names.length < 2 ? each(names) : [{ label: `median of ${formatCount(names.length)} ${what}`, names }]
  const groups = [
    ...each(slow.slice(0, ROWS_MAX - 1)),
    ...together(slow.slice(ROWS_MAX - 1), 'more'),
    ...(slow.length + others.length <= ROWS_MAX ? each(others) : together(others, 'others')),
  ]
  return groups.map(({ label, names }, at) => {
    const own = all.filter(({ name, ops }) => names.includes(name) && ops.some(({ count }) => count > 0))
    const values = COLUMNS.map(({ of, unit }) => valueCell((own.length > 0 && medianOf(own.map(of))) || null, unit))
    const note = slow.includes(names[0] ?? '') ? ({ text: '<- slow', tone: 'warning' } as const) : { text: '' }
    return { cells: [{ text: at === 0 ? stage : '' }, { text: label }, ...values, note], isPart: at > 0 }
  })
}
