/** Charts of IOPS, throughput and latency over time. */

import { formatCount, formatMicroseconds, formatMoment, formatRate, formatThroughput } from '../../shared/format.ts'
import type { AgentSeries, ReportData, ReportStage, StageSeries } from '../types.ts'
import { type ChartSpec, type Line, lineChart, type Shade } from './chart.ts'
import { choiceOf, fill, folded, h, type Part, section, selectOf } from './dom.ts'
import { stageName } from './stages.ts'
import { type Column, compare, sortableTable } from './table.ts'

/** With more agents than this, one line for each would be unreadable. */
const AGENTS_EACH_MAX = 8
/** A sample's errors are shared among the intervals that it overlaps. Less than this is only the edge of a sample. */
const ERRORS_MIN = 0.3

const MEASURES: Record<
  string,
  { title: string; unit: string; format: (value: number) => string; tick: (value: number) => string }
> = {
  opsPerSecond: { title: 'IOPS', unit: '', format: formatRate, tick: formatRate },
  mibPerSecond: { title: 'Throughput', unit: ' (MiB/s)', format: formatThroughput, tick: formatRate },
  errors: { title: 'Errors', unit: ' per interval', format: formatCount, tick: formatRate },
}

const VIEWS: readonly (readonly [string, string])[] = [
  ['total', 'Total'],
  ['stacked', 'Stacked'],
  ['each', 'By agent'],
]
const PERCENTILES: readonly (readonly [string, string])[] = [
  ['p99Us', 'p99'],
  ['p50Us', 'p50'],
]
const SPREADS: readonly (readonly [string, string])[] = [
  ['each', 'By agent'],
  ['highest', 'Worst agent'],
]

interface Choice {
  stage: string
  measure: string
  view: string
  percentile: string
  spread: string
}

export function overTimeSection(): Part<ReportData> {
  const throughput = lineChart('Throughput over time')
  const latencies = lineChart('Latency percentiles over time')
  const table = sortableTable('IOPS, throughput and latency over time, by stage and agent', TABLE_COLUMNS)
  const choice: Choice = { stage: 'all', measure: 'opsPerSecond', view: 'stacked', percentile: 'p99Us', spread: 'each' }
  let shown: ReportData | null = null
  let controls: ReturnType<typeof controlsOf> | null = null
  const draw = () => {
    if (shown === null) return
    const series = shown.series.filter(({ sequence }) => choice.stage === 'all' || String(sequence) === choice.stage)
    throughput.update({ ...frameOf(series, shown), ...throughputLines(series, choice) })
    latencies.update({ ...frameOf(series, shown), ...latencyLines(series, choice), logarithmic: true })
  }
  const body = h('div', {})
  const element = section('over-time', 'Over time', body)
  const choose = (change: Partial<Choice>) => {
    Object.assign(choice, change)
    draw()
  }
  return {
    element,
    update(data: ReportData) {
      shown = data
      if (data.series.length === 0) {
        controls = null
        return fill(body, h('p', { class: 'muted' }, 'There are no measurements over time.'))
      }
      if (controls === null) {
        if (agentsIn(data.series).length > AGENTS_EACH_MAX) Object.assign(choice, { spread: 'highest', view: 'total' })
        controls = controlsOf(choice, choose)
        const same = folded('Show as table', table.element)
        fill(body, controls.element, throughput.element, latencies.element, same)
      }
      if (!data.series.some(({ sequence }) => String(sequence) === choice.stage)) choice.stage = 'all'
      controls.update(data)
      draw()
      table.update(data.series.flatMap((stage) => tableRows(stage, data)))
    },
  }
}

