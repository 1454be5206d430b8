/** The charts of a comparison, with a line for each group: each sweep, and each load over time and by percentile. Pure. */

import { metricOf, PERCENTILE_METRICS } from '../../../criteria/mod.ts'
import type { Chart, ComparedCharts } from '../../shown.ts'
import { shownSweeps } from '../../study/chart-figures.ts'
import { loadOfChart } from '../../study/chart-load.ts'
import { sweepOverTime } from '../../study/chart-over-time.ts'
import type { Sweep } from '../../study/types.ts'
import { countedRuns, sampleOf } from '../difference.ts'
import { stateOf } from '../groups.ts'
import type { Grid, GridRow } from '../rows.ts'
import type { MatchedStep } from '../table/matching.ts'
import { type RunGroup, sweepsOfColumns } from '../table/phases.ts'
import type { ComparedTable } from '../types.ts'
import { drawnColumns, STATES } from './columns.ts'

/**
 * Returns the charts of a comparison, with a line for each column: its sweeps, and each load's rate over time and latency by percentile.
 */
export function lineCharts({ columns, rows }: Grid, of: ComparedTable['of']): ComparedCharts {
  const groups = drawnColumns(of, columns)
    .flatMap((at) => columns[at] ?? [])
    .map((column) => ({ name: column.name + STATES[stateOf(column)], runs: countedRuns(column.runs) }))
  const headlines = rows.filter(({ role }) => role === 'headline')

  return {
    loads: Object.fromEntries(headlines.map(({ step }) => [step.name, loadCaptionOf(step, groups)])),
    sweeps: shownSweeps(sweepsOfColumns(groups)),
    overTime: shownSweeps(headlines.map((row) => overTimeOf(row, groups))),
    percentiles: headlines
      .map((row) => percentileChart(row, groups))
      .filter(({ lines }) => lines.some(({ points }) => points.length > 1)),
  }
}

function loadCaptionOf({ phase, inRuns }: MatchedStep, groups: readonly RunGroup[]): string {
  const steps = groups.flatMap(({ name, runs }) =>
    runs.flatMap((run) => inRuns.get(run) ?? []).map((step) => ({ ...step, group: name })),
  )
  return loadOfChart(phase, steps)
}

/** A mean of several runs would hide their pauses, so each group shows its newest run of this load. */
function overTimeOf({ step, metric }: GridRow, groups: readonly RunGroup[]): Sweep {
  const all = groups.map(({ name, runs }) => ({
    group: name,
    rates: runs.flatMap((run) => step.inRuns.get(run)?.overTime ?? []),
  }))
  const lines = all.flatMap(({ group, rates }) => rates.slice(-1).map((rate) => ({ group, rate })))
  const which = all.some(({ rates }) => rates.length > 1) ? '; the newest run of each group' : ''

  const load = loadCaptionOf(step, groups) + which
  return sweepOverTime({ phase: step.title, load, headline: metric }, lines)
}

function percentileChart({ step }: GridRow, groups: readonly RunGroup[]): Chart {
  const metrics = [...PERCENTILE_METRICS, 'max']
  const lines = groups.map(({ name, runs }) => ({
    label: name,
    points: metrics.flatMap((metric, x) => {
      const { value: y, hasFewOps } = sampleOf({ step, op: null, metric }, runs) ?? {}
      return y && !hasFewOps ? { x, y, text: '', isStrong: false } : []
    }),
  }))

  return {
    title: `${step.title}: latency by percentile`,
    load: loadCaptionOf(step, groups),
    x: { title: 'percentile', labels: metrics.map((metric) => metricOf(metric)?.title ?? metric) },
    y: { title: 'latency', unit: 'us', isLogarithmic: true },
    lines,
  }
}
