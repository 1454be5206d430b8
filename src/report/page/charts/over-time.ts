/** Charts of IOPS, throughput and latency over time. */

import { formatCount, formatMicroseconds, formatRate, formatShort, formatThroughput } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import type { Focus, HeatMap, ReportData, StageSeries } from '../../types.ts'
import { type Child, h, muted, section } from '../dom.ts'
import { rangesTable } from '../ranges.ts'
import { stageName } from '../stages.ts'
import { cell, detailsTable } from '../table.ts'
import { buttons, dropDown, folded } from '../view.ts'
import { zoomOf } from '../zoom.ts'
import type { ChartLine } from './chart.ts'
import { type Measure, tellingValues } from './intervals.ts'
import { upperLimitsNote } from './run-charts.ts'
import {
  agentLines,
  agentsIn,
  frameOf,
  isMeasured,
  loadLines,
  measuredEdges,
  type SeriesLine,
  tellingLatency,
  totalLine,
  withReason,
} from './series-lines.ts'
import { type TimeSpec, timeChart } from './time-chart.ts'

type Lines = Pick<TimeSpec, 'lines' | 'title' | 'total'>

/** With more agents than this, one line for each would be unreadable. */
const AGENTS_EACH_MAX = 8

/** CSS pixels. A heat map often spans 30 bins. */
const HEAT_MAP_HEIGHT = 380

const MEASURES = {
  opsPerSecond: { title: 'IOPS', titleY: 'Operations per second', format: formatRate },
  mibPerSecond: { title: 'Throughput', titleY: 'MiB/s', format: formatThroughput },
  errors: { title: 'Errors', titleY: 'Errors per interval', format: formatCount },
}
const MEASURE_NAMES = [
  ['opsPerSecond', 'IOPS'],
  ['mibPerSecond', 'Throughput'],
  ['errors', 'Errors'],
] as const
const LATENCY_AXIS = { titleY: 'Latency', formatY: formatMicroseconds, formatTick: formatMicroseconds }
const VIEWS = Object.entries({ total: 'Total', stacked: 'Stacked', each: 'By agent' })
const PERCENTILES = (['p99', 'p50', 'max'] as const).map((name) => [name, name] as const)
const SPREADS = Object.entries({ total: 'All agents', each: 'By agent', highest: 'Worst agent' })

/** Draws the section "Over time": charts of the rate and the latency with their controls, the heat map, and a table. */
export function overTimeSection(data: ReportData): HTMLElement {
  return section(
    'over-time',
    'Over time',
    data.series.length === 0 ? muted('There are no measurements over time.') : overTime(data),
  )
}

function overTime(data: ReportData): Child {
  const isMany = agentsIn(data.series).length > AGENTS_EACH_MAX
  const [series, stageControl] = chosenSeries(data)
  const [measure, measureControl] = dropDown('series-measure', 'Show', MEASURE_NAMES, 'opsPerSecond')
  const [view, viewControl] = buttons('Throughput of agents', VIEWS, isMany ? 'total' : 'stacked')
  const percentiles = PERCENTILES.filter(([name]) => name !== 'max' || series.some(({ total }) => total.maxUs))
  const [spread, spreadControl] = buttons('Latency of agents', SPREADS, isMany ? 'total' : 'each')
  const usual = tellingLatency(series, spreadLines(series, 'p99Us', spread))
  const [percentile, percentileControl] = dropDown('series-latency', 'Latency', percentiles, usual)
  const frame = frameOf(series, data)
  const rates = { ...frame, ...rateAxis(measure) }
  const times = { ...frame, ...LATENCY_AXIS, titleY: 'Latency, log scale', logarithmic: true }
  return [
    h('div', { class: 'controls' }, stageControl, measureControl, viewControl, percentileControl, spreadControl),
    upperLimitsNote(series),
    timeChart('Throughput over time', data, {
      ...rates,
      // Errors matter in any stage.
      ...(measure !== 'errors' && { setsScale: measuredEdges(series, data) }),
      ...rateLines(series, measure, view),
    }),
    timeChart('Latency percentiles over time', data, { ...times, ...latencyLines(series, percentile, spread) }),
    data.heatMap && latencyCharts(data, data.heatMap, series, times),
    rangesTable(data),
    folded('over time', 'Show as table', () => seriesTable(data)),
  ]
}

