/** Turns the series of some stages into the lines of a chart over time, and into what all such charts have: marks and an x axis. */

import type { EventMark } from '../../shown.ts'
import type { AgentSeries, LoadSeries, ReportData, StageSeries } from '../../types.ts'
import { stageName } from '../stages.ts'
import { compare } from '../table.ts'
import type { ChartLine } from './chart.ts'
import type { Landmark, Shade } from './chart-marks.ts'
import { edgesOf, type Measure, placeOfEvent, tellingValues, valuesAtEdges } from './intervals.ts'
import { listedLoads } from './listed-loads.ts'
import type { TimeSpec } from './time-chart.ts'

/** A stage has at most eight loads of their own, and one for all others. Several stages may have more names than a chart can tell apart. */
const LOADS_MAX = 9
/** The line of a stage whose loads can't be told apart. */
const ALL_OPERATIONS = 'all operations'

/** An event has the shade of the first of its kinds in this table. */
const EVENT_SHADES: Readonly<Record<EventMark['kinds'][number], Shade['kind']>> = {
  pause: 'pause',
  outage: 'outage',
  errors: 'errors',
  throttling: 'errors',
  loss: 'absence',
  silence: 'absence',
  dip: 'slow',
  slow: 'slow',
  command: 'command',
  kill: 'kill',
}

/** The running stage counts too, because the reader is watching it. */
export function isMeasured({ sequence }: StageSeries, { stages }: ReportData): boolean {
  return stages.find((stage) => stage.sequence === sequence)?.isMeasured !== false
}

/** Tells for each edge of these stages whether it belongs to a measured one. */
export function measuredEdges(stages: readonly StageSeries[], data: ReportData): boolean[] {
  return stages.flatMap((stage) => new Array<boolean>(edgesOf(stage).length).fill(isMeasured(stage, data)))
}

export interface SeriesLine extends ChartLine {
  /** The share of its values that are left out, because their intervals have too few operations. */
  readonly withheld: number
}

function valuesOf(
  stages: readonly StageSeries[],
  measure: Measure,
  lineIn: (stage: StageSeries) => AgentSeries | undefined,
): Pick<SeriesLine, 'values' | 'withheld'> {
  const all = valuesAtEdges(stages, (stage) => lineIn(stage)?.[measure])
  const values = valuesAtEdges(stages, (stage) => {
    const line = lineIn(stage)
    return line && tellingValues(stage, line, measure)
  })
  return { values, withheld: 1 - values.filter(Boolean).length / all.filter(Boolean).length || 0 }
}

/** Chooses the latency that a chart shows instead of these p99 lines, if one of them is mostly missing. Results up to format 9 have no maximum. */
export function tellingLatency(stages: readonly StageSeries[], p99: readonly SeriesLine[]): 'p99' | 'max' | 'p50' {
  if (p99.every(({ withheld }) => withheld < 0.5)) return 'p99'
  return stages.some(({ total }) => total.maxUs) ? 'max' : 'p50'
}

/** Adds to the title of a chart why these lines have gaps, if they have any. */
export function withReason(title: string, lines: readonly SeriesLine[]): string {
  return lines.some(({ withheld }) => withheld > 0)
    ? `${title} (percentiles of too few operations are left out)`
    : title
}

/** Returns the line of all agents and loads together. `index` chooses its colour. */
export function totalLine(stages: readonly StageSeries[], measure: Measure, label: string, index = 0): SeriesLine {
  return { label, index, ...valuesOf(stages, measure, ({ total }) => total) }
}

/** Returns a line for each load of the stages that have several. The first colour is left to the total. */
export function loadLines(stages: readonly StageSeries[], measure: Measure): SeriesLine[] {
  const names = new Set(stages.flatMap(({ loads = [] }) => loads.map(({ name }) => name)))
  return [...names].slice(0, LOADS_MAX).map((label, at) => ({
    label,
    index: at + 1,
    ...valuesOf(stages, measure, ({ loads }) => loads?.find(({ name }) => name === label)),
  }))
}

/**
 * Returns a line for each load, and none that blends loads. A stage with one load is named after its operations, so a load has the same line
 * alone and beside a neighbour. A stage that would bring too many names has one line for all its operations.
 */
