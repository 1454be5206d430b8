/** Warns of loads that measure something else than their plans suggest. */

import { fileSystemKind } from '../../../shared/file-systems.ts'
import { kindOf, localPath } from '../../../shared/schemes.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { placesOf } from '../../../work/objects/glob.ts'
import { listsNames } from '../../../work/operations.ts'
import { type AgentCause, causeOf, withCauses } from '../../../work/results/causes.ts'
import type { ExecuteWork, StageResult } from '../../../work/types.ts'
import { entryTotalOf } from '../../lanes/counters/entry-totals.ts'
import type { Job, LoadObjects } from '../../lanes/jobs.ts'
import type { LaunchedJob } from '../../lanes/launched.ts'
import { mountOf } from '../../stores/mounts.ts'
import { objectsIn } from './supply.ts'

/** A load that lasts for this share of its duration needs no note. */
const WHOLE_SHARE = 0.95

/**
 * Adds warnings to the result of a load with a fixed amount of work: if it has fewer operations than lanes, if its time limit left work
 * undone, or if its work ran out well before its duration.
 */
export function withEndWarnings(
  result: StageResult,
  work: ExecuteWork,
  { epochLength, lanes }: Pick<LaunchedJob, 'epochLength' | 'lanes'>,
): StageResult {
  const planned = epochLength ?? work.opsMax
  if (planned === null || result.status !== 'ok') return result

  const { durationMs, hasTimeLimit, versionedOpsMax, ops } = work
  // Results and epochs count each object of a batch, and `opsMax` counts the batch once.
  const batch = Math.max(...ops.map((op) => op.batch ?? 1))
  const requests = epochLength === undefined ? planned : Math.ceil(planned / batch)
  const done = result.stats.reduce((sum, { count, errors }) => sum + count + errors, 0)

  const ended =
    requests < lanes ? withCauses(result, [causeOf('TOO_FEW_FOR_DEPTH', { count: requests, lanes })]) : result
  if (durationMs === null || work.opsMax === versionedOpsMax) return ended

  const duration = durationMs / 1000
  const isEarly = result.seconds < WHOLE_SHARE * duration
  if (hasTimeLimit && !isEarly && done < planned) {
    return withCauses(ended, [causeOf('TIME_ENDS_LOAD', { duration, left: planned - done })])
  }
  if (isEarly && done >= planned) {
    const seconds = Number(result.seconds.toPrecision(2))
    return withCauses(ended, [causeOf('WORK_ENDS_LOAD', { seconds, duration, count: done })])
  }
  return ended
}

/**
 * Returns the warning EMPTY_LISTINGS, with a count, for each listing op of a workload that has found no names at least once. In a replay,
 * it only warns if all listings were empty. A listing of nothing is fast, so a mistyped path would look like good storage.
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

/**
 * Returns a warning if a shared load uses too few files on a parallel file system that puts each file on one target by default: if the
 * lanes of one agent share a single file, or if there are fewer files than agents. It may then measure only one target.
 */
export function stripeNotes({ context, sources, listings }: LoadObjects, work: ExecuteWork): AgentCause[] {
  const hasOwnFiles = work.sharing === 'isolated' || listings.some(({ isDealt }) => isDealt)
  const isShared = context.agents.length > 1 ? !hasOwnFiles : work.concurrency > 1
  if (!isShared) return []

  const filesMin = Math.max(2, context.agents.length)
  const onFewFiles = work.ops.filter((op, at) => blockOf(op) > 0 && objectsIn(sources[at], listings) < filesMin)
  const folder = onFewFiles
    .flatMap(placesOf)
    .flatMap((uri) => localPath(uri) ?? [])
    .find((path) => fileSystemKind(mountOf(resolvePath(path))?.fileSystem ?? '').hasOneStripe)

  return folder === undefined ? [] : [causeOf('ONE_STRIPE', { folder })]
}
