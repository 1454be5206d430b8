/** A listing of nothing is fast, so a mistyped path would look like good storage. Pure. */

import { kindOf } from '../../../shared/schemes.ts'
import { listsNames } from '../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { ExecuteWork, StageResult } from '../../../work/types.ts'
import { entryTotalOf } from '../../lanes/counters/entry-totals.ts'
import type { Job } from '../../lanes/jobs.ts'

/**
 * Returns the warning EMPTY_LISTINGS, with a count, for each listing op of a workload that has found no names at least once. In a replay,
 * it only warns if all listings were empty.
 */
export function emptyListings(
  { stats }: StageResult,
  { ops }: ExecuteWork,
  job: Pick<Job, 'entryTotals' | 'logPart'>,
): AgentCause[] {
  return ops.flatMap(({ op, uris: [uri = ''] }, position) => {
    if (!listsNames(op) || kindOf(uri) === 'nothing') return []

    // The operations of a log belong to no entry, and the recorded program may have listed some empty folders too.
    const ofLog = stats.find((row) => row.op === op && row.names === 0)?.count ?? 0
    const count = job.logPart === null ? entryTotalOf(job, position) : ofLog
    return count === 0 ? [] : causeOf('EMPTY_LISTINGS', { uri, count })
  })
}