/** At first, the charts only have the stages that are measured, so that they begin with the load. */
function chosenSeries(data: ReportData): [readonly StageSeries[], HTMLElement] {
  const measured = data.series.filter((one) => isMeasured(one, data))
  const hasBoth = measured.length > 0 && measured.length < data.series.length
  const options = [
    ...(hasBoth ? [['measured', 'Measured stages'] as const] : []),
    ['all', 'All stages'] as const,
    ...data.series.map(({ sequence }) => [`${sequence}`, `${sequence} ${stageName(data, sequence)}`] as const),
  ]
  const [stage, control] = dropDown<string>('series-stage', 'Stage', options, hasBoth ? 'measured' : 'all')
  // The reader may have zoomed to an event of a prepare.
  if (stage === 'measured') return [zoomOf(data) === null ? measured : data.series, control]
  return [data.series.filter(({ sequence }) => stage === 'all' || `${sequence}` === stage), control]
}

function rateAxis(measure: keyof typeof MEASURES): Pick<TimeSpec, 'titleY' | 'formatY' | 'formatTick'> {
  const { titleY, format } = MEASURES[measure]
  return { titleY, formatY: format, formatTick: formatShort }
}

/** The highest latency of all agents, and the heat map. Both have finer intervals than the lines of many agents can have. */
function latencyCharts(
  data: ReportData,
  heatMap: HeatMap,
  series: readonly StageSeries[],
  frame: Omit<TimeSpec, 'lines' | 'title'>,
): Child {
  const stages = heatMap.stages.filter((stage) => series.some(({ sequence }) => sequence === stage.sequence))
  if (stages.length === 0) return null

  const xs = stages.flatMap(({ edges }) => [...edges, (edges.at(-1) ?? 0) + 1e-6])
  const values = stages.flatMap(({ maxUs }) => [...maxUs, maxUs.at(-1) ?? null, null])
  const cells = { edgesUs: heatMap.edgesUs, columns: stages.flatMap(({ bins }) => [...bins, null, null]) }
  const spec = { ...frame, xs, lines: [{ label: 'highest latency', index: 0, values }] }
  return [
    timeChart('Highest latency over time', data, { ...spec, title: 'Highest latency, all agents' }),
    timeChart('Latency heat map', data, {
      ...spec,
      title: 'Latency heat map, all agents',
      cells,
      height: HEAT_MAP_HEIGHT,
    }),
  ]
}

/** Draws one figure of one stage over time, for all agents together, with its events and its limit. Changes of the leader aren't marked. */
export function focusChart(data: ReportData, { sequence, measure, limit }: Focus): HTMLElement {
  const series = data.series.filter((one) => one.sequence === sequence)
  const spec =
    measure === 'p50Us' || measure === 'p99Us'
      ? { ...limitedLatency(series, measure === 'p50Us' ? 'p50' : 'p99'), ...LATENCY_AXIS }
      : { ...rateLines(series, measure, 'total'), ...rateAxis(measure) }
  const title = `${stageName(data, sequence)}: ${spec.title}`
  const frame = frameOf(series, { ...data, leaders: [] })
  return timeChart(`${sequence} ${title}`, data, { ...frame, ...spec, ...(limit && { limit }), title })
}

/** The intervals that broke a limit may be those with too few operations. The maximum shows them. */
function limitedLatency(series: readonly StageSeries[], name: 'p50' | 'p99'): Lines {
  const { title, lines } = latencyLines(series, name, 'total')
  const hasGaps = totalLine(series, `${name}Us`, name).withheld > 0
  return { title, lines: hasGaps ? [totalLine(series, 'maxUs', 'max', lines.length), ...lines] : lines }
}

