/** The table of metrics. A row here reaches the terminal, the page, summary.json, `expect`, comparisons and /metrics. Pure. */

import { countsInTotals, PAUSE_MS_MIN, USUAL_TIMES } from '../../io/mod.ts'
import { FINDINGS, KIND_METRICS } from '../kinds/findings.ts'
import { sum } from '../shared/numbers.ts'
import type { Reading } from './answer-schema.ts'
import { type Measured, type MetricOf, whole } from './findings.ts'
import type { Figures } from './stage-schema.ts'
import type { StageSummary } from './summary-schema.ts'

export type Metric = MetricOf<StageSummary>

function latency(title: string, description: string, key: keyof Figures & `${string}Us`): Metric {
  return { title, description, unit: 'us', better: 'lower', ofOp: (one) => (one.count === 0 ? null : one[key]) }
}

const COMMON_METRICS = {
  ops: {
    title: 'ops/s',
    description: 'operations per second, of all agents together',
    unit: 'ops/s',
    better: 'higher',
    ofOp: ({ opsPerSecond }) => opsPerSecond,
  },
  throughput: {
    title: 'throughput',
    description: 'data per second, of all agents together',
    unit: 'MiB/s',
    better: 'higher',
    ofOp: ({ bytes, mibPerSecond }) => (bytes === 0 ? null : mibPerSecond),
  },
  mean: latency('mean', 'mean latency', 'meanUs'),
  p50: latency('p50', 'median latency', 'p50Us'),
  p90: latency('p90', '90th percentile of the latency', 'p90Us'),
  p95: latency('p95', '95th percentile of the latency', 'p95Us'),
  p99: latency('p99', '99th percentile of the latency', 'p99Us'),
  p999: latency('p99.9', '99.9th percentile of the latency', 'p999Us'),
  max: latency('max', 'highest latency', 'maxUs'),
  errors: {
    title: 'errors',
    description: 'share of the operations that failed',
    unit: '%',
    better: 'lower',
    ofOp: ({ count, errors }) => (100 * errors) / (count + errors),
  },
  first_byte: {
    title: 'time to first byte',
    description: 'median time to the first byte of an answer from object storage; without an operation, that of gets',
    unit: 'us',
    better: 'lower',
    ofStage: ({ firstByte }, op) => firstByte.find((one) => one.op === op)?.p50Us,
  },
} as const satisfies Readonly<Record<string, Metric>>

/** The pauses and outages of one kind of operation, or with null of all. */
export function interruptionsOf(
  { pauses, partialOutages = [] }: Pick<StageSummary, 'pauses' | 'partialOutages'>,
  op: string | null = null,
): StageSummary['pauses'] {
  return [...pauses, ...partialOutages].filter((one) => op === null || one.op === op)
}

function longestSeconds(spans: readonly { readonly ms: number | null }[]): number {
  return Math.max(0, ...spans.map(({ ms }) => ms ?? 0)) / 1000
}

