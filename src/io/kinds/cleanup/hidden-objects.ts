/**
 * Ends a cleanup: removes what listings don't show, such as old versions and unfinished uploads, also those of agents that were killed.
 * Then it finds objects that stay: those that the storage has kept although it acknowledged their deletes, and those of others.
 */

import { describeOpError } from '../../../shared/io-errors.ts'
import { asFolder, isRemote, levelsBelow } from '../../../shared/uri.ts'
import type { Leftovers } from '../../../work/inventory/sources.ts'
import { collectionsIn } from '../../../work/objects/collections.ts'
import { KEPT } from '../../../work/objects/data-sets.ts'
import { type Owned, Ownership, ownedPrepared } from '../../../work/objects/ownership.ts'
import { rankAmong } from '../../../work/objects/shares.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { CleanupWork } from '../../../work/types.ts'
import { forEachConcurrently } from '../../lanes/bulk-work.ts'
import { CONTROL } from '../../lanes/counters/board.ts'
import { isMissing, isStopped, type LaneContext, storesOf } from '../../lanes/lane.ts'
import type { Store } from '../../stores/types.ts'
import { sleep } from '../../system/clock.ts'
import { deleteByName, namesakesLeft } from './by-name.ts'
import { wasFound } from './cursors.ts'
import { mayHideUploads, mayHideVersions } from './denied-listings.ts'
import { removeFolders } from './empty-folders.ts'
import { type Listed, objectsOf } from './listing.ts'
import { preparedShareOf, rangeOf } from './prepared-share.ts'
import { PutShare } from './put-share.ts'
import { rollOf } from './roll.ts'

/** Maximum number of names to look at, because the plan's folders may contain any number of other objects. */
const NAMES_MAX = 10_000
const EXAMPLES = 3
/** The listings of some servers lag behind deletes. So objects are only left if they are still there after this pause, ms. */
const LAG_MS = 1000

/** What the plan owns in one store, and this agent's part of it. Other agents may still be deleting theirs, and look after it themselves. */
interface Place {
  readonly store: Store
  /** The folder that the plan names. The store may be a subfolder, such as an agent's own. */
  readonly named?: string | undefined
  readonly owned: Owned
  /** Unfinished uploads are few, so one agent aborts those of all. */
  readonly abortsUploads: boolean
  /** This agent's part of `owned`, whose old versions it removes. */
  readonly ranges: readonly Owned[]
  /** The ranges in which something may be left. */
  readonly checked: readonly Listed[]
}

/** Ends the cleanup if this is the last thread whose lanes end: until then, others may still delete files in its folders. Returns warnings. */
export async function endCleanup(lane: LaneContext, work: CleanupWork, lanes: number): Promise<AgentCause[]> {
  const endedLanes = Atomics.add(lane.control, CONTROL.ENDED_LANES, lanes) + lanes
  if (endedLanes !== lane.job.lanes) return []

  const owned = new Ownership([work], lane.job.context)
  await rollOf(lane)?.deleteUnlisted(owned)
  await deleteByName(lane, namesakesLeft(lane, work))
  removeFolders(lane, work, owned)
  return await finishCleanup(lane, work, owned)
}

/** Removes old versions, unfinished uploads and the folders that may go. Returns a note for each folder in which objects stay. */
async function finishCleanup(lane: LaneContext, work: CleanupWork, owned: Ownership): Promise<AgentCause[]> {
  const places = [...preparedPlaces(lane, work), ...putPlaces(lane, work), ...dataSetPlaces(lane, work)]
  for (const place of places) if (!isStopped(lane)) await removeHidden(lane, work, place)

  const notes = await findOwnLeft(lane, places)
  if (work.leftBehind?.run !== undefined && hasFoundPuts(lane, work)) notes.push(causeOf('RUN_FOUND', {}))
  for (const folder of foldersToInspect(lane, work, owned)) {
    if (isStopped(lane)) break
    const note = await findForeign(lane, folder, owned)
    if (note !== null) notes.push(note)
  }
  return notes
}

