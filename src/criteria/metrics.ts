/** The table of metrics. A row here reaches the terminal, the page, summary.json, `expect`, comparisons and /metrics. Pure. */

import { formatTenths, formatValue } from '../shared/format.ts'
import { sum } from '../shared/numbers.ts'
import { countsInTotals } from '../work/operations.ts'
import { PAUSE_MS_MIN } from '../work/results/spans.ts'
import { timedIn } from '../work/results/stats.ts'
import { USUAL_TIMES } from '../work/results/usual-time.ts'
import type { Reading } from './answer-schema.ts'
import { atLeast, type Bounds, describeBounds, exactly } from './bounds.ts'
import type { Measured, MetricOf } from './findings.ts'
import { FINDINGS, KIND_METRICS } from './kinds/table.ts'
import { endsDisturbed, pauseBounds } from './pause-bounds.ts'
import type { Figures } from './stage-schema.ts'
import type { StageSummary } from './summary-schema.ts'

export type Metric = MetricOf<StageSummary>

/** Makes the row of a latency metric, which reads `key` from an operation's figures. `tail`: see `MetricOf.tail`. */
function latency(title: string, description: string, key: keyof Figures & `${string}Us`, tail: number): Metric {
  return {
    title,
    description,
    unit: 'us',
    better: 'lower',
    tail,
    ofOp: (one) => (timedIn(one) === 0 ? null : one[key]),
  }
}

const COMMON_METRICS = {
  ops: {
    title: 'ops/s',
    description: 'operations per second, of all agents together',
    unit: 'ops/s',
    isRate: true,
    better: 'higher',
    ofOp: ({ opsPerSecond }) => opsPerSecond,
  },
  throughput: {
    title: 'throughput',
    description: 'data per second, of all agents together',
    unit: 'MiB/s',
    isRate: true,
    better: 'higher',
    ofOp: ({ bytes, mibPerSecond }) => (bytes === 0 ? null : mibPerSecond),
  },
  mean: latency('mean', 'mean latency', 'meanUs', 0.5),
  p50: latency('p50', 'median latency', 'p50Us', 0.5),
  p90: latency('p90', '90th percentile of the latency', 'p90Us', 0.1),
  p95: latency('p95', '95th percentile of the latency', 'p95Us', 0.05),
  p99: latency('p99', '99th percentile of the latency', 'p99Us', 0.01),
  p999: latency('p99.9', '99.9th percentile of the latency', 'p999Us', 0.001),
  max: { ...latency('max', 'highest latency', 'maxUs', 0), takesWorst: true },
  errors: {
    title: 'errors',
    description: 'percentage of operations that failed',
    unit: '%',
    better: 'lower',
    takesWorst: true,
    ofOp: ({ count, errors }) => (100 * errors) / (count + errors),
  },
  names: {
    title: 'names/s',
    description: 'files or objects listed per second, summed over all agents',
    unit: 'ops/s',
    isRate: true,
    better: 'higher',
    ofOp: ({ namesPerSecond }) => namesPerSecond ?? null,
  },
  names_per_listing: {
    title: 'names/listing',
    description: 'mean number of files or objects per listing',
    unit: 'count',
    better: 'higher',
    ofOp: ({ namesPerListing }) => namesPerListing ?? null,
  },
  first_byte: {
    title: 'time to first byte',
    description:
      'median time to the first byte of a response from object storage. It refers to gets unless you name an operation',
    unit: 'us',
    better: 'lower',
    percentile: 'p50',
    ofStage: ({ firstByte }, op) => firstByte.find((one) => one.op === op)?.p50Us,
  },
} as const satisfies Readonly<Record<string, Metric>>

/** The longest recovery after a command, in seconds. Null if the iteration has no commands, or for a single operation. */
function recoveryBounds({ recoveries, ...stage }: Measured<StageSummary>, op: string | null): Bounds | null {
  if (recoveries === undefined || op !== null) return null

  const seconds = Math.max(0, ...recoveries.map(({ ms }) => ms ?? 0)) / 1000
  if (endsDisturbed(stage)) return atLeast(seconds, { code: 'LIMIT_STILL_FAILING' })

  const command = recoveries.find(({ ms }) => ms === null)?.name
  if (command !== undefined) return atLeast(seconds, { code: 'LIMIT_NO_LEVEL', values: { command } })
  return recoveries.some(({ isOpen }) => isOpen) ? atLeast(seconds, { code: 'LIMIT_NOT_BACK' }) : exactly(seconds)
}

