/** The part of the run that the reader has zoomed to. All charts over time share it, and a bar at the bottom has its figures. */

import { areTooFew } from '../../shared/few-operations.ts'
import { formatCount, formatMicroseconds, formatRate, formatSeconds, formatThroughput } from '../../shared/format.ts'
import type { ReportData, StageSeries } from '../types.ts'
import { figuresIn, type PeriodFigures, stagesIn, widened } from './charts/intervals.ts'
import { describePeriod, type Period, windowOf } from './clock.ts'
import { type Child, h, muted } from './dom.ts'
import { copyButton } from './share.ts'
import { stageName } from './stages.ts'
import { cell, type Detail, detailsTable } from './table.ts'
import { choice } from './view.ts'

type Row = PeriodFigures & { readonly name: string; readonly hasUpperLimits: boolean }

/** Returns the period that the charts show, widened to whole intervals. Null while they show the whole run. */
export function zoomOf({ series }: Pick<ReportData, 'series'>): Period | null {
  const [period] = choice<Period | null>('zoom', null)
  return period && widened(period, series)
}

/** Makes all charts over time show this period; null for the whole run. */
export function zoomTo(period: Period | null): void {
  const [, choose] = choice<Period | null>('zoom', null)
  choose(period)
}

/** Draws the bar with the figures of the zoomed time, and the command that prints them. Nothing unless the reader has zoomed. */
export function zoomBar(data: ReportData): Child {
  const period = zoomOf(data)
  if (period === null) return null

  const stages = stagesIn(data.series, period)
  const rows = stages.flatMap((stage) => rowsOf(stage, stageName(data, stage.sequence), period))
  const step = Math.min(...stages.map((stage) => stage.step))
  const command = `paceline report . --window ${windowOf(data.origin, period, step)}`
  const title = `${describePeriod(data.origin, period)} (${formatSeconds(period.to - period.from)})`

  return h(
    'aside',
    { id: 'zoom', 'aria-labelledby': 'zoom-title' },
    h(
      'div',
      { class: 'title' },
      h('h2', { id: 'zoom-title', 'aria-live': 'polite' }, title),
      h('button', { type: 'button', onclick: () => zoomTo(null) }, 'Show the whole run'),
    ),
    rows.length === 0 ? muted('No load ran in this time.') : detailsTable('Figures of this time', rows, COLUMNS),
    h(
      'p',
      { class: 'command' },
      h('span', { class: 'muted' }, data.open === null ? 'In the result folder:' : 'After the run, in its folder:'),
      h('code', {}, command),
      copyButton('Copy command', command),
    ),
  )
}

/** Returns a row for all operations of a stage, as in its log and its windows, and one for each of its lines. */
function rowsOf(stage: StageSeries, name: string, period: Period): Row[] {
  const hasUpperLimits = stage.hasUpperLimits === true
  return [stage.total, ...(stage.loads ?? [])].map((line) => ({
    name: line === stage.total ? name : `${name}: ${line.name}`,
    hasUpperLimits,
    ...figuresIn(stage, line, period),
  }))
}

function percentileColumn(name: 'p50' | 'p99'): Detail<Row> {
  const cellOf = (row: Row) =>
    cell(
      areTooFew(name, [{ count: Math.round(row.ops) + row.errors }]) ? null : row[`${name}Us`],
      (us) => `${row.hasUpperLimits ? 'at most ' : ''}${formatMicroseconds(us)}`,
    )
  return [name, cellOf, { unit: 'us' }]
}

const COLUMNS: readonly Detail<Row>[] = [
  ['Stage', ({ name }) => name],
  ['IOPS', ({ opsPerSecond }) => cell(opsPerSecond, formatRate)],
  ['Throughput', ({ mibPerSecond }) => cell(mibPerSecond || null, formatThroughput), { unit: 'MiB/s' }],
  ['Errors', ({ errors }) => cell(errors, formatCount)],
  percentileColumn('p50'),
  percentileColumn('p99'),
  ['Max', ({ maxUs }) => cell(maxUs, formatMicroseconds), { unit: 'us' }],
]