const PAUSE_METRICS = {
  pause: {
    title: 'longest pause',
    description:
      'longest pause or outage: a time in which all operations of one kind, or those on some objects, waited or failed; unknown if the stage ends in one, or may hide a longer one',
    unit: 's',
    better: 'lower',
    takesWorst: true,
    isSecondary: true,
    resolution: PAUSE_MS_MIN / 1000,
    // A pause must be longer than several usual operations. At a fixed rate, latencies don't say how long those take.
    unnoticed: ({ ops, agents }, op) => {
      const own = agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')
        ? []
        : ops.filter((one) => (op ?? one.op) === one.op)
      return Math.max(0, ...own.map(({ p90Us, maxUs }) => Math.min(maxUs, USUAL_TIMES * p90Us))) / 1e6
    },
    leftOut: ({ longestOutageMs }) => (longestOutageMs === undefined ? 'without looking for outages' : undefined),
    atLeast: (stage, op) => (stage.watchesPauses ? longestSeconds(interruptionsOf(stage, op)) : null),
    ofStage: (stage, op) => {
      const own = interruptionsOf(stage, op)
      const longest = longestSeconds(own)
      const mayHide = stage.diagnostics.some(
        ({ code, values }) => code === 'PAUSE_UNSURE' && Number(values.seconds) > longest,
      )
      return stage.watchesPauses && !mayHide && !own.some(({ isOpen }) => isOpen) ? longest : null
    },
  },
  recovery: {
    title: 'recovery',
    description:
      'longest time from a command of `during` until the rate and the p99 are back at their level before it and stay there',
    unit: 's',
    better: 'lower',
    takesWorst: true,
    isSecondary: true,
    resolution: 1,
    atLeast: ({ recoveries }, op) => (recoveries === undefined || op !== null ? null : longestSeconds(recoveries)),
    ofStage: whole(({ recoveries }) =>
      recoveries?.every(({ ms, isOpen }) => ms !== null && !isOpen) ? longestSeconds(recoveries) : null,
    ),
    whyUnknown: ({ recoveries = [] }) => {
      const name = recoveries.find(({ ms }) => ms === null)?.name
      if (name === undefined) return 'ended before the load was back at its level. Let it run longer'
      return `has no load to compare before and after "${name}". Leave a few seconds on both sides of each command`
    },
  },
} as const satisfies Readonly<Record<string, Metric>>

/** In the order in which results list them. A key keeps the place of its first mention. */
export const METRICS = {
  ...COMMON_METRICS,
  ...(Object.assign({}, ...FINDINGS.map((kind) => (kind.isAfterPauses ? {} : kind.metrics))) as object),
  ...PAUSE_METRICS,
  ...KIND_METRICS,
}

export type MetricName = keyof typeof METRICS

/** Undefined for a metric of a later release. */
export function metricOf(name: string): Metric | undefined {
  return Object.hasOwn(METRICS, name) ? METRICS[name as MetricName] : undefined
}

const ADD: Readonly<Record<NonNullable<Metric['agents']>, (values: readonly number[]) => number>> = {
  sum,
  mean: (values) => ADD.sum(values) / values.length,
  max: (values) => Math.max(...values),
}

/**
 * All values that an iteration has. `together`: its operations as one, if it has several. `reported`: `StageResult.metrics` of
 * each agent.
 */
export function readingsOf(
  stage: Measured<StageSummary>,
  together: Figures | null,
  reported: readonly Readonly<Record<string, number>>[] = [],
): Reading[] {
  const each = stage.ops.map((figures) => ({ op: figures.op, figures }))
  return Object.entries<Metric>(METRICS).flatMap(([name, { unit, ofOp, ofStage, agents }]) =>
    [{ op: null, figures: together }, ...each].flatMap(({ op, figures }) => {
      const values = op === null ? reported.flatMap((own) => own[name] ?? []) : []
      const added = agents === undefined || values.length === 0 ? null : ADD[agents](values)
      const hasOps = figures !== null && figures.count + figures.errors > 0
      const value = (hasOps ? ofOp?.(figures) : null) ?? ofStage?.(stage, op) ?? added
      return value === null || !Number.isFinite(value) ? [] : [{ name, op, value, unit }]
    }),
  )
}

/** The value for one operation. Without one: the value of all together, or else that of the only operation that has one. */
export function readingIn(readings: readonly Reading[], name: string, op: string | null = null): Reading | undefined {
  const named = readings.filter((one) => one.name === name)
  const ops = named.filter((one) => countsInTotals(one.op ?? ''))
  const { ofOp, atLeast } = metricOf(name) ?? {}
  // An operation whose pause never ended has no value, and the pause of another one must not stand for it.
  const stands = op === null && atLeast === undefined && (ops.length === 1 || ofOp === undefined)
  return named.find((one) => one.op === op) ?? (stands ? ops[0] : undefined)
}