function controlsOf(choice: Choice, choose: (change: Partial<Choice>) => void): Part<ReportData> {
  const stage = selectOf('Stage', (value) => choose({ stage: value }))
  const measure = selectOf('Show', (value) => choose({ measure: value }))
  const percentile = selectOf('Latency', (value) => choose({ percentile: value }))
  const views = choiceOf('Throughput of agents', VIEWS, choice.view, (view) => choose({ view }))
  const spreads = choiceOf('Latency of agents', SPREADS, choice.spread, (spread) => choose({ spread }))
  return {
    element: h('div', { class: 'controls' }, stage.element, measure.element, views, percentile.element, spreads),
    update(data: ReportData) {
      stage.update(
        [['all', 'All stages'], ...data.series.map(({ sequence }) => stageOption(data, sequence))],
        choice.stage,
      )
      measure.update(
        Object.entries(MEASURES).map(([key, { title }]) => [key, title]),
        choice.measure,
      )
      percentile.update(PERCENTILES, choice.percentile)
    },
  }
}

function stageOption(data: ReportData, sequence: number): [string, string] {
  return [String(sequence), `${sequence} ${stageName(data, sequence)}`]
}

function frameOf(
  series: readonly StageSeries[],
  data: ReportData,
): Omit<ChartSpec, 'lines' | 'formatY' | 'formatTick' | 'title'> {
  const shown = new Set(series.map(({ sequence }) => sequence))
  const stages = data.stages.filter(({ sequence }) => shown.has(sequence))
  const landmarks = [
    ...stages.flatMap((stage) =>
      stage.actions.map(({ name, atMs }) => ({ at: loadStartOf(stage) + atMs / 1000, text: name, strong: true })),
    ),
    ...series.map(({ sequence, from }) => ({ at: from, text: stageName(data, sequence), strong: false })),
    ...data.leaders.slice(1).map(({ from, name }) => ({ at: from, text: `leader: ${name}`, strong: true })),
  ]
  return {
    xs: series.flatMap((stage) => edgesOf(stage)),
    formatX: formatMoment,
    titleX: 'Time since the first stage started',
    stepped: true,
    isTime: true,
    landmarks: landmarks.sort((a, b) => a.at - b.at),
    shades: [...stages.flatMap(pausesOf), ...series.flatMap(errorTimesOf)],
  }
}

/** Pauses and commands count from here, which is later than the stage's agreed start if its agents were late. */
function loadStartOf({ from, agents }: ReportStage): number {
  return agents.length === 0 ? from : Math.min(...agents.map((agent) => agent.from))
}

function pausesOf(stage: ReportStage): Shade[] {
  const from = loadStartOf(stage)
  const times = stage.pauses.map(({ fromMs, ms }) => ({ from: from + fromMs / 1000, to: from + (fromMs + ms) / 1000 }))
  return joined('pause', times)
}

