/** What a comparison must know about the release that has measured a run. Pure. */

import type { OfFormat } from './layout.ts'

export interface Counting {
  /** Figures only compare between runs with the same number here. Today's is the highest. */
  readonly generation: number
  /** Its `paceline load` had no jobs, and other gaps for a single rate. */
  readonly hasFormerDefaults: boolean
}

/**
 * The formats that changed how figures are counted. 5: operations without an answer count with their wait, and the worst run counts for
 * `max` and `errors`. 6: a fixed rate has one schedule, and the work of lost processes and operations that were due are in the figures.
 */
const RECOUNTS = [5, 6]

export function countingOf({ format }: OfFormat): Counting {
  return { generation: RECOUNTS.filter((since) => format >= since).length, hasFormerDefaults: format < 9 }
}
