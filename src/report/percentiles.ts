/** The figures of a measurement that people get to see. Pure. */

import { ofMainLoad, type Reading, readingIn, type StageSummary } from '../criteria/mod.ts'
import { areTooFew } from '../shared/few-operations.ts'
import { sum } from '../shared/numbers.ts'
import { countsInTotals } from '../work/operations.ts'

/** Returns a figure of a measurement, unless it is a percentile that all its runs together have too few operations for. */
export function tellingReading(
  { metrics, results }: { readonly metrics: readonly Reading[]; readonly results: readonly StageSummary[] },
  metric: string,
  op: string | null = null,
): Reading | undefined {
  const count = timedCount(results.map(ofMainLoad), op)
  return areTooFew(metric, [{ count }]) ? undefined : readingIn(metrics, metric, op)
}

/** Returns how many operations of these iterations have a latency. `op`: null for all that count in totals. */
export function timedCount(results: readonly StageSummary[], op: string | null): number {
  const own = results.flatMap(({ ops }) => ops).filter((one) => (op === null ? countsInTotals(one.op) : one.op === op))
  return sum(own, ({ count, unanswered = 0 }) => count + unanswered)
}
