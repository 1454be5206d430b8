/** Limits on the worst in results of format 5, whose totals lack the work of lost processes. Pure. */

import {
  type LimitCause,
  lacksBeginning,
  type MetricExpectation,
  metricOf,
  type StageSummary,
} from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { countsInTotals } from '../../work/operations.ts'
import type { Evidence } from './iteration.ts'

/** The metrics that replaced processes have told, and what each millisecond of a hidden pause adds to them. */
const PER_HIDDEN_MS: Readonly<Record<string, number>> = { pause: 0.001, max: 1000, errors: 0 }

/**
 * Returns `evidence`, or a worse value for `max` or `errors` that includes the work of processes that were lost and replaced. The totals of
 * format 5 lack that work. The timeline has their pauses.
 */
export function withReplaced(
  evidence: Evidence,
  { metric, op }: MetricExpectation,
  all: readonly StageSummary[],
): Evidence {
  if (metric !== 'max' && metric !== 'errors') return evidence
  let worst = evidence
  for (const { name, ops, replaced } of all) {
    const rows = !replaced?.ops.length ? [] : [...ops, ...replaced.ops].filter((one) => (op ?? one.op) === one.op)
    for (const own of Map.groupBy(rows, (one) => countsInTotals(one.op) || one.op).values()) {
      const share = sum(own, ({ errors }) => errors) / sum(own, ({ count, errors }) => count + errors)
      const value = metric === 'max' ? Math.max(...own.map(({ maxUs }) => maxUs)) : 100 * share
      if (value > (worst.value ?? 0)) worst = { ...evidence, value, worstIn: all.length > 1 ? name : undefined }
    }
  }
  return worst
}

/**
 * Returns why a limit on a worst value, such as `max` or `pause`, is unchecked in results up to format 5: the worst may have happened at a
 * time that no process has watched. Undefined if there is no such doubt.
 */
export function unwatchedIn(
  { metric, op, limit }: MetricExpectation,
  all: readonly StageSummary[],
): LimitCause | undefined {
  const perMs = PER_HIDDEN_MS[metric]
  const causeIn = (result: StageSummary): LimitCause | [] => {
    const { name: iteration, replaced, unseen } = result
    if (unseen !== undefined) return []
    if (replaced === undefined || perMs === undefined)
      return lacksBeginning(result) ? { code: 'LIMIT_LACKS_BEGINNING', values: { iteration } } : []
    if (replaced.mayHideMs === null) return { code: 'LIMIT_UNWATCHED', values: { iteration } }
    if (metric === 'max' && replaced.ops.some((one) => (op ?? one.op) === one.op && one.unanswered > 0))
      return { code: 'LIMIT_TIMED_OUT', values: { iteration } }
    const missed = perMs * replaced.mayHideMs
    return missed > limit ? { code: 'LIMIT_MAY_HIDE', values: { iteration, missed } } : []
  }
  return metricOf(metric)?.takesWorst ? all.flatMap(causeIn)[0] : undefined
}
