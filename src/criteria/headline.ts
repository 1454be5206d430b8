/** Chooses the headline of a stage: the one value that answers what the stage asks. Pure. */

import { sum } from '../shared/numbers.ts'
import { countsInTotals } from '../work/operations.ts'
import type { AnswerPoint, Reading } from './answer-schema.ts'
import { FINDINGS, type KindValues } from './kinds/table.ts'
import { metricOf, readingIn } from './metrics.ts'
import { isCurve, type MetricExpectation } from './outline.ts'
import { ofMainLoad } from './own-loads.ts'
import { tellingReading } from './percentiles.ts'
import type { StageSummary } from './summary-schema.ts'

/** From this mean size of an operation, people ask for the throughput. */
const LARGE_BYTES = 128 * 1024

/** A point of an answer, with the iterations that its metrics are made from. */
interface Measured extends Pick<AnswerPoint, 'metrics' | 'steps'> {
  readonly results: readonly StageSummary[]
}

/**
 * Chooses a stage's headline figure from the metrics of `point`: the metric of the first limit in `expect`; else the kind's own metric;
 * else the mean latency for one lane or a fixed rate, unless the steps make a load curve; else the throughput for large operations; else
 * the first of `main` with a value. Undefined if none has one. Only a limit makes a headline of a percentile with too few times.
 * `main`: the metrics that the stage is judged by.
 */
export function headlineOf(
  point: Measured,
  main: readonly string[],
  expect: readonly MetricExpectation[],
): Reading | undefined {
  const asked = firstExpected(expect)
  const results = point.results.map(ofMainLoad)
  const [own = 'ops'] = main
  const usual = [
    ...(metricOf(own)?.ofOp === undefined ? [own] : []),
    ...(!isCurve(point.steps) && results.every(isMeasurement) && asksForLatency(results) ? ['mean'] : []),
    ...(isLarge(results) ? ['throughput'] : []),
    ...main,
  ]
  const judged = asked && readingIn(point.metrics, asked.metric, asked.op)
  return judged ?? usual.flatMap((metric) => tellingReading(point, metric) ?? [])[0]
}

/**
 * Tells whether an iteration's speed is worth reporting. False for a kind of stage whose operations only test that the storage is correct.
 */
export function isMeasurement(stage: KindValues): boolean {
  return !FINDINGS.some((kind) => kind.isNoMeasurement?.(stage))
}

/** Returns the limit of `expect` that comes first in the plan; undefined if there is none. */
export function firstExpected(expect: readonly MetricExpectation[]): MetricExpectation | undefined {
  return expect.find(({ isFirst }) => isFirst) ?? expect[0]
}

/** How fast the stage was: its throughput for large operations, else its operations per second. */
export function speedOf({ metrics, results }: Measured): Reading | undefined {
  return readingIn(metrics, isLarge(results.map(ofMainLoad)) ? 'throughput' : 'ops')
}

function asksForLatency(results: readonly StageSummary[]): boolean {
  const agents = results.flatMap((one) => one.agents).filter(({ ops }) => ops.length > 0)
  return agents.length > 0 && agents.every(({ lanes, latencyFrom }) => lanes === 1 || latencyFrom === 'intended_start')
}

/**
 * Tells whether the operations of these iterations have a mean size of at least 128 KiB. People then ask for the throughput, and not for
 * operations per second.
 */
export function isLarge(
  results: readonly { readonly ops: readonly Pick<StageSummary['ops'][number], 'op' | 'count' | 'bytes'>[] }[],
): boolean {
  const ops = results.flatMap((one) => one.ops).filter(({ op }) => countsInTotals(op))
  return sum(ops, ({ bytes }) => bytes) / sum(ops, ({ count }) => count) >= LARGE_BYTES
}
