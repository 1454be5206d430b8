/** Says which folders a stage must lock, and whether it changes the prepared objects there or only reads them. Pure. */

import { kindOf } from '../../../shared/schemes.ts'
import { asFolder } from '../../../shared/uri.ts'
import { possibleSources } from '../../../work/inventory/outlook.ts'
import { collectionsIn, type PreparedSet, setsIn } from '../../../work/objects/collections.ts'
import { dataSetOf, KEPT_START } from '../../../work/objects/data-sets.ts'
import type { Ownership } from '../../../work/objects/ownership.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { signedBy } from '../../../work/store-options.ts'
import type {
  CleanupWork,
  ExecuteWork,
  PrepareWork,
  SharingMode,
  StageContext,
  StageWork,
  WorkloadOp,
} from '../../../work/types.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { LOCK, markerOf, type WantedFolder } from './signed-files.ts'

/** This many names of a listing are looked at to find the folders of prepared objects. */
const SAMPLES_MAX = 16

const PREPARED_NAME = String.raw`prepared-\d{8,}\.dat$`
/** The first group is the data set. */
const IN_DATA_SET = new RegExp(`^(.*/)${KEPT_START}[^/]+/([^/]+/)?${PREPARED_NAME}`)
/** The first group is the folder of the set, without the subfolders of a size and a shard. */
const IN_SET = new RegExp(`^(|.*?/)(size-[^/]+/)?([0-9a-f]{2}/)?${PREPARED_NAME}`)

/** A folder that a plan needs for itself. */
export interface Wanted extends WantedFolder {
  /** Whether this agent reads files that other agents write. */
  readonly needsOthers: boolean
  /** The stage leaves the objects as they are, so other readers may use them at the same time. */
  readonly onlyReads?: boolean
  /** The stage creates the folder if it is missing. */
  readonly isCreated?: boolean
  /** The lock can't keep all other runs away: the target lies inside a folder whose subfolders another run may use without looking. */
  readonly isExposed?: boolean
}

/** What a kind of stage says about the folders that it shares with other runs and agents. */
export interface LockRules<Work extends StageWork = StageWork> {
  /** `isRead`: some stage of the plan reads objects that other agents have prepared. */
  locks?(work: Work, context: StageContext, isRead: boolean): Wanted[]
  /** Whether it reads objects that other agents have prepared. */
  readsShared?(work: Work): boolean
}

/**
 * Describes a folder that a plan needs for itself: the first of these URIs, with the name of its lock file (null for none). `isRead`:
 * agents read each other's files there.
 */
export function wantedFolder(
  { sharing, store }: Pick<PrepareWork, 'sharing' | 'store'>,
  [base = '']: readonly string[],
  lock: string | null,
  sharers: Wanted['sharers'],
  isRead: boolean,
): Wanted {
  const needsOthers = isRead && sharing !== 'isolated' && kindOf(base) === 'files'
  return { base: asFolder(base), lock, sharers, needsOthers, store }
}

/** If each agent has its own objects, its marker is the lock. */
function lockOf(sharing: SharingMode, { agent }: StageContext): string {
  return sharing === 'isolated' ? markerOf(agent) : LOCK
}

/** A data set has one lock for all its subfolders, because the cleanup that deletes it doesn't know them. */
function lockedBases(bases: readonly string[], isKept: boolean): readonly string[] {
  return isKept ? bases.map(dataSetOf) : bases
}

/** Returns the folders that a prepare or a cleanup must lock for its objects. */
export function locksOfObjects(work: PrepareWork | CleanupWork, context: StageContext, isRead: boolean): Wanted[] {
  const lock = lockOf(work.sharing, context)
  const prepared = collectionsIn(work, context).map(({ logicalBases, isKept, sharers }) =>
    wantedFolder(work, lockedBases(logicalBases, isKept), lock, sharers, isRead),
  )
  const deleted = 'dataSets' in work ? (work.dataSets ?? []) : []
  return [...prepared, ...deleted.map((folder) => wantedFolder(work, [folder], lock, undefined, false))]
}

/** Returns the folders of the prepared objects that a workload uses. A log may name any of them, and do anything to it. */
export function locksOfWorkload(work: ExecuteWork, context: StageContext): Wanted[] {
  const wanted = ({ baseUris, isKept = false, sharers }: PreparedSet, op?: WorkloadOp): Wanted => {
    const bases = lockedBases(baseUris.map(asFolder), isKept)
    return {
      ...wantedFolder(work, bases, lockOf(work.sharing, context), sharers, false),
      store: signedBy(work.store, op?.credentials),
      isOptional: true,
      onlyReads: op !== undefined && leavesObjects(op),
    }
  }

  if (work.loggedOps != null) return setsIn(work).map((set) => wanted(set))
  return work.ops.flatMap((op) => possibleSources(op, work).sets.map((set) => wanted(set, op)))
}

/** A put that uses prepared objects replaces them, whereas a copy only reads its source. */
function leavesObjects({ op }: WorkloadOp): boolean {
  return OPERATIONS[op].destroys === undefined && OPERATIONS[op].makesNames !== true
}

/** Returns the folders in which an entry has listed the prepared objects of another plan. Only their names tell. */
export function locksOfListing(listing: Listing, op: WorkloadOp, work: ExecuteWork, own: Ownership): Wanted[] {
  const names = new ListedNames(listing)
  const folders = new Set<string>()
  for (let at = 0; at < listing.count; at += Math.ceil(listing.count / SAMPLES_MAX)) {
    const [base = '', path] = [listing.bases[names.baseOf(at)], names.pathOf(at)]
    const below = IN_SET.exec(path)?.[1]
    if (below !== undefined && !own.has(base + path)) folders.add(IN_DATA_SET.exec(base + path)?.[1] ?? base + below)
  }

  const store = signedBy(work.store, op.credentials)
  const use = { lock: LOCK, sharers: op.agents, store, needsOthers: false, isOptional: true }
  return [...folders].map((base) => ({ ...use, base, onlyReads: leavesObjects(op) }))
}
