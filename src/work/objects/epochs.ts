import type { ExecuteWork } from '../types.ts'

/** Whether healthy agents surely reach each object or block. An epoch with a time limit may end anywhere. */
export function isWholeEpoch({ isEpoch, durationMs }: Pick<ExecuteWork, 'isEpoch' | 'durationMs'>): boolean {
  return isEpoch === true && durationMs === null
}