export function linesApart(stages: readonly StageSeries[], measure: Measure, data: ReportData): SeriesLine[] {
  const names = new Set<string>()
  const linesOf = new Map<StageSeries, readonly LoadSeries[]>()
  for (const stage of stages) {
    const { total, loads = [{ ...total, name: operationsOf(stage, data) }] } = stage
    const fits = names.union(new Set(loads.map(({ name }) => name))).size <= LOADS_MAX
    const lines = fits ? loads : [{ ...total, name: ALL_OPERATIONS }]
    for (const { name } of lines) names.add(name)
    linesOf.set(stage, lines)
  }

  return [...names].map((label, index) => ({
    label,
    index,
    ...valuesOf(stages, measure, (stage) => linesOf.get(stage)?.find(({ name }) => name === label)),
  }))
}

/** "get", "stat+list". The operations of the running stage aren't known yet. */
function operationsOf({ sequence }: StageSeries, { stages }: ReportData): string {
  const ops = stages.find((stage) => stage.sequence === sequence)?.ops ?? []
  return ops.map(({ op }) => op).join('+') || ALL_OPERATIONS
}

/** Returns a line for each agent. */
export function agentLines(stages: readonly StageSeries[], measure: Measure): SeriesLine[] {
  const byName = new Map(stages.map((stage) => [stage, new Map(stage.agents.map((agent) => [agent.name, agent]))]))
  return agentsIn(stages).map((label, index) => ({
    label,
    index,
    ...valuesOf(stages, measure, (stage) => byName.get(stage)?.get(label)),
  }))
}

/** Returns the names of the agents that have a line in these stages, in order. */
export function agentsIn(stages: readonly StageSeries[]): string[] {
  return [...new Set(stages.flatMap(({ agents }) => agents.map(({ name }) => name)))].sort(compare)
}

/** Returns the x values of a chart of these stages, the words for their load, and the marks of their starts, events and trends. */
export function frameOf(
  stages: readonly StageSeries[],
  data: ReportData,
): Pick<TimeSpec, 'load' | 'xs' | 'landmarks' | 'shades'> {
  const events = data.overview.events.marks
    .filter((event) => stages.some(({ sequence }) => sequence === event.sequence))
    .map((event) => shadeOf(event, stages, data.origin))
  const starts = stages.map(({ sequence, from }) => ({ at: from, text: stageName(data, sequence), strong: false }))
  const changes = stages.flatMap((stage) => changesOf(stage, data))
  const landmarks = [
    ...changes.map(({ from }) => ({ at: from, text: 'trend', strong: true })),
    ...stages.flatMap((stage) => commandsOf(stage, data)),
    ...(stages.length < 2 ? [] : starts),
    ...data.leaders.slice(1).map(({ from, name }) => ({ at: from, text: `leader: ${name}`, strong: true })),
  ]

  return {
    load: describeChartedLoads(stages, data),
    xs: stages.flatMap(edgesOf),
    landmarks: landmarks.sort((a, b) => a.at - b.at),
    shades: [...changes, ...events],
  }
}

/** Stages whose load has no words, such as a prepare, are named instead. */
function describeChartedLoads(stages: readonly StageSeries[], data: ReportData): string {
  const loads = stages.flatMap(({ sequence }) => data.loads[sequence] || [])
  return listedLoads([...new Set(loads.length > 0 ? loads : stages.map(({ sequence }) => stageName(data, sequence)))])
}

function commandsOf({ sequence, from }: StageSeries, { stages }: ReportData): Landmark[] {
  const actions = stages.find((stage) => stage.sequence === sequence)?.actions ?? []
  return actions.map(({ name, atMs }) => ({ at: from + atMs / 1000, text: name, strong: true }))
}

function changesOf({ sequence, from: start }: StageSeries, { stages }: ReportData): Shade[] {
  const changes = stages.find((stage) => stage.sequence === sequence)?.rateChanges ?? []
  return changes.map(({ from, until, text }) => ({ kind: 'change', from: start + from, to: start + until, text }))
}

function shadeOf(mark: EventMark, stages: readonly StageSeries[], origin: number): Shade {
  const [, kind = 'slow'] = Object.entries(EVENT_SHADES).find(([name]) => mark.kinds.some((own) => own === name)) ?? []
  return { kind, ...placeOfEvent(mark, stages, origin), event: mark.text }
}
