/** The table of measurements as CSV: a row for each run, stage, step and operation, with plain numbers. Pure. */

import { amountOf, LANES, METRICS, metricOf, type Unit } from '../../../criteria/mod.ts'
import { machineCsvColumns } from '../../machines/columns.ts'
import { type CsvValue, csvOf } from '../../page/csv.ts'
import { RANGE_COLUMNS } from '../../timeline/rate-ranges.ts'
import type { MeasuredRun } from '../table/runs.ts'
import { differingSettings, type Settings } from '../table/settings.ts'
import type { MeasuredStep } from '../table/steps.ts'
import { type Study, studyOf } from '../table/study.ts'

interface CsvRow {
  readonly run: MeasuredRun
  /** Index of the run. */
  readonly at: number
  readonly step: MeasuredStep
  /** Null for a stage without operations. */
  readonly op: string | null
}

type CsvColumn = readonly [title: string, cellOf: (row: CsvRow) => CsvValue | undefined]

/** These have a column even if no run has them. */
const USUAL = ['ops', 'throughput', 'mean', 'p50', 'p90', 'p95', 'p99', 'p999', 'max']
const ENDINGS: Readonly<Record<Unit, string>> = {
  'ops/s': '_per_second',
  'MiB/s': '_bytes_per_second',
  us: '_us',
  s: '_seconds',
  '%': '_percent',
  count: '',
}

/** Returns the measurements of these runs as CSV text, with a row for each run, stage, step and operation. `runs`: in order of time. */
export function measurementsInCsv(runs: readonly MeasuredRun[]): string {
  const rows = runs.flatMap((run, at) =>
    run.steps.flatMap((step) => {
      const ops = step.operations.size === 0 ? [null] : [...step.operations.keys()]
      return ops.map((op) => ({ run, at, step, op }))
    }),
  )

  const study = studyOf(runs, null)
  const own = [
    ...placeColumns(study),
    ...metricColumns(rows),
    ...loadColumns(rows),
    ...machineColumns(rows),
    ...rangeColumns(),
  ]
  const columns = [...own, ...settingColumns(runs.map(study.settingsOf), own)]
  return csvOf([
    columns.map(([title]) => title),
    ...rows.map((row) => columns.map(([, cellOf]) => cellOf(row) ?? null)),
  ])
}

function placeColumns({ groups, steps }: Study): CsvColumn[] {
  const groupOf = new Map(groups.flatMap((group) => group.runs.map((run) => [run, group.name])))
  const varying = new Map(
    steps.flatMap((row) => [...row.inRuns.values()].map((step) => [step.measurements, row.varying])),
  )

  // A search isn't compared step by step, so its own steps say what varies.
  const stepOf = ({ steps: own, load, measurements, isFound }: MeasuredStep): string => {
    const parts = isFound ? own.map(({ setting }) => setting) : (varying.get(measurements) ?? [])
    return parts.flatMap((part) => (part in load ? `${part}=${load[part]}` : [])).join(' ')
  }

  return [
    ['run', ({ run }) => run.about.folder ?? run.about.name],
    ['date', ({ run }) => (run.about.startedAt === null ? null : new Date(run.about.startedAt).toISOString())],
    ['label', ({ run }) => run.about.label],
    ['group', ({ run }) => groupOf.get(run)],
    ['verdict', ({ run }) => run.about.verdict],
    ['stage', ({ step }) => step.phase],
    ['step', ({ step }) => stepOf(step)],
    ['entry', ({ step }) => step.entry],
    ['op', ({ op }) => op ?? 'all'],
    ['measured', ({ step }) => Number(step.main.length > 0)],
    ['size_bytes', ({ step, op }) => step.operations.get(op ?? '')?.sizeBytes],
    ['concurrency', ({ step }) => step.concurrency],
    ['agents', ({ run, step }) => amountOf(step.load.agents)?.value ?? run.about.agents],
    ['errors', ({ step, op }) => step.operations.get(op ?? '')?.errors],
  ]
}

/** The parts that have no column among the first ones. Amounts are plain numbers. */
function loadColumns(rows: readonly CsvRow[]): CsvColumn[] {
  const parts = new Set(rows.flatMap(({ step }) => Object.keys(step.load)))
  const usual = ['op', 'size', 'block_size', ...LANES, 'io_rate', 'agents']
  const others = [...parts].filter((part) => !usual.includes(part)).sort()

  const cellOf = (part: string, { load }: MeasuredStep): CsvValue | undefined => {
    const amount = amountOf(load[part])
    // A rate in bytes keeps its unit, or it would look like one in operations.
    return amount === null || amount.unit === 'bytes/s' ? load[part] : amount.value
  }
  return [
    ...[...usual, ...others].map((part): CsvColumn => [`load.${part}`, ({ step }) => cellOf(part, step)]),
    ['line', ({ run }) => run.about.line],
  ]
}

/** The machines work for all operations of a step together, so each of its rows has the same figures. */
function machineColumns(rows: readonly CsvRow[]): CsvColumn[] {
  const columns = machineCsvColumns(rows.map(({ step }) => step.machines))
  return columns.map(([title, cellOf]) => [title, ({ step }) => cellOf(step.machines)])
}

function rangeColumns(): CsvColumn[] {
  return RANGE_COLUMNS.map(([title, valueIn]) => [
    title,
    ({ step, op }) => valueIn(step.operations.get(op ?? '')?.range ?? null),
  ])
}

function metricColumns(rows: readonly CsvRow[]): CsvColumn[] {
  const known = new Set([...USUAL, ...rows.flatMap(({ step }) => step.measurements.map(({ name }) => name))])

  return Object.entries(METRICS)
    .filter(([metric]) => known.has(metric))
    .map(([metric, { unit }]) => [
      metric === 'throughput' ? 'bytes_per_second' : metric + ENDINGS[unit],
      (row) => valueIn(row, metric),
    ])
}

/** A metric of the whole stage, such as how busy its accelerators were, stands in the row of each operation. */
function valueIn({ step, op }: CsvRow, metric: string): number | null {
  const all = step.measurements.filter(({ name }) => name === metric)
  const isOfStage = metricOf(metric)?.ofOp === undefined && all.every((one) => one.op === null)
  const found = isOfStage ? all[0] : all.find((one) => one.op === op)
  if (found === undefined) return metric === 'throughput' && op !== null ? 0 : null

  return Number((found.unit === 'MiB/s' ? found.value * 2 ** 20 : found.value).toFixed(6))
}

/** A key of the plan that is called like another column becomes "plan.concurrency". */
function settingColumns(settings: readonly Settings[], others: readonly CsvColumn[]): CsvColumn[] {
  return differingSettings(settings)
    .filter(({ key }) => key !== 'agents')
    .map(({ key, values }) => [others.some(([title]) => title === key) ? `plan.${key}` : key, ({ at }) => values[at]])
}
