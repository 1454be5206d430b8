/** Launches the lanes of a workload with the meters around them, and runs them to their end. */

import { leavesTrail } from '../../../work/inventory/blocks/trails.ts'
import { writesOnce } from '../../../work/inventory/rewrites.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { causeOf } from '../../../work/results/causes.ts'
import type { ExecuteWork, RunOptions, StageResult } from '../../../work/types.ts'
import type { LaneStage } from '../../engine/arming/lane-stage.ts'
import { watchTouches } from '../../engine/arming/touch-watch.ts'
import { type Halfway, progressIn } from '../../engine/meters/backlog.ts'
import { type CacheEvidenceWatch, watchCacheEvidence } from '../../engine/meters/cache-evidence.ts'
import { totalsOf } from '../../engine/meters/gauge.ts'
import { pacedGroups } from '../../engine/meters/load-warnings.ts'
import { watchDirectReads } from '../../engine/meters/own-caches.ts'
import { type WriteLayout, withReached } from '../../engine/meters/reached-blocks.ts'
import { withAmendedEditions } from '../../engine/running/editor.ts'
import { compute } from '../../engine/tasks/run-task.ts'
import { takenBy } from '../../lanes/counters/allowances.ts'
import { newEntryTotals } from '../../lanes/counters/entry-totals.ts'
import { newPutProgress } from '../../lanes/counters/put-progress.ts'
import { newWriteProgress } from '../../lanes/counters/write-progress.ts'
import type { Listing, LoadFiles } from '../../lanes/jobs.ts'
import type { Launched, LaunchedJob } from '../../lanes/launched.ts'
import { newCursors } from '../../lanes/load/piles.ts'
import { untilComputed } from '../accelerators/measure.ts'
import { acceleratorMemory } from '../accelerators/pace.ts'
import { newGatewayLoads } from './least-connections.ts'
import { loadPathOf } from './load-path.ts'
import { completeResult, type Measured } from './load-result.ts'
import type { MissedObjects } from './missed-objects.ts'
import { stripeNotes, withEndWarnings } from './notes.ts'
import { jobsOfAgent, reopenNotes } from './open-files.ts'
import { logPartOf, sourcesOf, type Workload } from './workload.ts'
import { writesOf } from './writes.ts'

/** Lanes that wait for their start. */
export interface LaunchedLoad extends Omit<Measured, 'halves'> {
  readonly stage: LaneStage
  /** This agent's operations if the stage is an epoch; otherwise 0. */
  readonly epochLength: number
  readonly writeLayouts: readonly WriteLayout[]
  readonly cacheEvidence: CacheEvidenceWatch
}

/** Gives the lanes their job, so that they only wait for the start. Throws IoError. */
export async function launchLoad(
  workload: Workload,
  listings: readonly Listing[],
  stage: LaneStage,
): Promise<LaunchedLoad> {
  const { work } = workload
  const { runtime, context, warnings } = stage
  const supply = { context, sources: sourcesOf(workload), listings, logPart: logPartOf(workload) }

  const epochLength = await measureEpoch(supply, work, stage)
  const addTouches = await watchTouchesOf(workload, supply, stage)
  warnings.push(...stripeNotes(supply, work))
  const leavesTrails = work.ops.some((op) => leavesTrail(op, work))
  const writeLayouts = leavesTrails ? await compute(runtime, 'writeLayouts', supply, work) : []

  await stage.expect(await writesOf(work, supply))
  const launched = await launchLanes(workload, supply, epochLength, stage)
  warnings.push(...reopenNotes(launched.job, work))

  const judgeReads = watchDirectReads(urisOf(work))
  const cacheEvidence = watchCacheEvidence(loadPathOf(work, launched.job), runtime.mounts)
  return { stage, workload, launched, epochLength, writeLayouts, addTouches, judgeReads, cacheEvidence }
}

/** Starts the lanes, and returns the complete result when they have ended. `missed` then asks for the objects that they didn't find. */
export async function runLoad(load: LaunchedLoad, options: RunOptions, missed: MissedObjects): Promise<StageResult> {
  const { workload, launched, writeLayouts } = load
  const { work } = workload

  const result = await watchLanes(load, options)
  await untilComputed(result, options.signal)
  if (workload.kind === 'objects' || workload.kind === 'script') await missed.afterLoad(launched, result, options)
  return withReached(withEndWarnings(result, work, launched.job), writeLayouts, work, launched.job)
}

async function watchLanes(load: LaunchedLoad, options: RunOptions): Promise<StageResult> {
  const { stage, workload, launched, epochLength, cacheEvidence } = load
  const { work } = workload
  const signal = withDeviceLoss(options.signal, workload)
  stage.runtime.listings.release(stage.context.sequence)

  // At a fixed rate, the progress at half time shows whether the backlog grows.
  let halves: readonly Halfway[] = []
  const onHalfway = (leftMs: number): void => {
    halves = pacedGroups(launched).map(({ boards }) => ({ ...progressIn(boards), leftMs }))
  }
  const done = (seconds: number): number | null => shareDone(seconds, work, launched, epochLength)
  const rules = { done, load: work, cacheEvidence, onHalfway }

  const complete = (watched: StageResult): StageResult => completeResult(watched, { ...load, halves }, options)
  return complete(await stage.watch(launched, withAmendedEditions({ ...options, signal }, complete), rules))
}

