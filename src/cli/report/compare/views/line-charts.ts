/** The load curves of all groups in one chart, and their percentiles in another. Pure. */

import { isCurve, metricOf, readingIn } from '../../../model/mod.ts'
import { latencyChart } from '../../charts.ts'
import type { Chart, ChartPoint } from '../../shown.ts'
import { countedRuns, sampleOf } from '../difference.ts'
import { stateOf } from '../groups.ts'
import type { Grid, GridRow } from '../rows.ts'
import { titleOf, unitOf } from '../sentence/words.ts'
import { typicalOf } from '../statistics.ts'
import { commonNames, steppedIn } from '../table/matching.ts'
import type { MeasuredRun } from '../table/runs.ts'
import type { MeasuredStep } from '../table/steps.ts'
import type { ComparedTable } from '../types.ts'
import { drawnColumns, STATES } from './columns.ts'

interface Drawn {
  readonly label: string
  readonly runs: readonly MeasuredRun[]
}

/** The steps of one group, by the value of their first setting. */
interface CurveOfGroup {
  readonly label: string
  readonly steps: ReadonlyMap<string, readonly MeasuredStep[]>
}

const PERCENTILES = ['p50', 'p90', 'p95', 'p99', 'p999', 'max']
/** Settings that only add load. */
const LOADS = ['concurrency', 'jobs', 'depth', 'io_rate']

export function lineCharts({ columns, rows }: Grid, of: ComparedTable['of']): Chart[] {
  const drawn = drawnColumns(of, columns)
    .flatMap((at) => columns[at] ?? [])
    .map((column) => ({ label: column.name + STATES[stateOf(column)], runs: countedRuns(column.runs) }))

  const headlines = rows.filter(({ role }) => role === 'headline')
  const charts = [...curveCharts(drawn), ...headlines.map((row) => percentileChart(row, drawn))]
  return charts.filter(({ lines }) => lines.some(({ points }) => points.length > 1))
}

function curveCharts(drawn: readonly Drawn[]): Chart[] {
  const commonName = commonNames(drawn.flatMap(({ runs }) => runs.map(({ steps }) => steps.map(({ part }) => part))))
  const nameOf = ({ part, steps }: MeasuredStep): string =>
    [commonName(part), ...steps.slice(1).map(({ value }) => value)].join('-')
  const keyOf = (step: MeasuredStep): string => `${nameOf(step)} ${steppedIn(step)}`

  const byGroup = drawn.map(({ label, runs }) => {
    const steps = runs.flatMap((run) => run.steps).filter((one) => isCurve(one.steps) && one.headline !== null)
    return { label, curves: Map.groupBy(steps, keyOf) }
  })

  return [...new Map(byGroup.flatMap(({ curves }) => [...curves]))].flatMap(([key, all]) => {
    const [first] = all
    if (first === undefined) return []

    const setting = first.steps[0]?.setting ?? ''
    const lines = byGroup.map(({ label, curves }) => ({
      label,
      steps: Map.groupBy(curves.get(key) ?? [], ({ steps }) => steps[0]?.value ?? ''),
    }))
    const metric = all.some(({ headline }) => headline === 'throughput') ? 'throughput' : (first.headline ?? 'ops')
    const { isSearch } = first.counting

    return [
      // A search tries other rates in each run.
      ...(isSearch ? [] : [bySetting(nameOf(first), setting, metric, lines)]),
      ...(LOADS.includes(setting) ? [byRate(nameOf(first), setting, lines)] : []),
    ]
  })
}

function valueIn(steps: readonly MeasuredStep[] | undefined, metric: string): number | null {
  const values = steps?.flatMap(({ measurements }) => readingIn(measurements, metric)?.value ?? []) ?? []
  return values.length === 0 ? null : typicalOf(values)
}

/** Plain numbers in ascending order, and other values as the plans have them. */
function valuesOf(curves: readonly CurveOfGroup[]): string[] {
  const values = [...new Set(curves.flatMap(({ steps }) => [...steps.keys()]))]
  const units = new Set(values.map((value) => value.replace(/^[\d.]+/, '')))

  return units.size > 1 ? values : values.sort((a, b) => Number.parseFloat(a) - Number.parseFloat(b))
}

function bySetting(name: string, setting: string, metric: string, curves: readonly CurveOfGroup[]): Chart {
  const labels = valuesOf(curves)
  const lines = curves.map(({ label, steps }) => ({
    label,
    points: labels.flatMap((value, x) => pointAt(x, valueIn(steps.get(value), metric))),
  }))

  const title = metric === 'ops' ? 'operations per second' : titleOf({ metric })
  return {
    title: `${name}: ${title} by ${setting}`,
    x: { title: setting, labels },
    y: { unit: unitOf({ metric }) },
    lines,
  }
}

/** Every release has the mean latency of all operations together. */
function byRate(name: string, setting: string, curves: readonly CurveOfGroup[]): Chart {
  const values = valuesOf(curves)
  const lines = curves.map(({ label, steps }) => ({
    label,
    points: values.flatMap((value) =>
      pointAt(valueIn(steps.get(value), 'ops'), valueIn(steps.get(value), 'mean') || null, value),
    ),
  }))

  return latencyChart(`${name}: mean latency by rate, one point for each value of ${setting}`, lines)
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
