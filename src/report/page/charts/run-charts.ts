/** The two charts on the first screen of a report and of the live page: the rate and the latency of all agents together. */

import { formatMicroseconds, formatRate, formatShort, formatThroughput } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import type { ReportData, StageSeries } from '../../types.ts'
import { type Child, h, muted } from '../dom.ts'
import type { Measure } from './intervals.ts'
import {
  frameOf,
  isMeasured,
  linesApart,
  measuredEdges,
  tellingLatency,
  totalLine,
  withReason,
} from './series-lines.ts'
import { type TimeSpec, timeChart } from './time-chart.ts'

/** CSS pixels. The charts share the first screen with the events, or with a thousand hosts. */
const HEIGHT = 180
/** From this mean size of an operation on, throughput says more than IOPS, as in a stage's headline. */
const LARGE_MIB = 1 / 8

/** Draws the rate and the latency of these stages side by side. If a stage has several loads, each load has its own line. */
export function runCharts(data: ReportData, stages: readonly StageSeries[]): Child {
  const { rate, latency } = runSpecs(data, stages)
  return [
    h(
      'div',
      { class: 'run-charts' },
      timeChart('Rate of the run', data, rate),
      timeChart('Latency of the run', data, latency),
    ),
    upperLimitsNote(stages),
  ]
}

/** Returns what the charts of the rate and of the latency of these stages show. */
export function runSpecs(data: ReportData, stages: readonly StageSeries[]): Record<'rate' | 'latency', TimeSpec> {
  const { shades = [], ...marks } = frameOf(stages, { ...data, leaders: [] })
  // The sentences about trends stand above these charts, so their legends need only a word.
  const frame = { ...marks, shades: shades.map(({ text: _, ...shade }) => shade), height: HEIGHT }
  const rate = { ...frame, ...rateLines(data, stages), formatTick: formatShort, setsScale: measuredEdges(stages, data) }
  const latency = {
    ...frame,
    ...latencyLines(data, stages),
    formatY: formatMicroseconds,
    formatTick: formatMicroseconds,
    logarithmic: true,
  }
  return { rate, latency }
}

/** Draws the note that old results have no true percentiles over time. Nothing for other results. */
export function upperLimitsNote(stages: readonly StageSeries[]): Child {
  return (
    stages.some(({ hasUpperLimits }) => hasUpperLimits) &&
    muted(
      'An older release measured this run. Its percentiles over time are upper limits: the highest of any agent and row.',
    )
  )
}

function hasSeveralLoads(stages: readonly StageSeries[]): boolean {
  return stages.some(({ loads }) => loads !== undefined)
}

function rateLines(
  data: ReportData,
  stages: readonly StageSeries[],
): Pick<TimeSpec, 'title' | 'lines' | 'total' | 'formatY'> {
  const latest = stages.findLast((stage) => isMeasured(stage, data)) ?? stages.at(-1)
  // The main load comes first. Its neighbour doesn't choose the unit.
  const main = latest?.loads?.[0] ?? latest?.total
  const isLarge = sum(main?.mibPerSecond ?? []) > LARGE_MIB * sum(main?.opsPerSecond ?? [])
  const linesOf = (measure: Measure): Pick<TimeSpec, 'lines' | 'total'> => {
    const all = totalLine(stages, measure, 'all agents')
    return hasSeveralLoads(stages) ? { lines: linesApart(stages, measure, data), total: all.values } : { lines: [all] }
  }

  return isLarge
    ? { title: 'Throughput (MiB/s)', formatY: formatThroughput, ...linesOf('mibPerSecond') }
    : { title: 'IOPS', formatY: formatRate, ...linesOf('opsPerSecond') }
}

function latencyLines(data: ReportData, stages: readonly StageSeries[]): Pick<TimeSpec, 'title' | 'lines'> {
  if (hasSeveralLoads(stages)) {
    const p99 = linesApart(stages, 'p99Us', data)
    const name = tellingLatency(stages, p99)
    return { title: withReason(`${name} latency`, p99), lines: linesApart(stages, `${name}Us`, data) }
  }

  // Later lines are drawn over earlier ones. Results up to format 9 have no maximum.
  const highest = stages.some(({ total }) => total.maxUs) ? [totalLine(stages, 'maxUs', 'max', 1)] : []
  const lines = [...highest, totalLine(stages, 'p99Us', 'p99'), totalLine(stages, 'p50Us', 'p50', 2)]
  return { title: withReason('Latency', lines), lines }
}