const PAUSE_METRICS = {
  pause: {
    title: 'longest pause',
    description:
      'longest period in which all operations of one type, or all operations on certain objects, hung or failed. If only bounds are known, it is the upper one. It has no value if that is open, as when the stage ends during a pause',
    unit: 's',
    better: 'lower',
    takesWorst: true,
    isSecondary: true,
    resolution: PAUSE_MS_MIN / 1000,
    unnoticed: ({ ops, agents, seconds }, op) => {
      const own = ops.filter((one) => (op ?? one.op) === one.op)
      // A rare operation of a mix can't show a pause between two of its tries.
      const between = op === null ? [] : own.map(({ count, errors }) => seconds / Math.max(1, count + errors))
      // A pause must be longer than several usual operations. At a fixed rate, latencies don't say how long those take.
      const timed = agents.some(({ latencyFrom }) => latencyFrom === 'intended_start') ? [] : own
      return Math.max(0, ...between, ...timed.map(({ p90Us, maxUs }) => Math.min(maxUs, USUAL_TIMES * p90Us) / 1e6))
    },
    bounds: pauseBounds,
  },
  recovery: {
    title: 'recovery',
    description:
      'time from a fault (a command in `during`) until the rate and the p99 are back to normal. With several faults, the longest time is used',
    unit: 's',
    better: 'lower',
    takesWorst: true,
    isSecondary: true,
    resolution: 1,
    unnoticed: ({ recoveries = [] }) => Math.max(0, ...recoveries.map(({ sampleMs = 0 }) => sampleMs / 1000)),
    bounds: recoveryBounds,
  },
} as const satisfies Readonly<Record<string, Metric>>

/** In the order in which results list them. A key keeps the place of its first mention. */
export const METRICS = {
  ...COMMON_METRICS,
  ...(Object.assign({}, ...FINDINGS.map((kind) => (kind.isAfterPauses ? {} : kind.metrics))) as object),
  ...PAUSE_METRICS,
  ...KIND_METRICS,
  // It compares steps, so no iteration has a value.
  efficiency: {
    title: 'efficiency',
    description:
      'speed-up as a percentage of linear scaling, in the worst step of `steps: { agents }`; only for `expect`',
    unit: '%',
    better: 'higher',
    isSecondary: true,
  } satisfies Metric,
}

export type MetricName = keyof typeof METRICS

/** From `mean` to `max`. An operation has each of them in the field NAMEUs. */
export const LATENCY_METRICS: readonly string[] = Object.entries<Metric>(COMMON_METRICS).flatMap(([name, { tail }]) =>
  tail === undefined ? [] : name,
)

/** From `p50` to `p999`. */
export const PERCENTILE_METRICS: readonly string[] = LATENCY_METRICS.filter((name) => /^p\d+$/.test(name))

/** Each listing has them, but older results don't know their values. */
export const LISTING_METRICS: readonly string[] = ['names', 'names_per_listing'] satisfies MetricName[]

/** Returns the row of the table of metrics for a name, or undefined for a metric of a later release. */
export function metricOf(name: string): Metric | undefined {
  return Object.hasOwn(METRICS, name) ? METRICS[name as MetricName] : undefined
}

const ADD: Readonly<Record<NonNullable<Metric['agents']>, (values: readonly number[]) => number>> = {
  sum,
  mean: (values) => ADD.sum(values) / values.length,
  max: (values) => Math.max(...values),
}

/**
 * Computes every metric that an iteration has a value for, both for the whole iteration and for each operation. `together`: its operations
 * as one, if it has several. `reported`: `StageResult.metrics` of each agent.
 */
