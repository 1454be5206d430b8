/** Says how much of a stage's load reached the storage, so far as that is known. Pure. */

import type { StageSummary } from '../results/mod.ts'

/** Below this share, the results are those of memory too. */
const REACHED_MIN = 0.9
/** How exactly shares are measured. */
const TOLERANCE = 0.02

type Reached = Pick<StageSummary, 'fromDevice' | 'toDevice' | 'members'>

/** Storage may read more than it is asked for, so a high share doesn't prove that all data came from there. */
export function storageNotes({ fromDevice }: Reached): string[] {
  if (fromDevice === null || fromDevice < REACHED_MIN) return []
  const part = fromDevice > 1 - TOLERANCE ? 'as much data as was read' : `${percent(fromDevice)} of the data read`
  return [`the storage delivered ${part}`]
}

function percent(share: number): string {
  return share > 0 && share < 0.01 ? 'under 1 %' : `${Math.round(100 * share)} %`
}
