/** The table of metrics. A row here reaches the terminal, the page, summary.json, `expect`, comparisons and /metrics. Pure. */

import { sum } from '../shared/numbers.ts'
import type { Reading, Unit } from './answer-schema.ts'
import type { Figures, StageSummary } from './summary-schema.ts'

/** An iteration, before anything is concluded from it. */
export type Measured = Omit<StageSummary, 'metrics'>

export interface Metric {
  /** As in "p99 below 10 ms". */
  readonly title: string
  readonly description: string
  readonly unit: Unit
  readonly better: 'higher' | 'lower'
  /** Its value for one operation or for all together. Every stage with operations has these; its kind says which count. */
  readonly ofOp?: (figures: Figures) => number | null
  /** Its value for one operation or, with null, for the stage. Every stage that has a value is judged by it. */
  readonly ofStage?: (stage: Measured, op: string | null) => number | null | undefined
  /** Instead of these: agents report it in `StageResult.metrics`, and this says how their values add up. */
  readonly agents?: 'sum' | 'mean' | 'max'
  /** Of several iterations, the worst one counts instead of the median. */
  readonly takesWorst?: true
  /** Although a stage has a value, it is only judged by it if its kind says so. */
  readonly isSecondary?: true
}

function latency(title: string, description: string, key: keyof Figures & `${string}Us`): Metric {
  return { title, description, unit: 'us', better: 'lower', ofOp: (one) => (one.count === 0 ? null : one[key]) }
}

/** For a value that the stage has only as a whole. */
function whole(read: (stage: Measured) => number | null | undefined): NonNullable<Metric['ofStage']> {
  return (stage, op) => (op === null ? read(stage) : null)
}

const percent = (share: number | null | undefined): number | null => (share == null ? null : 100 * share)

export const METRICS = {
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
  checkpoint: {
    title: 'time per checkpoint',
    description: 'time until the slowest rank has saved (`put`) or read (`get`) its part of a checkpoint',
    unit: 's',
    better: 'lower',
    ofStage: ({ checkpoint }, op) => (checkpoint?.op === op && checkpoint.isComplete ? checkpoint.seconds : null),
  },
  accelerators: {
    title: 'accelerators fed',
    description: 'number of accelerators if they were as busy as `pace` needs, else 0',
    unit: 'count',
    better: 'higher',
    takesWorst: true,
    ofStage: whole(({ accelerators: all }) => (all?.busy == null ? null : all.isFed ? all.count : 0)),
  },
  busy: {
    title: 'accelerators busy',
    description: 'share of the time that accelerators computed',
    unit: '%',
    better: 'higher',
    takesWorst: true,
    ofStage: whole(({ accelerators }) => percent(accelerators?.busy)),
  },
  prefix_load: {
    title: 'time to load a prefix',
    description: '99th percentile of the time to load a prefix of a KV cache from the storage',
    unit: 'us',
    better: 'lower',
    ofStage: whole(({ kvCache }) => (kvCache?.prefixes.count ? kvCache.prefixes.p99Us : null)),
  },
  hits: {
    title: 'cache hits',
    description: 'share of the blocks that a KV cache had, in memory or on the storage',
    unit: '%',
    better: 'higher',
    ofStage: whole(({ kvCache }) => percent(kvCache?.hitShare)),
  },
  pause: {
    title: 'longest pause',
    description:
      'longest time in which operations waited or failed and none succeeded; unknown if the stage ends in a pause, or may hide a longer one',
    unit: 's',
    better: 'lower',
    takesWorst: true,
    isSecondary: true,
    ofStage: ({ watchesPauses, pauses, diagnostics }, op) => {
      const own = pauses.filter((pause) => op === null || pause.op === op)
      const longest = Math.max(0, ...own.map(({ ms }) => ms)) / 1000
      const mayHide = diagnostics.some(
        ({ code, values }) => code === 'PAUSE_UNSURE' && Number(values.seconds) > longest,
      )
      return watchesPauses && !mayHide && !own.some(({ isOpen }) => isOpen) ? longest : null
    },
  },
  stale: {
    title: 'stale data',
    description: 'longest time for which a read returned old data after its reader had heard of a newer version',
    unit: 's',
    better: 'lower',
    takesWorst: true,
    ofStage: whole(({ integrity }) => integrity && integrity.staleMsMax / 1000),
  },
  lost: {
    title: 'objects lost or corrupt',
    description: 'number of objects that the audit of an integrity stage found lost or corrupt',
    unit: 'count',
    better: 'lower',
    takesWorst: true,
    ofStage: whole(({ integrity }) => (integrity?.unchecked === 0 ? integrity.lost + integrity.corrupt : null)),
  },
} as const satisfies Readonly<Record<string, Metric>>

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
  stage: Measured,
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
  // A sync of fio belongs to the writes before it.
  const ops = named.filter((one) => one.op !== 'sync')
  const stands = op === null && (ops.length === 1 || metricOf(name)?.ofOp === undefined)
  return named.find((one) => one.op === op) ?? (stands ? ops[0] : undefined)
}