/** Returns the outermost folders in which this agent looks for foreign objects. The first agent that shares a folder looks for all. */
function foldersToInspect({ job: { context } }: LaneContext, work: CleanupWork, owned: Ownership): string[] {
  const puts = rankAmong(work.putSharers, context).agentIndex === 0 ? owned.puts : []
  const bases = collectionsIn(work, context).flatMap(({ bases, sharers }) =>
    work.sharing === 'isolated' || rankAmong(sharers, context).agentIndex === 0 ? bases : [],
  )
  const folders = [...new Set([...bases, ...puts.map(({ folder }) => folder)])]
  return folders.filter((folder) => !folders.some((other) => other !== folder && folder.startsWith(other)))
}

function preparedPlaces(lane: LaneContext, work: CleanupWork): Place[] {
  const { sections } = preparedShareOf(work, lane.job)

  return storesOf(lane).flatMap(({ collection, index, stores }) => {
    const { agentIndex, agents } = rankAmong(collection.sharers, lane.job.context)
    const { all } = lane.job.leftovers[index] as Leftovers
    const abortsUploads = work.sharing === 'isolated' || index % agents === agentIndex

    return stores.map((store, at) => {
      const owned = ownedPrepared(collection, at)
      const ranges = (sections[index] ?? []).map((section) => {
        const { start, hasObject } = rangeOf(collection, at, section, all)
        return { ...owned, start, hasObject }
      })
      return { store, named: collection.logicalBases[at], owned, abortsUploads, ranges, checked: ranges }
    })
  })
}

function putPlaces(lane: LaneContext, work: CleanupWork): Place[] {
  const share = new PutShare(work, lane.job.context)

  return share.places.map(({ puts, ranges }) => ({
    store: lane.openStore(puts.folder),
    owned: puts,
    abortsUploads: share.isDealt(0),
    ranges,
    checked: ranges.filter((range) => range.kind === 'own' || wasFound(lane, range)),
  }))
}

function hasFoundPuts(lane: LaneContext, work: CleanupWork): boolean {
  return new PutShare(work, lane.job.context).places.some(({ ranges }) => ranges.some((one) => wasFound(lane, one)))
}

function dataSetPlaces(lane: LaneContext, work: CleanupWork): Place[] {
  return (work.dataSets ?? []).map((folder) => ({
    store: lane.openStore(folder),
    owned: KEPT,
    abortsUploads: true,
    ranges: [KEPT],
    checked: [KEPT],
  }))
}

/** Removes the unfinished uploads of a place, then its old versions, and then its empty folder. Failures become warnings. */
async function removeHidden(
  lane: LaneContext,
  work: CleanupWork,
  { store, named, owned, abortsUploads, ranges }: Place,
): Promise<void> {
  const { context } = lane.job
  // A missing bucket has been reported, and some servers have no list of uploads.
  const warn = (what: 'UPLOADS_LEFT' | 'VERSIONS_LEFT' | 'FOLDER_NOT_REMOVED', error: unknown): void => {
    if (isMissing(error)) return
    lane.warn(causeOf(what, { folder: store.base, reason: describeOpError('clean up', store.base, error) }))
  }

  if (abortsUploads || store.hasOpenUploads === true) {
    await store.abortUploads?.(owned).catch((error) => {
      if (mayHideUploads(error, store, work, context)) warn('UPLOADS_LEFT', error)
    })
  }

  let failure: unknown
  await forEachConcurrently(lane, ranges, lane.job.lanes, async (range) => {
    await store.removeHidden?.(range).catch((error) => {
      if (!isMissing(error)) failure ??= error
    })
  })
  if (failure !== undefined && (await mayHideVersions(failure, store, context))) warn('VERSIONS_LEFT', failure)

  // The user may have made the folders of a file system, so they only go if the plan says so.
  if ((store.hasFolders === true && work.removesFolders !== true) || work.onlyStages !== undefined) return

  // On a file system, the subfolders are gone by now.
  const outer = store.hasFolders === true && named !== undefined ? lane.openStore(named) : store
  const targets = work.topFolders ?? context.targets ?? []
  // The empty folders above it go too, up to the plan's target. The target itself only goes if the plan says so.
  const removesTarget =
    work.removesFolders === true && targets.some((target) => outer.base.startsWith(asFolder(target)))
  await outer
    .removeBase?.(levelsBelow(outer.base, targets) + (removesTarget ? 1 : 0))
    .catch((error) => warn('FOLDER_NOT_REMOVED', error))
}

