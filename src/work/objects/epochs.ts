/** Says whether an epoch covers all its objects. Pure. */

import type { ExecuteWork } from '../types.ts'

/**
 * Tells whether a stage is an epoch without a time limit, in which healthy agents surely reach each object or block. An epoch with a time
 * limit may end anywhere.
 */
export function isWholeEpoch({ isEpoch, durationMs }: Pick<ExecuteWork, 'isEpoch' | 'durationMs'>): boolean {
  return isEpoch === true && durationMs === null
}
