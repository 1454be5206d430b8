/** Small helpers for stage results. Pure. */

import { sum } from '../../shared/numbers.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { plainResult } from '../../work/results/result.ts'
import type { OpStats } from '../../work/results/result-schema.ts'
import type { StageResult } from '../../work/types.ts'

/** The result of a stage that couldn't start, because this node can't read the plan or doesn't allow the work. */
export function failedStage(error: unknown, now: number): StageResult {
  const { code, message } = describeFailure(error)
  return { ...plainResult({ startedAt: now, endedAt: now }), status: 'failed', reason: message, code }
}

/**
 * Tells whether a result lacks the end of its stage: it was cancelled, or it is an interim result whose work isn't over or whose figures
 * are unknown. A result that failed for another reason isn't partial.
 */
export function isPartial({ status, code, soFar }: StageResult): boolean {
  if (soFar === undefined || status === 'failed') return code === 'CANCELLED'
  return soFar.isOver !== true || soFar.unknown.includes('figures')
}

/** Adds up the operations, bytes and errors of several kinds of operations. */
export function sumOf(figures: readonly Pick<OpStats, 'count' | 'bytes' | 'errors'>[]) {
  const all = (key: 'count' | 'bytes' | 'errors'): number => sum(figures, (one) => one[key])
  return { ops: all('count'), bytes: all('bytes'), errors: all('errors') }
}
