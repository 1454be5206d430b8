/** The figures of a measurement that people get to see. Pure. */

import { areTooFew } from '../shared/few-operations.ts'
import { sum } from '../shared/numbers.ts'
import { countsInTotals } from '../work/operations.ts'
import type { Reading } from './answer-schema.ts'
import { metricOf, readingIn } from './metrics.ts'
import { ofMainLoad } from './own-loads.ts'
import type { StageSummary } from './summary-schema.ts'

/** Returns a figure of a measurement, unless it is a percentile that all its runs together have too few values for. */
export function tellingReading(
  { metrics, results }: { readonly metrics: readonly Reading[]; readonly results: readonly StageSummary[] },
  metric: string,
  op: string | null = null,
): Reading | undefined {
  const count = countBehind(metric, results.map(ofMainLoad), op)
  return hasTooFew(metric, [{ count }]) ? undefined : readingIn(metrics, metric, op)
}

/** Returns how many times these iterations have for a metric. Mostly, each operation `op` has one; null stands for all that count in totals. */
export function countBehind(metric: string, results: readonly StageSummary[], op: string | null): number {
  const countIn = metricOf(metric)?.countIn
  if (countIn !== undefined) return sum(results, countIn)

  const own = results.flatMap(({ ops }) => ops).filter((one) => (op === null ? countsInTotals(one.op) : one.op === op))
  return sum(own, ({ count, unanswered = 0 }) => count + unanswered)
}

/** Tells whether a metric of any kind is a percentile that these counts together are too few for. */
export function hasTooFew(metric: string, counts: readonly { readonly count: number }[]): boolean {
  return areTooFew(metricOf(metric)?.percentile ?? metric, counts)
}