function totalAndLoads(series: readonly StageSeries[], measure: Measure): SeriesLine[] {
  return [totalLine(series, measure, 'Total'), ...loadLines(series, measure)]
}

function rateLines(series: readonly StageSeries[], measure: keyof typeof MEASURES, view: string): Lines {
  const { title } = MEASURES[measure]
  if (view === 'total') return { title: `${title}, all agents`, lines: totalAndLoads(series, measure) }

  const lines = agentLines(series, measure)
  const total = totalLine(series, measure, 'Total').values
  if (view === 'stacked') return { title: `${title}, agents stacked`, lines: stacked(lines), total }
  return { title: `${title}, by agent`, lines, total }
}

/** The highest line comes first, because the others are drawn over it. */
function stacked(lines: readonly ChartLine[]): ChartLine[] {
  let below: (number | null)[] = []
  const stack = lines.map((line) => {
    const ground = below
    const values = line.values.map((value, at) => (value === null ? (ground[at] ?? null) : value + (ground[at] ?? 0)))
    below = values
    return { ...line, values, shown: line.values, filled: true }
  })
  return stack.reverse()
}

function spreadLines(series: readonly StageSeries[], measure: Measure, spread: string): SeriesLine[] {
  return spread === 'total' ? totalAndLoads(series, measure) : agentLines(series, measure)
}

function latencyLines(series: readonly StageSeries[], name: 'p50' | 'p99' | 'max', spread: string): Lines {
  const lines = spreadLines(series, `${name}Us`, spread)
  const titleOf = (whose: string): string => withReason(`${name} latency, ${whose}`, lines)
  if (spread !== 'highest') return { title: titleOf(spread === 'total' ? 'all agents' : 'by agent'), lines }

  const values = (lines[0]?.values ?? []).map((_, at) => Math.max(...lines.map((line) => line.values[at] ?? 0)) || null)
  return { title: titleOf('worst agent'), lines: [{ label: `worst ${name}`, index: 0, values }] }
}

function seriesTable(data: ReportData): Child {
  const rows = data.series.flatMap((stage) => {
    const { sequence, total, loads = [], agents } = stage
    const parts = loads.map((load) => ({ ...load, name: `all agents: ${load.name}` }))
    const together = agents.length > 1 || parts.length > 0 ? [{ ...total, name: 'all agents' }, ...parts] : []
    return [...together, ...agents].map((line) => ({
      sequence,
      ...line,
      p50Us: tellingValues(stage, line, 'p50Us') ?? [],
      p99Us: tellingValues(stage, line, 'p99Us') ?? [],
    }))
  })
  const mean = (values: readonly number[]) => cell(sum(values) / values.length, formatRate)
  const worst = (us: readonly (number | null)[]) => cell(Math.max(...us.map(Number)) || null, formatMicroseconds)
  return detailsTable('IOPS, throughput and latency over time, by stage and agent', rows, [
    ['Stage', ({ sequence }) => `${sequence} ${stageName(data, sequence)}`],
    ['Agent', ({ name }) => name],
    ['Lowest IOPS', ({ opsPerSecond }) => cell(Math.min(...opsPerSecond), formatRate)],
    ['Mean IOPS', ({ opsPerSecond }) => mean(opsPerSecond)],
    ['Highest IOPS', ({ opsPerSecond }) => cell(Math.max(...opsPerSecond), formatRate)],
    ['Mean MiB/s', ({ mibPerSecond }) => mean(mibPerSecond)],
    ['Highest p50', ({ p50Us }) => worst(p50Us), { unit: 'us' }],
    ['Highest p99', ({ p99Us }) => worst(p99Us), { unit: 'us' }],
    ['Highest latency', ({ maxUs = [] }) => worst([0, ...maxUs]), { unit: 'us' }],
  ])
}