/** Returns a signal that also ends the load if a raw device is no longer held. Throws if one is lost already. */
function withDeviceLoss(signal: AbortSignal, workload: Workload): AbortSignal {
  if (workload.kind !== 'devices') return signal

  const { lost } = workload.devices
  lost.throwIfAborted()
  return AbortSignal.any([signal, lost])
}

/** Returns the number of this agent's operations in an epoch, and warns of the ends of files that it leaves out. 0 if it isn't an epoch. */
async function measureEpoch({ sources, listings }: LoadFiles, work: ExecuteWork, stage: LaneStage): Promise<number> {
  if (work.isEpoch !== true || sources.length === 0) return 0

  const { runtime, context, warnings } = stage
  const job = { context, sources, listings, lanes: 1 }
  const { length, leftOut } = await compute(runtime, 'measureEpoch', job, work)
  for (const [position, { op, name = op }] of work.ops.entries()) {
    const bytes = leftOut[position] ?? 0
    if (bytes > 0) warnings.push(causeOf('FILE_ENDS_LEFT_OUT', { entry: name, bytes }))
  }
  return length
}

/** Returns a function that adds to a result which data the load has touched. Nothing is added on raw devices. */
async function watchTouchesOf(
  workload: Workload,
  supply: LoadFiles,
  stage: LaneStage,
): Promise<Measured['addTouches']> {
  if (workload.kind === 'devices') return (result) => result

  const { work } = workload
  const hasDropFailed = stage.warnings.some(({ code }) => code === 'CACHE_NOT_DROPPED')
  // Nothing drops the files of a log.
  const isDropped = work.dropsCache === true && work.loggedOps == null && !hasDropFailed
  return await watchTouches(supply, work, isDropped, stage.runtime)
}

function launchLanes(workload: Workload, supply: LoadFiles, epochLength: number, stage: LaneStage): Promise<Launched> {
  const { work } = workload
  const jobs = jobsOfAgent(supply, work)
  const ownParts = (lanes: number): Partial<LaunchedJob> => ({
    variant: variantOf(workload, stage),
    cursors: newCursors(work.ops.length, lanes),
    gateways: newGatewayLoads(work),
    entryTotals: newEntryTotals(work.ops.length),
    putProgress: newPutProgress(work, lanes),
    writeProgress: newWriteProgress(work, Math.min(lanes, jobs?.most ?? lanes)),
    sources: supply.sources,
    readsMixedFiles: readsMixedFiles(workload),
    listings: supply.listings,
    epochLength: work.isEpoch === true ? epochLength : undefined,
    logPart: supply.logPart,
    accelerators: work.pace === undefined ? null : acceleratorMemory(work.pace, lanes),
  })
  return stage.launch(work, ownParts, jobs)
}

/** Returns the variant of the contents that the lanes write or expect. See `Job.variant`. */
function variantOf(workload: Workload, { runtime, context }: LaneStage): number | undefined {
  if (writesOnce(workload.work)) return runtime.variants.of(context)
  return workload.kind === 'script' ? workload.script.variant : undefined
}

function readsMixedFiles(workload: Workload): boolean {
  if (workload.kind === 'objects') return workload.resolved.readsMixedFiles
  return workload.kind === 'devices' && workload.devices.readsMixedFiles
}

/** Returns the share of the stage that is done after some seconds, 0..1: that of the limit which is nearest. Null if it has no end. */
function shareDone(seconds: number, work: ExecuteWork, launched: Launched, epochLength: number): number | null {
  const { durationMs, warmupMs, opsMax, isEpoch } = work
  const { job, boards, assignments } = launched
  const ms = seconds * 1000
  const byTime = durationMs === null ? 0 : ms / (durationMs + warmupMs)

  if (job.logPart !== null || isEpoch === true) {
    const { ops, errors } = totalsOf(boards)
    const length = job.logPart === null ? epochLength : job.logPart.count
    return length === 0 ? 1 : Math.min(1, Math.max(byTime, (ops + errors) / length))
  }
  if (durationMs === null && opsMax === null) return null

  // The operations only count after the warm-up. Their pace so far says how long the whole stage will take.
  const taken = opsMax === null ? 0 : takenBy(assignments) / opsMax
  const measuredMs = ms - warmupMs
  const byOps = taken === 0 || measuredMs <= 0 ? 0 : ms / (warmupMs + measuredMs / taken)
  return Math.min(1, Math.max(byTime, byOps))
}