function errorTimesOf(series: StageSeries): Shade[] {
  const edges = edgesOf(series)
  const times = edges.flatMap((from, at) =>
    series.agents.some(({ errors }) => (errors[at] ?? 0) >= ERRORS_MIN) ? { from, to: edges[at + 1] ?? from } : [],
  )
  return joined('errors', times)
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

/** An agent's values at those edges. */
function alongEdges(
  series: readonly StageSeries[],
  name: string,
  valuesOf: (agent: AgentSeries) => readonly (number | null)[],
): (number | null)[] {
  return series.flatMap((stage) => {
    const agent = stage.agents.find((one) => one.name === name)
    const empty = edgesOf(stage).map(() => null)
    if (agent === undefined) return empty
    const values = valuesOf(agent)
    return [...values, values.at(-1) ?? null, null]
  })
}

function throughputLines(
  series: readonly StageSeries[],
  { measure, view }: { measure: string; view: string },
): Pick<ChartSpec, 'lines' | 'formatY' | 'formatTick' | 'title' | 'total'> {
  const valuesOf = (agent: AgentSeries) =>
    measure === 'errors' ? agent.errors : measure === 'mibPerSecond' ? agent.mibPerSecond : agent.opsPerSecond
  const lines = agentsIn(series).map((label, index) => ({ label, index, values: alongEdges(series, label, valuesOf) }))
  const { title = '', unit = '', format = String, tick = String } = MEASURES[measure] ?? {}
  const total = (lines[0]?.values ?? []).map((_, at) => sumOf(lines.map((line) => line.values[at] ?? null)))
  const common = { formatY: format, formatTick: tick, total }
  if (view === 'total') {
    return { ...common, title: `${title}${unit}, all agents`, lines: [{ label: 'Total', index: 0, values: total }] }
  }
  const drawn = view === 'stacked' ? stacked(lines) : lines
  return { ...common, title: `${title}${unit}, ${view === 'stacked' ? 'agents stacked' : 'by agent'}`, lines: drawn }
}

/** The highest line comes first, because the others are drawn over it. */
function stacked(lines: readonly Line[]): Line[] {
  let below: (number | null)[] = []
  const stack = lines.map((line) => {
    const ground = below
    const values = line.values.map((value, at) => (value === null ? (ground[at] ?? null) : value + (ground[at] ?? 0)))
    below = values
    return { ...line, values, shown: line.values, filled: true }
  })
  return stack.reverse()
}

function latencyLines(
  series: readonly StageSeries[],
  { percentile, spread }: { percentile: string; spread: string },
): Pick<ChartSpec, 'lines' | 'formatY' | 'formatTick' | 'title'> {
  const valuesOf = (agent: AgentSeries) => (percentile === 'p50Us' ? agent.p50Us : agent.p99Us)
  const word = percentile === 'p50Us' ? 'p50' : 'p99'
  const each = agentsIn(series).map((name, index) => {
    return { label: name, index, values: alongEdges(series, name, valuesOf) }
  })
  const common = { formatY: formatMicroseconds, formatTick: formatMicroseconds }
  if (spread !== 'highest') return { ...common, title: `${word} latency, by agent`, lines: each }
  const values = (each[0]?.values ?? []).map((_, at) => highest(each.map((line) => line.values[at] ?? null)))
  return {
    ...common,
    title: `${word} latency, worst agent`,
    lines: [{ label: `worst ${word}`, index: 0, values }],
  }
}

function sumOf(values: readonly (number | null)[]): number | null {
  const known = values.filter((value) => value !== null)
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0)
}

function highest(values: readonly (number | null)[]): number | null {
  const known = values.filter((value) => value !== null)
  return known.length === 0 ? null : Math.max(...known)
}

function agentsIn(series: readonly StageSeries[]): string[] {
  return [...new Set(series.flatMap(({ agents }) => agents.map(({ name }) => name)))].sort(compare)
}

interface TableRow {
  stage: string
  agent: string
  lowest: number
  mean: number
  highest: number
  bandwidth: number
  p50: number
  p99: number
}

function tableRows({ sequence, agents }: StageSeries, data: ReportData): TableRow[] {
  return agents.map(({ name, opsPerSecond, mibPerSecond, p50Us, p99Us }) => ({
    stage: `${sequence} ${stageName(data, sequence)}`,
    agent: name,
    lowest: Math.min(...opsPerSecond),
    mean: meanOf(opsPerSecond),
    highest: Math.max(...opsPerSecond),
    bandwidth: meanOf(mibPerSecond),
    p50: highest(p50Us) ?? 0,
    p99: highest(p99Us) ?? 0,
  }))
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)
}

const TABLE_COLUMNS: readonly Column<TableRow>[] = [
  { title: 'Stage', value: ({ stage }) => stage },
  { title: 'Agent', value: ({ agent }) => agent },
  { title: 'Lowest IOPS', value: ({ lowest }) => lowest, show: ({ lowest }) => formatRate(lowest) },
  { title: 'Mean IOPS', value: ({ mean }) => mean, show: ({ mean }) => formatRate(mean) },
  { title: 'Highest IOPS', value: (row) => row.highest, show: (row) => formatRate(row.highest) },
  { title: 'Mean MiB/s', value: (row) => row.bandwidth, show: (row) => formatRate(row.bandwidth) },
  { title: 'Highest p50', value: ({ p50 }) => p50, show: ({ p50 }) => formatMicroseconds(p50) },
  { title: 'Highest p99', value: ({ p99 }) => p99, show: ({ p99 }) => formatMicroseconds(p99) },
]
