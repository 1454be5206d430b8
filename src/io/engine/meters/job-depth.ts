/** Says if the storage didn't get the depth of a workload's jobs. */

import { kindOf, supports } from '../../../shared/schemes.ts'
import { isPaced, urisOf } from '../../../work/lanes/lane-plan.ts'
import { withoutNeighbour } from '../../../work/lanes/neighbour.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { JUDGED_SECONDS_MIN } from '../../../work/results/evidence.ts'
import type { ExecuteWork, StageResult } from '../../../work/types.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import type { Launched } from '../../lanes/launched.ts'
import { workedSeconds } from './gauge.ts'
import { jobEndNotes } from './job-ends.ts'
import { busyShareOf, cpuLimits, lowBusyShare } from './warnings.ts'

/** On a fast disk, a job's thread needs up to a third of the time to replace the requests that have ended. */
const DEPTH_SHARE_MIN = 0.6

/** Returns the notes on a workload's jobs: that they ended at different times, and that the storage didn't get their depth. */
export function jobNotes(work: ExecuteWork, launched: Launched, result: StageResult): (AgentCause | null)[] {
  const ofEnds = jobEndNotes(work, launched, result)
  return [...ofEnds, depthNote(work, launched, result, ofEnds.length > 0)]
}

/**
 * Returns a note if a workload's jobs on files didn't reach their queue depth, or only got it through threads or the page cache; null
 * otherwise.
 */
function depthNote(
  work: ExecuteWork,
  { assignments, boards }: Launched,
  result: StageResult,
  haveEndedApart: boolean,
): AgentCause | null {
  const { stats, seconds, measuring, status } = result
  const uris = urisOf(withoutNeighbour(work)).filter((uri) => kindOf(uri) === 'files')
  if (work.jobs === undefined || uris.length === 0 || stats.every(({ count }) => count === 0)) return null

  if (assignments.some(({ inJob }, lane) => inJob.depth > 1 && boards[lane]?.head[HEAD.IN_RING] !== 1)) {
    return causeOf(uris.every((uri) => supports(uri, 'direct')) ? 'DEPTH_BY_THREADS' : 'DEPTH_INTO_CACHE', {})
  }

  // At a fixed rate, lanes wait on purpose. The time of failed operations isn't known.
  const hasFailures = status !== 'ok' || stats.some(({ errors }) => errors > 0)
  if (isPaced(work) || hasFailures || seconds < JUDGED_SECONDS_MIN || measuring.lanes < 2) return null

  // With a fixed amount of work, the lanes of a fast drive end before those of a slow one.
  const hasGroups = new Set(work.ops.map(({ laneGroup }) => laneGroup)).size > 1
  if (hasGroups && (work.isEpoch === true || work.opsMax !== null)) return null

  const share = busyShareOf(work, result)
  if (share >= DEPTH_SHARE_MIN) return null

  // A lane without work doesn't wait for its job's thread.
  const hadWork = lowBusyShare(result, workedSeconds(boards, result.endedAt), DEPTH_SHARE_MIN) !== null
  if (!hadWork && haveEndedApart) return null

  // More jobs bring more threads. They only help lanes that share one, and only if CPUs are free.
  const sharesThreads = assignments.some(({ inJob }) => inJob.depth > 1)
  const areJobsTheLimit = hadWork && sharesThreads && work.pace === undefined && cpuLimits(result).length === 0
  return causeOf('DEPTH_NOT_REACHED', {
    reached: Number((share * measuring.lanes).toFixed(1)),
    lanes: measuring.lanes,
    ...(areJobsTheLimit && { limit: 'jobs' }),
  })
}
