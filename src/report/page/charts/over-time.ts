/** Charts of IOPS, throughput and latency over time. */

import {
  formatCount,
  formatMicroseconds,
  formatMoment,
  formatRate,
  formatShort,
  formatThroughput,
  listed,
} from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import type { AgentSeries, Focus, HeatMap, ReportData, ReportStage, StageSeries } from '../../types.ts'
import { type Child, h, muted, section } from '../dom.ts'
import { stageName } from '../stages.ts'
import { cell, compare, detailsTable } from '../table.ts'
import { buttons, dropDown, folded } from '../view.ts'
import { type ChartLine, type ChartSpec, lineChart, type Shade } from './chart.ts'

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
const SPREADS = Object.entries({ each: 'By agent', highest: 'Worst agent' })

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
  const percentiles = PERCENTILES.filter(([name]) => name !== 'max' || data.heatMap !== undefined)
  const [percentile, percentileControl] = dropDown('series-latency', 'Latency', percentiles, 'p99')
  const [spread, spreadControl] = buttons('Latency of agents', SPREADS, isMany ? 'highest' : 'each')
  const frame = frameOf(series, data)
  const rates = { ...frame, ...rateAxis(measure) }
  const times = { ...frame, ...LATENCY_AXIS, titleY: 'Latency, log scale', logarithmic: true }
  return [
    h('div', { class: 'controls' }, stageControl, measureControl, viewControl, percentileControl, spreadControl),
    lineChart('Throughput over time', {
      ...rates,
      // Errors matter in any stage.
      ...(measure !== 'errors' && { setsScale: measuredEdges(series, data) }),
      ...rateLines(linesOf(series, measure), MEASURES[measure].title, view),
    }),
    lineChart('Latency percentiles over time', {
      ...times,
      ...latencyLines(linesOf(series, `${percentile}Us`), percentile, spread),
    }),
    data.heatMap && latencyCharts(data.heatMap, series, times),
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
  if (stage === 'measured') return [measured, control]
  return [data.series.filter(({ sequence }) => stage === 'all' || `${sequence}` === stage), control]
}

/** The running stage counts too, because the reader is watching it. */
function isMeasured({ sequence }: StageSeries, { stages }: ReportData): boolean {
  return stages.find((stage) => stage.sequence === sequence)?.isMeasured !== false
}

function rateAxis(measure: keyof typeof MEASURES): Pick<ChartSpec, 'titleY' | 'formatY' | 'formatTick'> {
  const { titleY, format } = MEASURES[measure]
  return { titleY, formatY: format, formatTick: formatShort }
}

/** The highest latency of all agents, and the heat map. Both have finer intervals than the lines of many agents can have. */
function latencyCharts(
  heatMap: HeatMap,
  series: readonly StageSeries[],
  frame: Omit<ChartSpec, 'lines' | 'title'>,
): Child {
  const stages = heatMap.stages.filter((stage) => series.some(({ sequence }) => sequence === stage.sequence))
  if (stages.length === 0) return null

  const start = series[0]?.from ?? 0
  const xs = stages.flatMap(({ edges }) => [...edges, (edges.at(-1) ?? 0) + 1e-6]).map((x) => x - start)
  const values = stages.flatMap(({ maxUs }) => [...maxUs, maxUs.at(-1) ?? null, null])
  const cells = { edgesUs: heatMap.edgesUs, columns: stages.flatMap(({ bins }) => [...bins, null, null]) }
  const spec = { ...frame, xs, lines: [{ label: 'highest latency', index: 0, values }] }
  return [
    lineChart('Highest latency over time', { ...spec, title: 'Highest latency, all agents' }),
    lineChart('Latency heat map', { ...spec, title: 'Latency heat map, all agents', cells, height: HEAT_MAP_HEIGHT }),
  ]
}

/**
 * Draws one figure of one stage over time, for all agents together, with its pauses, its commands and its limit. Changes of the leader
 * aren't marked.
 */
