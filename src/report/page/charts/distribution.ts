/** Latency by percentile, on a logarithmic scale: each further nine takes the same width. */

import { formatCount, formatMicroseconds } from '../../../shared/format.ts'
import type { LatencyCurve, ReportData } from '../../types.ts'
import { type Child, h, muted, section } from '../dom.ts'
import { stageName } from '../stages.ts'
import { cell, type Detail, detailsTable } from '../table.ts'
import { dropDown, folded } from '../view.ts'
import { type ChartSpec, lineChart } from './chart.ts'

/** Points of a curve per nine: CURVE_STEPS of types.ts. */
const STEPS = 10
const PERCENTILES = [50, 90, 99, 99.9, 99.99, 99.999]

const TITLE = 'Latency by percentile'

/** Draws the section "Latency distribution": a chart of latency by percentile for the stage that the reader chooses, and its table. */
export function distributionSection(data: ReportData): HTMLElement {
  const content = data.curves.length === 0 ? muted('No latencies were measured.') : distribution(data)
  return section('distribution', 'Latency distribution', content)
}

function distribution(data: ReportData): Child {
  const stageOf = ({ sequence }: LatencyCurve): string => `${sequence} ${stageName(data, sequence)}`
  const busiest = data.curves.reduce((most, curve) => (curve.count > most.count ? curve : most))
  const stages = new Map(data.curves.map((curve) => [`${curve.sequence}`, stageOf(curve)]))
  const [stage, stageControl] = dropDown('curves-stage', 'Stage', [...stages], `${busiest.sequence}`)
  const curves = data.curves.filter(({ sequence }) => `${sequence}` === stage)
  const ops = new Map(curves.filter(({ agent }) => agent !== null).map(({ op }) => [op, `${op}, by agent`]))
  const [lines, linesControl] = dropDown('curves-lines', 'Lines', [['ops', 'By operation, all agents'], ...ops], 'ops')
  const chosen = curves.filter(({ agent, op }) => (lines === 'ops' ? agent === null : op === lines))
  const columns: Detail<LatencyCurve>[] = [
    ['Stage', stageOf],
    ['Op', ({ op }) => op],
    ['Agent', ({ agent }) => agent ?? 'all'],
    ['Ops', ({ count }) => cell(count, formatCount)],
    ...PERCENTILES.map(
      (one): Detail<LatencyCurve> => [
        `${one} %`,
        (curve) => cell(valueAt(curve, one), formatMicroseconds),
        { unit: 'us' },
      ],
    ),
    ['Max', ({ us }) => cell(us.at(-1), formatMicroseconds), { unit: 'us' }],
  ]
  return [
    h('div', { class: 'controls' }, stageControl, linesControl),
    lineChart(TITLE, {
      ...specOf(chosen, ops.get(lines) ?? 'by operation, all agents'),
      load: data.loads[Number(stage)],
    }),
    folded(TITLE, 'Show as table', () => detailsTable(TITLE, data.curves, columns)),
  ]
}

function specOf(curves: readonly LatencyCurve[], subject: string): ChartSpec {
  const length = Math.max(0, ...curves.map(({ us }) => us.length))
  const nines = Math.ceil((length - 1) / STEPS)
  return {
    title: `Latency by percentile: ${subject}`,
    xs: Array.from({ length }, (_, at) => at / STEPS),
    lines: curves.map(({ op, agent, us }, index) => ({
      label: agent ?? op,
      index,
      values: Array.from({ length }, (_, at) => us[at] ?? null),
    })),
    formatX: percentileAt,
    formatY: formatMicroseconds,
    formatTick: formatMicroseconds,
    ticks: Array.from({ length: nines + 1 }, (_, at) => at),
    logarithmic: true,
    titleX: 'Percentile (log scale)',
  }
}

/** "99.9 %" for 3: one in a thousand is slower. */
function percentileAt(nines: number): string {
  const percent = 100 * (1 - 10 ** -nines)
  return `${Number(percent.toFixed(Math.max(0, Math.ceil(nines) - 1)))} %`
}

/** The curve's point at or above a percentile; null if there are too few operations for it. */
function valueAt({ us }: LatencyCurve, percent: number): number | null {
  const at = Math.ceil(-Math.log10(1 - percent / 100) * STEPS - 1e-9)
  return us[at] ?? null
}
