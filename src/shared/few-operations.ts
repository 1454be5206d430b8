/** A percentile needs enough operations: the p99 of 40 is only their maximum. Views for people leave it out, and files keep it. Pure. */

import { sum } from './numbers.ts'

interface Counted {
  readonly count: number
  readonly unanswered?: number | undefined
}

/** With fewer operations, none lies above the percentile. The page's script reads this too, so it isn't in the table of metrics. */
const OPS_MIN: Readonly<Record<string, number>> = { p50: 2, p90: 10, p95: 20, p99: 100, p999: 1000 }

/** Tells whether `metric` is a percentile that these operations together are too few for. */
export function areTooFew(metric: string, ops: readonly Counted[]): boolean {
  return sum(ops, ({ count, unanswered = 0 }) => count + unanswered) < (OPS_MIN[metric] ?? 0)
}