export function readingsOf(
  stage: Measured<StageSummary>,
  together: Figures | null,
  reported: readonly Readonly<Record<string, number>>[] = [],
): Reading[] {
  const each = stage.ops.map((figures) => ({ op: figures.op, figures }))
  return Object.entries<Metric>(METRICS).flatMap(([name, { unit, ofOp, ofStage, bounds, agents }]) =>
    [{ op: null, figures: together }, ...each].flatMap(({ op, figures }) => {
      const known = bounds?.(stage, op)
      if (known != null) {
        const { lower, upper } = known
        return Number.isFinite(upper) ? { name, op, value: upper, ...(lower < upper && { atLeast: lower }), unit } : []
      }

      const values = op === null ? reported.flatMap((own) => own[name] ?? []) : []
      const added = agents === undefined || values.length === 0 ? null : ADD[agents](values)
      const value = valueOfOp(ofOp, figures) ?? ofStage?.(stage, op) ?? added
      return value === null || !Number.isFinite(value) ? [] : [{ name, op, value, unit }]
    }),
  )
}

/** Computes the rates, latencies and errors of some operations, such as those of one load. `together`: all of them as one, if there are several. */
export function readingsOfOps(ops: readonly Figures[], together: Figures | null): Reading[] {
  const all = [{ op: null, figures: together }, ...ops.map((figures) => ({ op: figures.op, figures }))]
  return Object.entries<Metric>(METRICS).flatMap(([name, { unit, ofOp }]) =>
    all.flatMap(({ op, figures }) => {
      const value = valueOfOp(ofOp, figures)
      return value === null || !Number.isFinite(value) ? [] : [{ name, op, value, unit }]
    }),
  )
}

/** Adds up the figures of the operations that count in totals. Percentiles can't be added up, so they are NaN. Null for fewer than two. */
export function sumOfFigures(all: readonly Figures[]): Figures | null {
  const ops = all.filter(({ op }) => countsInTotals(op))
  if (ops.length < 2) return null

  const count = sum(ops, (one) => one.count)
  const unknown = Number.NaN
  return {
    op: '',
    count,
    bytes: sum(ops, (one) => one.bytes),
    errors: sum(ops, (one) => one.errors),
    opsPerSecond: sum(ops, (one) => one.opsPerSecond),
    mibPerSecond: sum(ops, (one) => one.mibPerSecond),
    meanUs: sum(ops, (one) => one.meanUs * one.count) / count,
    maxUs: Math.max(...ops.map((one) => one.maxUs)),
    ...{ minUs: unknown, p50Us: unknown, p90Us: unknown, p95Us: unknown, p99Us: unknown, p999Us: unknown },
  }
}

function valueOfOp(ofOp: Metric['ofOp'], figures: Figures | null): number | null {
  const hasOps = figures !== null && timedIn(figures) + figures.errors > 0
  return (hasOps ? ofOp?.(figures) : null) ?? null
}

/**
 * Finds the value of the metric `name` for the operation `op`; undefined if there is none. Without `op`, it returns that of the whole
 * iteration, or else that of the only operation that has one. One operation never stands in for a metric with bounds, such as a pause.
 */
export function readingIn(readings: readonly Reading[], name: string, op: string | null = null): Reading | undefined {
  const named = readings.filter((one) => one.name === name)
  const ops = named.filter((one) => countsInTotals(one.op ?? ''))
  const { ofOp, bounds } = metricOf(name) ?? {}
  // An operation whose pause never ended has no value, and the pause of another one must not stand for it.
  const stands = op === null && bounds === undefined && (ops.length === 1 || ofOp === undefined)
  return named.find((one) => one.op === op) ?? (stands ? ops[0] : undefined)
}

/**
 * Formats the value of a metric, or its bounds. A pause or a recovery under a minute is rounded to a tenth of a second: it isn't more exact, and must have
 * the same length wherever it is shown.
 */
export function describeValue({
  name,
  value,
  atLeast: lower = value,
  unit,
}: Pick<Reading, 'name' | 'value' | 'atLeast' | 'unit'>): string {
  const isRounded = metricOf(name)?.resolution !== undefined
  return describeBounds({ lower, upper: value }, (one) =>
    isRounded && one < 60 ? formatTenths(one) : formatValue(one, unit),
  )
}
