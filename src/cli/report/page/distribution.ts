/** Latency by percentile, on a logarithmic scale: each further nine takes the same width. */

import { formatCount, formatMicroseconds } from '../../shared/format.ts'
import type { LatencyCurve, ReportData } from '../types.ts'
import { type ChartSpec, lineChart } from './chart.ts'
import { fill, folded, h, type Part, section, selectOf } from './dom.ts'
import { stageName } from './stages.ts'
import { type Column, sortableTable } from './table.ts'

/** Points of a curve per nine: CURVE_STEPS of types.ts. */
const STEPS = 10
const PERCENTILES = [50, 90, 99, 99.9, 99.99, 99.999]

export function distributionSection(): Part<ReportData> {
  const chart = lineChart('Latency by percentile')
  const stageChoice = selectOf('Stage', (stage) => choose({ stage }))
  const linesChoice = selectOf('Lines', (lines) => choose({ lines }))
  const controls = h('div', { class: 'controls' }, stageChoice.element, linesChoice.element)
  const table = sortableTable('Latency by percentile', TABLE_COLUMNS)
  const body = h('div', {})
  const element = section('distribution', 'Latency distribution', body)
  const choice = { stage: '', lines: 'ops' }
  let shown: ReportData | null = null
  const draw = () => {
    const data = shown
    if (data === null) return
    const curves = data.curves.filter(({ sequence }) => String(sequence) === choice.stage)
    const ops = [...new Set(curves.map(({ op }) => op))]
    if (!ops.includes(choice.lines)) choice.lines = 'ops'
    stageChoice.update(stagesIn(data), choice.stage)
    linesChoice.update(linesIn(curves), choice.lines)
    const subject = choice.lines === 'ops' ? 'by operation, all agents' : `${choice.lines}, by agent`
    chart.update(specOf(chosen(curves, choice.lines), subject))
    table.update(data.curves.map((curve) => rowOf(curve, data)))
  }
  const choose = (change: Partial<typeof choice>) => {
    Object.assign(choice, change)
    draw()
  }
  return {
    element,
    update(data: ReportData) {
      if (data.curves.length === 0) return fill(body, h('p', { class: 'muted' }, 'No latencies were measured.'))
      if (shown === null || shown.curves.length === 0) {
        fill(body, controls, chart.element, folded('Show as table', table.element))
      }
      shown = data
      const stages = new Set(data.curves.map(({ sequence }) => String(sequence)))
      if (!stages.has(choice.stage)) choice.stage = busiest(data.curves)
      draw()
    },
  }
}

function busiest(curves: readonly LatencyCurve[]): string {
  const [most] = [...curves].sort((a, b) => b.count - a.count)
  return String(most?.sequence ?? '')
}

function stagesIn(data: ReportData): [string, string][] {
  const sequences = [...new Set(data.curves.map(({ sequence }) => sequence))]
  return sequences.map((sequence) => [String(sequence), `${sequence} ${stageName(data, sequence)}`])
}

function linesIn(curves: readonly LatencyCurve[]): [string, string][] {
  const ops = new Set(curves.filter(({ agent }) => agent !== null).map(({ op }) => op))
  const each: (op: string) => [string, string] = (op) => [op, `${op}, by agent`]
  return [['ops', 'By operation, all agents'], ...[...ops].map(each)]
}

function chosen(curves: readonly LatencyCurve[], lines: string): LatencyCurve[] {
  return lines === 'ops' ? curves.filter(({ agent }) => agent === null) : curves.filter(({ op }) => op === lines)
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

interface TableRow {
  stage: string
  op: string
  agent: string
  count: number
  values: (number | null)[]
  max: number
}

function rowOf(curve: LatencyCurve, data: ReportData): TableRow {
  return {
    stage: `${curve.sequence} ${stageName(data, curve.sequence)}`,
    op: curve.op,
    agent: curve.agent ?? 'all',
    count: curve.count,
    values: PERCENTILES.map((percent) => valueAt(curve, percent)),
    max: curve.us.at(-1) ?? 0,
  }
}

const TABLE_COLUMNS: readonly Column<TableRow>[] = [
  { title: 'Stage', value: ({ stage }) => stage },
  { title: 'Op', value: ({ op }) => op },
  { title: 'Agent', value: ({ agent }) => agent },
  { title: 'Ops', value: (row) => row.count, show: (row) => formatCount(row.count) },
  ...PERCENTILES.map((percent, at) => ({
    title: `${percent} %`,
    value: ({ values }: TableRow) => values[at] ?? null,
    show: ({ values }: TableRow) => {
      const value = values[at]
      return value === null || value === undefined ? '–' : formatMicroseconds(value)
    },
  })),
  { title: 'Max', value: ({ max }) => max, show: ({ max }) => formatMicroseconds(max) },
]