/** Reports own objects that are still listed after their deletes. It leaves out file systems, whose answers can be trusted. */
async function findOwnLeft(lane: LaneContext, places: readonly Place[]): Promise<AgentCause[]> {
  const notes: AgentCause[] = []
  let lag: Promise<unknown> | undefined
  for (const { store, checked: own } of places) {
    try {
      if (!isRemote(store.base) || isStopped(lane) || (await listOwn(lane, store, own)).length === 0) continue
      lag ??= sleep(LAG_MS)
      await lag
      const left = await listOwn(lane, store, own)
      if (left.length > 0) notes.push(causeOf('OBJECTS_LEFT', summaryOf(store.base, left, left.length >= NAMES_MAX)))
    } catch (error) {
      if (isStopped(lane)) continue
      notes.push(causeOf('CLEANUP_UNCHECKED', { reason: describeOpError('list', store.base, error) }))
    }
  }
  return notes
}

async function listOwn(lane: LaneContext, store: Store, ranges: readonly Listed[]): Promise<string[]> {
  const names: string[] = []
  const errors: unknown[] = []
  const list = async (range: Listed): Promise<void> => {
    for await (const batch of objectsOf(lane, store, range)) {
      for (const name of batch) names.push(name)
      if (names.length >= NAMES_MAX) break
    }
  }

  await forEachConcurrently(lane, ranges, lane.job.lanes, async (range) => {
    if (names.length >= NAMES_MAX || errors.length > 0) return
    // Some servers answer 404 for an empty range.
    await list(range).catch((error) => isMissing(error) || errors.push(error))
  })
  if (errors.length > 0) throw errors[0]
  return names.sort()
}

/** Reports the objects in a folder that the plan doesn't own. It ignores those of the plan, which other agents may still be deleting. */
async function findForeign(lane: LaneContext, folder: string, owned: Ownership): Promise<AgentCause | null> {
  const others: string[] = []
  const aliases = owned.aliasesOf(folder, lane.job.context.targets)
  let seen = 0
  try {
    for await (const batch of lane.openStore(folder).walk('')) {
      for (const name of batch)
        if (!isKept(folder + name) && aliases.every((alias) => owned.isForeign(alias + name))) others.push(name)
      seen += batch.length
      if (seen >= NAMES_MAX) break
    }
  } catch (error) {
    // If the folder can't be listed, the deletes have already reported it.
    if (!isMissing(error)) return null
  }
  if (others.length === 0) return null
  return causeOf('OBJECTS_STAY', summaryOf(folder, others, seen >= NAMES_MAX))
}

/** Tells whether an object belongs to a kept data set. A workload's copies lie beside their sources, so its folder may be such a set. */
function isKept(uri: string): boolean {
  return KEPT.hasObject(uri.slice(uri.lastIndexOf(`/${KEPT.start}`) + 1))
}

function summaryOf(folder: string, names: readonly string[], isCutShort: boolean) {
  const examples = names.slice(0, EXAMPLES).join(', ') + (names.length > EXAMPLES ? ', …' : '')
  return { count: isCutShort ? `at least ${names.length}` : names.length, folder, examples }
}
