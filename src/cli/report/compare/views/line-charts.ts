/** The load curves of all groups in one chart, and their percentiles in another. Pure. */

import { metricOf } from '../../../model/mod.ts'
import { latencyChart } from '../../charts.ts'
import type { Chart, ChartPoint } from '../../shown.ts'
import type { Sweep, SweepPoint } from '../../study/types.ts'
import { countedRuns, sampleOf } from '../difference.ts'
import { stateOf } from '../groups.ts'
import type { Grid, GridRow } from '../rows.ts'
import { titleOf, unitOf } from '../sentence/words.ts'
import { sweepsOfColumns } from '../table/phases.ts'
import type { MeasuredRun } from '../table/runs.ts'
import type { ComparedTable } from '../types.ts'
import { drawnColumns, STATES } from './columns.ts'

interface Drawn {
  readonly label: string
  readonly runs: readonly MeasuredRun[]
}

const PERCENTILES = ['p50', 'p90', 'p95', 'p99', 'p999', 'max']
/** Settings that only add load. */
const LOADS = ['concurrency', 'jobs', 'depth', 'io_rate']

export function lineCharts({ columns, rows }: Grid, of: ComparedTable['of']): Chart[] {
  const drawn = drawnColumns(of, columns)
    .flatMap((at) => columns[at] ?? [])
    .map((column) => ({ label: column.name + STATES[stateOf(column)], runs: countedRuns(column.runs) }))

  const headlines = rows.filter(({ role }) => role === 'headline')
  const sweeps = sweepsOfColumns(drawn.map(({ label, runs }) => ({ name: label, runs })))
  const charts = [...sweeps.flatMap(curveCharts), ...headlines.map((row) => percentileChart(row, drawn))]
  return charts.filter(({ lines }) => lines.some(({ points }) => points.length > 1))
}

/** One chart for each curve of a sweep, and for settings that only add load, another one by rate. */
function curveCharts({ phase, axes: [axis, ...others], headline, isSearch, points }: Sweep): Chart[] {
  if (axis === undefined) return []

  const nameOf = ({ at }: SweepPoint): string =>
    [phase, ...others.map(({ values }, nth) => values[at[nth + 1] ?? 0]?.text.replace(' ', ''))].join('-')
  const labels = axis.values.map(({ text }) => text.replace(' ops/s', '').replace(' ', ''))
  const title = headline === 'ops' ? 'operations per second' : titleOf({ metric: headline })

  return [...Map.groupBy(points, nameOf)].flatMap(([name, own]) => {
    const linesOf = (pointOf: (point: SweepPoint, x: number) => ChartPoint[]): Chart['lines'] =>
      [...Map.groupBy(own, ({ group }) => group)].map(([label, ofGroup]) => ({
        label,
        points: ofGroup.flatMap((point) => pointOf(point, point.at[0] ?? 0)),
      }))

    const bySetting = {
      title: `${name}: ${title} by ${axis.key}`,
      x: { title: axis.key, labels },
      y: { unit: unitOf({ metric: headline }) },
      lines: linesOf(({ figures }, x) => pointAt(x, figures[headline] ?? null)),
    }
    const byRate = latencyChart(
      `${name}: mean latency by rate, one point for each value of ${axis.key}`,
      linesOf(({ figures }, x) => pointAt(figures.ops ?? null, figures.mean || null, labels[x])),
    )
    // A search tries other rates in each run.
    return [...(isSearch ? [] : [bySetting]), ...(LOADS.includes(axis.key) ? [byRate] : [])]
  })
}

function percentileChart({ step }: GridRow, drawn: readonly Drawn[]): Chart {
  const lines = drawn.map(({ label, runs }) => ({
    label,
    points: PERCENTILES.flatMap((metric, x) => pointAt(x, sampleOf({ step, op: null, metric }, runs)?.value || null)),
  }))

  return {
    title: `${step.name}: latency by percentile`,
    x: { title: 'percentile', labels: PERCENTILES.map((metric) => metricOf(metric)?.title ?? metric) },
    y: { unit: 'us', isLogarithmic: true },
    lines,
  }
}

function pointAt(x: number | null, y: number | null, text = ''): ChartPoint[] {
  return x === null || y === null ? [] : [{ x, y, text, isStrong: false }]
}
