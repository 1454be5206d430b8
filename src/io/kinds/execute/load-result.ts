/** Adds what only a workload knows to the result of its lanes. The final result and each edition go through the same steps. */

import { IoError, isOverload } from '../../../shared/io-errors.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { type AgentCause, causeOf, withCauses } from '../../../work/results/causes.ts'
import { isUnderWay } from '../../../work/results/editions.ts'
import { failResult } from '../../../work/results/result.ts'
import type { ExecuteWork, RunOptions, StageResult } from '../../../work/types.ts'
import { isRead } from '../../engine/arming/drop-cache.ts'
import type { Halfway } from '../../engine/meters/backlog.ts'
import { headSum, workedSeconds } from '../../engine/meters/gauge.ts'
import { jobNotes } from '../../engine/meters/job-depth.ts'
import { loadWarnings, waitOfLanes } from '../../engine/meters/load-warnings.ts'
import type { watchDirectReads } from '../../engine/meters/own-caches.ts'
import { engineLimits, errorShareFault, withWait } from '../../engine/meters/warnings.ts'
import { takenBy } from '../../lanes/counters/allowances.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import type { Launched } from '../../lanes/launched.ts'
import { withAccelerators } from '../accelerators/measure.ts'
import { emptyListings } from './notes.ts'
import { quotaOf } from './quota.ts'
import { withCounts } from './supply.ts'
import { noteOnVersions } from './versions.ts'
import type { Workload } from './workload.ts'

/** A load, with the meters that have watched it. */
export interface Measured {
  readonly workload: Workload
  readonly launched: Launched
  /** How far each group of lanes with a fixed rate had come in the middle of the stage. Empty before that. */
  readonly halves: readonly Halfway[]
  readonly addTouches: (result: StageResult) => StageResult
  readonly judgeReads: ReturnType<typeof watchDirectReads>
}

/** Returns the result of the lanes with the workload's own figures, warnings and failures. */
export function completeResult(watched: StageResult, measured: Measured, options: RunOptions): StageResult {
  const { workload, launched, halves } = measured
  const { work } = workload
  const { job } = launched

  let result = withVerified(watched, work, launched)
  result = withCauses(result, loadWarnings(launched, watched, halves))
  result = withWait(result, waitOfLanes(launched, result))
  result = withRequests(result, work, launched)

  result = withErrorShareJudged(result, work, options)
  result = withWrongDataNamed(result)
  result = withLostDevice(result, workload)

  result = measured.addTouches(result)
  if (workload.kind === 'script') result = workload.script.measure(result, workload.times)
  result = withAccelerators(result, work, job)
  if (workload.kind === 'objects') result = withCounts(result, work, job)
  result = withLoggedChanges(result, workload)
  result = { ...result, ...quotaOf(work, job) }
  return withCauses(result, notesOn(result, measured))
}

/** Adds how much was verified, if this agent verifies any reads. */
function withVerified(result: StageResult, work: ExecuteWork, { job, boards }: Launched): StageResult {
  // Only the log knows whether a replay reads. Paceline doesn't know the contents of its objects, so it verifies none.
  const hasReplayedReads = work.loggedOps != null && result.stats.some(({ op }) => op === 'get')
  const reads = hasReplayedReads || work.ops.some((op) => isOwnOp(op, job.context) && isRead(op))
  if (!work.verify || !reads) return result

  const verified = { reads: headSum(boards, HEAD.VERIFIED), bytes: headSum(boards, HEAD.VERIFIED_BYTES) }
  return { ...result, verified }
}

/** Adds how many requests were answered and throttled, if the stage measures throttling. */
function withRequests(result: StageResult, work: ExecuteWork, { boards }: Launched): StageResult {
  if (work.throttling === undefined) return result

  const requests = { answered: headSum(boards, HEAD.ANSWERS), throttled: headSum(boards, HEAD.THROTTLED_ANSWERS) }
  return { ...result, requests }
}

/** Fails a result with more errors than `max_error_share` allows, or only notes that if the results of all agents must decide. */
function withErrorShareJudged(result: StageResult, work: ExecuteWork, options: RunOptions): StageResult {
  const { errorShareMax } = work
  const fault = errorShareFault(result, errorShareMax, work.throttling?.isLimited === false)
  if (fault === null) return result

  const isOverloaded = work.mayOverload === true && result.failures.every((one) => isOverload(one.class))
  // A part of a load may have more errors than the whole. Then, as after faults and overloads, the results of all agents decide.
  const isJudgedLater = isUnderWay(result) || options.hasFaults?.() === true || isOverloaded
  // A stage that allows no error at all lacks work after one.
  if (!isJudgedLater || !errorShareMax) return failResult(result, new IoError('TOO_MANY_ERRORS', fault))

  // Results judge by this value, so 0.25 must not become 0.3. Only the noise of the multiplication goes.
  const percent = Number((100 * errorShareMax).toPrecision(12))
  return withCauses(result, [causeOf('ERROR_SHARE_EXCEEDED', { percent })])
}

/** Gives a stage with too many errors the code of wrong data, if any of them was that. A higher limit would be the wrong advice. */
function withWrongDataNamed(result: StageResult): StageResult {
  const isWrong = result.code === 'TOO_MANY_ERRORS' && result.failures.some((one) => one.class === 'wrong_data')
  return isWrong ? { ...result, code: 'CORRUPT' } : result
}

/** Fails the result if a raw device is no longer held. That reason replaces any other, such as the cancellation that it has caused. */
function withLostDevice(result: StageResult, workload: Workload): StageResult {
  if (workload.kind !== 'devices' || !workload.devices.lost.aborted) return result
  return failResult({ ...result, status: 'ok' }, workload.devices.lost.reason)
}

/** Tells the inventory what a replay may have changed. */
function withLoggedChanges(result: StageResult, workload: Workload): StageResult {
  const { work } = workload
  if (work.loggedOps == null) return result
  // A trace only uses names of its own.
  if (workload.kind !== 'log') return { ...result, forInventory: { log: { puts: false, changes: [] } } }

  const puts = work.ops.some(({ op }) => op === 'put')
  return { ...result, forInventory: { log: { puts, changes: workload.changes } } }
}

/** Returns what may have limited the load, and what else a reader of its figures must know. */
function notesOn(result: StageResult, { workload, launched, judgeReads }: Measured): (AgentCause | null)[] {
  const { work } = workload
  const { job, boards, assignments } = launched
  const isBurst = workload.kind === 'script' && workload.script.isBurst === true
  const limits = isBurst ? [] : engineLimits(work, result, workedSeconds(boards, result.endedAt))
  return [
    ...limits,
    ...emptyListings(result, work, job),
    noteOnVersions(work, takenBy(assignments)),
    ...jobNotes(work, launched, result),
    judgeReads(result),
  ]
}
