/** What a workload does on its storage before its lanes are launched: it lists its objects, drops cached files, and makes folders. */

import type { Resolved } from '../../../work/inventory/resolve.ts'
import { knownPutsOf } from '../../../work/inventory/tallies.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import type { ArmingOptions, ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import { pathsToRead } from '../../engine/arming/drop-cache.ts'
import type { LaneStage } from '../../engine/arming/lane-stage.ts'
import { type LaneFolder, laneFoldersOf } from '../../engine/listings/lane-folders.ts'
import { deletesIn, foldersFor, type Listed, listingKey } from '../../engine/listings/op-listing.ts'
import { watchListing } from '../../engine/plan/kept-listings.ts'
import type { Gate } from '../../engine/running/gate.ts'
import { locksOfListing } from '../../engine/targets/lock-rules.ts'
import { readsCached } from '../../engine/tasks/read-files.ts'
import { inThread } from '../../engine/tasks/run-task.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { checkListed } from './losses.ts'
import type { MissedObjects } from './missed-objects.ts'
import { checkSupply } from './supply.ts'
import { dropCached } from './workload.ts'

/** A workload whose lanes choose among files or objects. */
export interface ObjectArming {
  readonly work: ExecuteWork
  readonly resolved: Resolved
  readonly stage: LaneStage
  readonly gate: Gate
  readonly missed: MissedObjects
  /** Whether no agent begins its load while another one still arms, or works on the stage before. */
  readonly startsTogether: boolean
}

/** Gets the objects ready, and returns the listings that the lanes need. If it uses the storage, it first waits for the release. */
export async function armObjects(arming: ObjectArming): Promise<readonly Listing[]> {
  const { work, resolved, stage, gate } = arming
  const { runtime, context, warnings } = stage
  const laneFolders = laneFoldersOf(work, context, resolved.sources)
  const dropsFiles = mustDropFiles(arming)
  if (resolved.toList.length === 0 && laneFolders.length === 0 && !dropsFiles) {
    warnings.push(...checkSupply(work, context, resolved, null))
    return []
  }

  await runtime.pool.take(1)
  // Other agents may change the names, and fill this host's cache, until the stage before has ended.
  const options = await gate.released()
  const listed = await list(arming, options)
  await guardListed(arming, listed, options.signal)
  if (dropsFiles) {
    const files = await pathsToRead({ context, sources: resolved.sources, listings: listed.listings }, work, runtime)
    await dropCached(files, work, stage, options.signal)
  }
  if (laneFolders.length > 0) await makeFolders(arming, laneFolders, options.signal)
  return listed.listings
}

/** An agent without lanes still checks its puts before the other agents delete them. */
export async function checkPutsOfIdle({ resolved, stage, gate, missed, startsTogether }: ObjectArming): Promise<void> {
  const { runtime, context } = stage
  const deletes = deletesIn(resolved)
  if (deletes.length === 0) return

  await runtime.pool.take(1)
  const { signal } = await gate.released()
  missed.forListing(await runtime.inventory.before(context))
  if (startsTogether) await missed.checkBeforeLoad({ absent: [], deletes, wrongSizes: [] }, signal)
}

/** Whether the cached pages of the objects must be dropped before the start. */
function mustDropFiles({ work: { dropsCache, dropsEachPass, ops }, stage }: ObjectArming): boolean {
  // Lanes drop the files that they write themselves. But the drop before the start also warns if this host can't do that.
  const isDropped = (op: WorkloadOp): boolean => dropsEachPass === true || readsCached(op)
  return dropsCache === true && ops.some((op) => isDropped(op) && isOwnOp(op, stage.context))
}

/** Lists the names that the inventory doesn't know, and checks that the puts of earlier stages are among them. */
async function list(
  { work, resolved, stage, missed, startsTogether }: ObjectArming,
  options: ArmingOptions,
): Promise<Listed> {
  const { warnings, runtime, context, containment, remote } = stage
  const { toList, putShards } = resolved

  // Only the reports say how much the other agents have put.
  const inventory = await runtime.inventory.before(context)
  const puts = { ...knownPutsOf(inventory, work, context), ...missed.forListing(inventory) }
  const job = { toList, putShards, startsTogether, ...puts, work, context, containment, remote }
  const listed = await runtime.listings.list(job, options)
  options.onAllListed?.()

  if (startsTogether) await missed.checkBeforeLoad(listed, options.signal)
  warnings.push(...missed.afterListing(listed), ...checkSupply(work, context, resolved, listed))
  return listed
}

/** Checks the consent for the listed objects that this agent would destroy, and takes the locks of those that it uses. */
async function guardListed(
  { work, resolved, stage }: ObjectArming,
  { objects }: Listed,
  signal: AbortSignal,
): Promise<void> {
  const { runtime, context } = stage
  for (const wanted of resolved.toList.filter(({ op }) => isOwnOp(op, context))) {
    const listing = objects.get(listingKey(wanted, work))?.listing
    const isPreparedSet = 'set' in wanted
    if (listing === undefined || isPreparedSet) continue

    const folders = foldersFor(wanted, work, objects)
    await checkListed(wanted.op, { listing, ...(folders && { folders }) }, context, runtime)
    const locks = locksOfListing(listing, wanted.op, work, runtime.ownership(context))
    await runtime.locks.takeFor(work, context, signal, locks)
  }
}

async function makeFolders(
  { work, stage }: ObjectArming,
  folders: readonly LaneFolder[],
  signal: AbortSignal,
): Promise<void> {
  const { runtime, containment } = stage
  const bases = [...new Set(folders.map(({ base }) => base))]
  const { watched, access } = watchListing(bases, { work, containment, remote: null }, signal, runtime.lease)
  const creation = { ...watched, what: "The creation of the lanes' folders" }
  await inThread(runtime.pool, creation, 'makeLaneFolders', folders, access)
}