export function focusChart(data: ReportData, { sequence, measure, limit }: Focus): HTMLElement {
  const series = data.series.filter((one) => one.sequence === sequence)
  const lines = linesOf(series, measure)
  const spec =
    measure === 'p50Us' || measure === 'p99Us'
      ? { ...latencyLines(lines, measure.slice(0, 3), 'highest'), ...LATENCY_AXIS }
      : { ...rateLines(lines, MEASURES[measure].title, 'total'), ...rateAxis(measure) }
  const title = `${stageName(data, sequence)}: ${spec.title}`
  const frame = frameOf(series, { ...data, leaders: [] })
  return lineChart(`${sequence} ${title}`, { ...frame, ...spec, ...(limit && { limit }), title })
}

/** Times count from the start of the first of `series`, as those of a plan count from the start of their stage. */
function frameOf(
  series: readonly StageSeries[],
  data: ReportData,
): Omit<ChartSpec, 'lines' | 'formatY' | 'formatTick' | 'title'> {
  const [first] = series
  const start = first?.from ?? 0
  const shown = new Set(series.map(({ sequence }) => sequence))
  const stages = data.stages.filter(({ sequence }) => shown.has(sequence))
  const shades = stages.flatMap(shadesOf)
  const landmarks = [
    ...stages.flatMap((stage) =>
      stage.actions.map(({ name, atMs }) => ({ at: loadStartOf(stage) + atMs / 1000, text: name, strong: true })),
    ),
    ...shades.flatMap(({ kind, from }) => (kind === 'change' ? { at: from, text: 'rate changed', strong: true } : [])),
    ...(series.length < 2 ? [] : series).map(({ sequence, from }) => ({
      at: from,
      text: stageName(data, sequence),
      strong: false,
    })),
    ...data.leaders.slice(1).map(({ from, name }) => ({ at: from, text: `leader: ${name}`, strong: true })),
  ]
  const beginsWithLoad = first === undefined || series.length === 1 || isMeasured(first, data)
  return {
    load: describeChartedLoads(series, data),
    xs: series.flatMap((stage) => edgesOf(stage)).map((x) => x - start),
    formatX: formatMoment,
    titleX: beginsWithLoad ? 'Time since the load began' : 'Time since the first stage started',
    stepped: true,
    isTime: true,
    landmarks: landmarks.map((one) => ({ ...one, at: one.at - start })).sort((a, b) => a.at - b.at),
    shades: shades.map((one) => ({ ...one, from: one.from - start, to: one.to - start })),
  }
}

/** Stages whose load has no words, such as a prepare, are named instead. */
function describeChartedLoads(series: readonly StageSeries[], data: ReportData): string {
  const loads = series.flatMap(({ sequence }) => data.loads[sequence] || [])
  return listed([...new Set(loads.length > 0 ? loads : series.map(({ sequence }) => stageName(data, sequence)))])
}

/** Pauses and commands count from here, which is later than the stage's agreed start if its agents were late. */
function loadStartOf({ from, agents }: ReportStage): number {
  return agents.length === 0 ? from : Math.min(...agents.map((agent) => agent.from))
}

function shadesOf(stage: ReportStage): Shade[] {
  const start = loadStartOf(stage)
  const changes = (stage.rateChanges ?? []).map(
    ({ from, until, text }): Shade => ({ kind: 'change', from: start + from, to: start + until, text }),
  )
  const shades = (kind: Shade['kind'], of: string = kind): Shade[] => {
    const own = (stage.disturbances ?? []).filter((one) => one.kind === of)
    return joined(
      kind,
      own.map(({ fromMs, ms }) => ({ from: start + fromMs / 1000, to: start + (fromMs + ms) / 1000 })),
    )
  }
  return [...shades('recovery', 'slow'), ...shades('outage'), ...shades('pause'), ...shades('errors'), ...changes]
}

