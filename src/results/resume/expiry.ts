/** Tells what expired credentials can explain, because they are no fault of the storage. Pure. */

import type { Cause, StageSummary } from '../../criteria/mod.ts'

/**
 * Tells whether expired credentials could explain a cause: errors, or a pause that never ends. A pause that had ended before was the
 * storage's.
 */
export function isOfExpiry({ check, values }: Cause): boolean {
  return check === 'no_errors' || (check === 'no_pause' && Boolean(values.isOpen))
}

/**
 * Tells whether expired credentials could explain a missed limit: always for `errors`, and for `pause` if each pause and outage that ended
 * was shorter than `limit` seconds. Never for other metrics, so slow operations that had succeeded still count.
 */
export function excusesLimit(metric: string, limit: number, { pauses, partialOutages = [] }: StageSummary): boolean {
  if (metric === 'errors') return true
  return metric === 'pause' && [...pauses, ...partialOutages].every(({ isOpen, ms }) => isOpen || ms / 1000 < limit)
}
