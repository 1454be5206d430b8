/** The two charts with which the live page begins: the rate and the latency of all agents, over the whole plan so far. */

import { formatMicroseconds, formatMoment, formatRate, formatShort, formatThroughput } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import type { PlanNow } from '../../now.ts'
import type { ReportData, StageSeries } from '../../types.ts'
import { type Child, h } from '../dom.ts'
import { type ChartLine, type ChartSpec, lineChart } from './chart.ts'

type Measure = 'opsPerSecond' | 'mibPerSecond' | 'p50Us' | 'p99Us' | 'maxUs'
type Total = Omit<StageSeries, 'agents'> & Readonly<Record<Measure, readonly (number | null)[]>>

/** CSS pixels. The charts share the first screen with a thousand hosts. */
const HEIGHT = 190
/** From this mean size of an operation on, throughput says more than IOPS, as in a stage's headline. */
const LARGE_MIB = 1 / 8

/** A finished stage of many agents is only added up once. */
const totals = new WeakMap<StageSeries, Total>()

/** Draws the two charts with which the live page begins: the total rate and the worst agent's latency, over the whole plan so far. */
export function liveCharts(report: ReportData, plan: PlanNow | null): Child {
  const stages = [...report.series, ...(plan?.total ? [plan.total] : [])].map(totalOf)
  if (stages.length === 0)
    return plan && h('p', { class: 'live-charts muted' }, 'The charts begin with the first second of load.')

  const setUp = new Set(report.stages.filter(({ isMeasured }) => !isMeasured).map(({ sequence }) => sequence))
  const line = (label: string, index: number, measure: Measure): ChartLine => ({
    label,
    index,
    values: stages.flatMap(({ [measure]: values }) => [...values, values.at(-1) ?? null, null]),
  })
  const frame = frameOf(stages, report, plan)

  const latest = stages.findLast(({ sequence }) => !setUp.has(sequence)) ?? stages.at(-1)
  const all = (measure: Measure): number => sum(latest?.[measure] ?? [], (value) => value ?? 0)
  const rate =
    all('mibPerSecond') > LARGE_MIB * all('opsPerSecond')
      ? { title: 'Throughput (MiB/s)', formatY: formatThroughput, lines: [line('all agents', 0, 'mibPerSecond')] }
      : { title: 'IOPS', formatY: formatRate, lines: [line('all agents', 0, 'opsPerSecond')] }
  const latencies = [line('p50', 2, 'p50Us'), line('p99', 0, 'p99Us'), line('max', 1, 'maxUs')]

  return h(
    'div',
    { class: 'live-charts' },
    lineChart('Rate of the run', {
      ...frame,
      ...rate,
      formatTick: formatShort,
      setsScale: stages.flatMap((stage) => edgesOf(stage).map(() => !setUp.has(stage.sequence))),
    }),
    lineChart('Latency of the run', {
      ...frame,
      title: report.agents.length > 1 ? 'Latency of the worst agent' : 'Latency',
      lines: latencies,
      formatY: formatMicroseconds,
      formatTick: formatMicroseconds,
      logarithmic: true,
    }),
  )
}

function frameOf(
  stages: readonly Total[],
  { planned }: ReportData,
  plan: PlanNow | null,
): Omit<ChartSpec, 'title' | 'lines' | 'formatY' | 'formatTick'> {
  const starts = stages.map(({ sequence, from }) => ({ at: from, text: planned[sequence - 1] ?? '', strong: false }))
  const joinedAt = plan?.averagedUntil
  return {
    xs: stages.flatMap(edgesOf),
    formatX: formatMoment,
    titleX:
      joinedAt === undefined
        ? 'Time since the first stage started'
        : 'Time since the start; an average up to "attached"',
    stepped: true,
    isTime: true,
    height: HEIGHT,
    landmarks: [...starts, ...(joinedAt === undefined ? [] : [{ at: joinedAt, text: 'attached', strong: true }])],
  }
}

/** Where a stage's intervals begin, its end, and a point right after it without a value, which ends the line. */
function edgesOf({ from, to, step, opsPerSecond }: Total): number[] {
  return [...opsPerSecond.map((_, at) => from + at * step), to, to + 1e-6]
}

function totalOf(series: StageSeries): Total {
  const { agents, ...times } = series
  const across = (measure: Measure, join: (values: number[]) => number): (number | null)[] =>
    (agents[0]?.opsPerSecond ?? []).map((_, at) => {
      const known = agents.flatMap((agent) => agent[measure]?.[at] ?? [])
      return known.length === 0 ? null : join(known)
    })
  const added = (measure: Measure): (number | null)[] => across(measure, (values) => sum(values))
  const worst = (measure: Measure): (number | null)[] => across(measure, (values) => Math.max(...values))

  const total = totals.get(series) ?? {
    ...times,
    opsPerSecond: added('opsPerSecond'),
    mibPerSecond: added('mibPerSecond'),
    p50Us: worst('p50Us'),
    p99Us: worst('p99Us'),
    maxUs: worst('maxUs'),
  }
  totals.set(series, total)
  return total
}