/** Times that touch or overlap become one shade. `times` are in order of their starts. */
function joined(kind: Shade['kind'], times: readonly Omit<Shade, 'kind'>[]): Shade[] {
  const shades: Shade[] = []
  for (const { from, to } of times) {
    const last = shades.at(-1)
    if (last === undefined || from > last.to) shades.push({ kind, from, to })
    else shades[shades.length - 1] = { ...last, to: Math.max(last.to, to) }
  }
  return shades
}

/** Where a stage's intervals begin, its end, and a point right after it without a value, which ends the line. */
function edgesOf({ from, to, step, agents }: StageSeries): number[] {
  const length = agents[0]?.opsPerSecond.length ?? 0
  return [...Array.from({ length }, (_, at) => from + at * step), to, to + 1e-6]
}

/** Whether each of those edges belongs to a measured stage. */
function measuredEdges(series: readonly StageSeries[], data: ReportData): boolean[] {
  return series.flatMap((stage) => new Array<boolean>(edgesOf(stage).length).fill(isMeasured(stage, data)))
}

/** The values of each agent at those edges. */
function linesOf(series: readonly StageSeries[], key: Exclude<keyof AgentSeries, 'name'>): ChartLine[] {
  const byName = series.map(({ agents }) => new Map(agents.map((agent) => [agent.name, agent])))
  return agentsIn(series).map((label, index) => {
    const values = series.flatMap((stage, at) => {
      const own = byName[at]?.get(label)?.[key]
      return own === undefined ? edgesOf(stage).map(() => null) : [...own, own.at(-1) ?? null, null]
    })
    return { label, index, values }
  })
}

/** One value for all lines at each edge; null where none has a value. */
function across(lines: readonly ChartLine[], join: (values: number[]) => number): (number | null)[] {
  return (lines[0]?.values ?? []).map((_, at) => {
    const known = lines.flatMap(({ values }) => values[at] ?? [])
    return known.length === 0 ? null : join(known)
  })
}

function rateLines(
  lines: readonly ChartLine[],
  title: string,
  view: string,
): Pick<ChartSpec, 'lines' | 'title' | 'total'> {
  const total = across(lines, (values) => sum(values))
  if (view === 'total') return { title: `${title}, all agents`, lines: [{ label: 'Total', index: 0, values: total }] }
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

function latencyLines(lines: readonly ChartLine[], name: string, spread: string): Pick<ChartSpec, 'lines' | 'title'> {
  if (spread === 'each') return { title: `${name} latency, by agent`, lines }
  const values = across(lines, (all) => Math.max(...all))
  return { title: `${name} latency, worst agent`, lines: [{ label: `worst ${name}`, index: 0, values }] }
}

function agentsIn(series: readonly StageSeries[]): string[] {
  return [...new Set(series.flatMap(({ agents }) => agents.map(({ name }) => name)))].sort(compare)
}

function seriesTable(data: ReportData): Child {
  const rows = data.series.flatMap(({ sequence, agents }) => agents.map((agent) => ({ sequence, ...agent })))
  const mean = (values: readonly number[]) => cell(sum(values) / values.length, formatRate)
  const worst = (us: readonly (number | null)[]) => cell(Math.max(...us.map(Number)) || null, formatMicroseconds)
  return detailsTable('IOPS, throughput and latency over time, by stage and agent', rows, [
    ['Stage', ({ sequence }) => `${sequence} ${stageName(data, sequence)}`],
    ['Agent', ({ name }) => name],
    ['Lowest IOPS', ({ opsPerSecond }) => cell(Math.min(...opsPerSecond), formatRate)],
    ['Mean IOPS', ({ opsPerSecond }) => mean(opsPerSecond)],
    ['Highest IOPS', ({ opsPerSecond }) => cell(Math.max(...opsPerSecond), formatRate)],
    ['Mean MiB/s', ({ mibPerSecond }) => mean(mibPerSecond)],
    ['Highest p50', ({ p50Us }) => worst(p50Us)],
    ['Highest p99', ({ p99Us }) => worst(p99Us)],
    ['Highest latency', ({ maxUs = [] }) => worst([0, ...maxUs])],
  ])
}
