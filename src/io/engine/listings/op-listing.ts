/** Lists what the ops of a workload work on, if the inventory doesn't know it, and takes this agent's share. */

import { codeOf, IoError } from '../../../shared/io-errors.ts'
import { isRemote } from '../../../shared/uri.ts'
import type { Acknowledged, WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { takesAway } from '../../../work/inventory/choices.ts'
import { allNumbers, dealByNames, type Found, listedShare, rivalsOf } from '../../../work/inventory/listed-shares.ts'
import { performersAmong } from '../../../work/inventory/places.ts'
import type { PathToList, RangeToList, Resolved, ToList } from '../../../work/inventory/resolve.ts'
import type { KnownPuts } from '../../../work/inventory/tallies.ts'
import { hasBlocksAsItems, isDivided, isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { EPOCH_OBJECTS_MAX, LISTED_OBJECTS_MAX } from '../../../work/limits.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { agentFolder, collectionOf, isInLaneFolder, putNames } from '../../../work/objects/collections.ts'
import { namesFolders } from '../../../work/objects/folder-paths.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { commonStart, numbersByPath } from '../../../work/objects/sections.ts'
import { has, numberAt } from '../../../work/objects/selection.ts'
import { isWithin } from '../../../work/objects/sizes.ts'
import { movesData, OPERATIONS } from '../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { signedBy } from '../../../work/store-options.ts'
import type { Containment, ExecuteWork, StageContext, WorkloadOp } from '../../../work/types.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { FileStore } from '../../stores/file.ts'
import type { RemoteSettings } from '../../stores/remote.ts'
import { findSizes } from './find-sizes.ts'
import { outerFolders, sideOf } from './folder-shares.ts'
import { ListedPuts } from './listed-puts.ts'
import { type ListAccess, openReader, type Reader, withProfile } from './listing.ts'
import { NameSample } from './name-sample.ts'
import type { Absent } from './roll-call.ts'
import { isSample, type ListedObjects, type Matches, type Query, type Survey, survey } from './survey.ts'

export interface ListJob extends Pick<Resolved, 'toList' | 'putShards'>, KnownPuts {
  /** No agent begins its load before all have listed. */
  readonly startsTogether: boolean
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly containment: Containment
  readonly remote: RemoteSettings | null
  /** This agent's puts, if nothing but the storage can have removed or changed those of the run. */
  readonly acknowledged?: Acknowledged
}

export interface ListTask {
  readonly job: ListJob
  readonly access: ListAccess
  /** What has to be listed, and what is known from earlier stages, by `listingKey`. */
  readonly survey: Survey
  readonly known: ReadonlyMap<string, ListedObjects>
}

export interface Listed {
  /** These two have one for each of `toList`: what this agent works on, and whether anything was found for any agent. */
  readonly listings: Listing[]
  readonly haveMatches: boolean[]
  /** By `listingKey`: what all agents work on. */
  readonly objects: ReadonlyMap<string, ListedObjects>
  readonly warnings: AgentCause[]
  /** For each listing that lacks puts of this agent. */
  readonly absent: Absent[]
  /** The entries that delete what their paths match, and some puts of this agent that their listings show with another size. */
  readonly deletes: readonly WorkloadOp[]
  readonly wrongSizes: WrittenObject[]
}

/** A job with what its listings have shown so far. */
interface Lister extends ListJob, Listed {
  readonly reader: Reader
}

/** Only reads follow links. If the whole stage only reads, they may also lead to other folders of the plan's target. */
function linksOf({ op, uris }: WorkloadOp, { ops }: ExecuteWork): 'none' | 'allowed' | 'targets' {
  if (OPERATIONS[op].does !== 'read' || uris.every(isRemote)) return 'none'
  return ops.every((one) => OPERATIONS[one.op].does === 'read') ? 'targets' : 'allowed'
}

/** A rate in bytes needs the size of an object to know when the next operation is due. */
function isPacedBySize({ op, rate }: WorkloadOp, work: ExecuteWork): boolean {
  return movesData(op) && (rate ?? work.rate).throughput !== undefined
}

/** Whether an agent would otherwise ask object storage for the size of each object. */
function wantsSizes(op: WorkloadOp, work: ExecuteWork): boolean {
  return op.uris.some(isRemote) && (blockOf(op) > 0 || isPacedBySize(op, work))
}

/** Whether the listing is the last chance to see the sizes of this agent's puts. */
function checksSizes({ op, uris }: WorkloadOp, { acknowledged }: Pick<ListJob, 'acknowledged'>): boolean {
  return op === 'delete' && uris.every(isRemote) && acknowledged !== undefined && acknowledged.lanes.length > 0
}

/** The profile that lists for an op; null for the agent's usual credentials. */
function profileOf({ credentials }: WorkloadOp, { store }: ExecuteWork): string | null {
  return signedBy(store, credentials).credentials?.[0] ?? null
}

/** Whether positions in the listing divide the objects among agents or entries. */
function isOrdered(op: WorkloadOp, work: ExecuteWork): boolean {
  return isDivided(op, work) || work.jobs !== undefined || work.pathSelection !== 'random' || work.ops.some(takesAway)
}

/** What an op needs to have listed: its path, or a range of prepared objects whose state is unknown. */
export type Asked = RangeToList | (Pick<PathToList, 'op'> & Partial<PathToList>)

const isRange = (asked: Asked): asked is RangeToList => 'set' in asked

/** Returns the key under which an op's listing is kept. It is the same for ops that can use the same listing. */
export function listingKey(asked: Asked, work: ExecuteWork): string {
  const { op } = asked
  const names = isRange(asked)
    ? [asked.set, asked.all.count, numberAt(asked.all, 0)]
    : [op.uris, op.pattern, asked.onlyPuts === true, isOrdered(op, work), op.skew !== undefined, linksOf(op, work)]
  return JSON.stringify([names, isDivided(op, work), profileOf(op, work), work.store])
}

/**
 * Returns the query that lists the objects of an op. `allowed`: the places that the agent may use, to which links may lead. `targets`: the
 * same with all of the plan's targets.
 */
export function queryOf(
  asked: Asked,
  work: ExecuteWork,
  job: Pick<ListJob, 'context' | 'putShards' | 'acknowledged'>,
  allowed: Containment,
  targets: Containment,
): Query {
  const { context, putShards } = job
  const { op } = asked
  const common = {
    key: listingKey(asked, work),
    profile: profileOf(op, work),
    most: isDivided(op, work) ? EPOCH_OBJECTS_MAX : LISTED_OBJECTS_MAX,
    wantsSizes: wantsSizes(op, work) || checksSizes(op, job),
  }
  if (isRange(asked)) {
    const collection = collectionOf(asked.set, agentFolder(work.sharing, context.agent))
    const pattern = collection.layout.depth === 0 ? `${commonStart(collection)}*` : '**'
    const uris = collection.bases.map((base) => base + pattern)
    return {
      ...common,
      uris,
      pattern,
      only: { set: asked.set, numbers: asked.all },
      sorts: true,
      isDistinct: uris.length > 1,
      linksTo: null,
    }
  }

  const { uris, pattern } = op
  const { runTag, agentTag } = putNames(context, context.agent)
  return {
    ...common,
    uris,
    ...(pattern === undefined ? {} : { pattern }),
    sorts: isOrdered(op, work),
    // Equal names behind several endpoints are one object. A choice at random may use any of its endpoints.
    isDistinct: op.skew !== undefined || (uris.length > 1 && isOrdered(op, work)),
    runTag,
    putShards,
    onlyPuts: asked.onlyPuts === true,
    ...(work.sharing === 'isolated' && { agentTag }),
    linksTo: { none: null, allowed, targets }[linksOf(op, work)],
  }
}

/** Returns the folders that an op works on, from the listings in `objects`. Undefined if the op works on files. */
export function foldersFor(asked: Asked, work: ExecuteWork, objects: Listed['objects']): Matches | undefined {
  return OPERATIONS[asked.op.op].acceptsFolders ? objects.get(listingKey(asked, work))?.folders : undefined
}

/** Returns the items of `toList` that name a path, and leaves out the ranges of prepared objects. */
export function pathsIn({ toList }: Pick<ListJob, 'toList'>): PathToList[] {
  return toList.filter((one): one is PathToList => !isRange(one))
}

/** Returns the entries that delete what their paths match. */
export function deletesIn(job: Pick<ListJob, 'toList'>): WorkloadOp[] {
  return pathsIn(job).flatMap(({ op }) => (op.op === 'delete' ? op : []))
}

/** Opens a reader, lists what a workload's ops need, and returns this agent's share for each op: see `listWith`. It blocks the thread. */
export async function listAll(task: ListTask): Promise<Listed> {
  using reader = await openReader(task.access)
  return await listWith(reader, task)
}

/** Lists what a workload's ops need and isn't known yet. Returns this agent's share for each op, with warnings such as missing objects. */
export async function listWith(reader: Reader, task: Omit<ListTask, 'access'>): Promise<Listed> {
  const objects = new Map([...task.known, ...(await survey(task.survey, reader))])
  const deletes = deletesIn(task.job)
  const listed: Listed = { listings: [], haveMatches: [], warnings: [], absent: [], deletes, wrongSizes: [], objects }
  const lister = { ...task.job, ...listed, reader }

  for (const wanted of task.job.toList) {
    const all = matchesFor(wanted, lister)
    listed.haveMatches.push(all.listing.count > 0)

    const share = all.listing.count === 0 ? all.listing : await shareOf(wanted, all, lister)
    listed.listings.push(isOwnOp(wanted.op, task.job.context) ? withPutsChecked(share, wanted, lister) : share)
  }
  return listed
}

/** Warns if the listing lacks what the plan has written, and adds what the plan knows about its puts to this agent's share. */
function withPutsChecked(share: Listing, wanted: ToList, lister: Lister): Listing {
  const { work, objects, warnings, startsTogether } = lister
  const { op } = wanted
  const all = objects.get(listingKey(wanted, work))
  if (all === undefined || op.op === 'rmdir' || foldersFor(wanted, work, objects) !== undefined) return share

  // Unless they start together, other agents may be deleting already.
  const noteMissing = (count: number): void => {
    if (count > 0 && startsTogether) warnings.push(causeOf('OBJECTS_MISSING', { uri: op.uris.join(', '), count }))
  }
  if (isRange(wanted)) {
    if (wanted.missingMax !== null) noteMissing(wanted.all.count - wanted.missingMax - all.found)
    return share
  }

  const puts = new ListedPuts(op, all, lister)
  if (work.checksPuts !== false || work.verify) noteMissing(puts.countMissing())
  const absent = puts.absent()
  if (absent.count > 0) lister.absent.push(absent)
  if (op.op === 'delete') lister.wrongSizes.push(...puts.withWrongSizes())
  return work.verify ? puts.withExpected(share) : puts.withSizes(share)
}

/** Returns all files or folders that an op works on, and notes the warnings of their listing. Empty for the op of another agent. */
function matchesFor(wanted: ToList, lister: Lister): Matches {
  const { work, context, objects } = lister
  const { op } = wanted
  if (!isOwnOp(op, context)) return { listing: new NameSample(0, 0).finish([], false, lister.reader.beat), found: 0 }

  const files = objects.get(listingKey(wanted, work)) as ListedObjects
  const all = op.op === 'rmdir' ? madeFolders(op, lister) : (foldersFor(wanted, work, objects) ?? files)
  if (op.op !== 'rmdir') lister.warnings.push(...files.warnings)
  if (isSample(all)) {
    lister.warnings.push(
      causeOf('LISTING_SAMPLED', { uri: op.uris.join(', '), found: all.found, used: all.listing.count }),
    )
  }
  return all
}

/** Returns this agent's share of an op's matches, with their sizes if the lanes need them. */
async function shareOf(wanted: ToList, all: Matches, lister: Lister): Promise<Listing> {
  const { work } = lister
  const { op } = wanted
  const { listing } = all
  const reader = withProfile(lister.reader, profileOf(op, work))
  const isSpread = spreadsLanes(wanted, listing, lister)
  if (!isRange(wanted) && usesFolders(wanted, lister)) {
    return { ...partOf(listing, shareOfFolders(wanted, all, lister), reader), isDealt: true, isSpread }
  }

  const { numbers, isDealt = false } = isRange(wanted)
    ? { numbers: await shareOfRange(wanted, listing, reader) }
    : shareOfFiles(wanted, all, lister)
  const needsSizes = hasBlocksAsItems(op, work) || isPacedBySize(op, work)
  if (needsSizes) await findSizes(listing, numbers, reader)

  const { sizes, ...own } = numbers === null ? listing : partOf(listing, numbers, reader)
  return { ...own, ...(needsSizes || wantsSizes(op, work) ? { sizes } : {}), isDealt, isSpread }
}

/** Whether the entry uses each name once, and some are in the folders of lanes. A training shuffles its samples among all agents. */
function spreadsLanes(wanted: ToList, listing: Listing, { work, reader }: Lister): boolean {
  const usesEachOnce = work.isEpoch === true || OPERATIONS[wanted.op.op].maker !== undefined
  if (isRange(wanted) || !usesEachOnce || work.pace !== undefined) return false
  // The folder of a lane ends with `_d/`. Most listings have none, and this search is much quicker than decoding each name.
  if (!Buffer.from(listing.text).includes('_d/')) return false

  const names = new ListedNames(listing)
  for (let number = 0; number < listing.count; number++) {
    if (isInLaneFolder(names.pathOf(number))) return true
    reader.beat()
  }
  return false
}

/** The entry's part of the prepared objects that were found, without files that an agent has only begun. */
async function shareOfRange(
  { set, numbers, otherSizes }: RangeToList,
  listing: Matches['listing'],
  reader: Reader,
): Promise<number[]> {
  const collection = collectionOf(set)
  const names = new ListedNames(listing)
  const numberOf = numbersByPath(collection, (number) => has(numbers, number))
  const preparedAt = (at: number): number => {
    reader.beat()
    return numberOf(names.pathOf(at))
  }

  const own = allNumbers(listing).filter((at) => preparedAt(at) >= 0)
  if (otherSizes === null) return own

  await findSizes(listing, own, reader)
  return own.filter((at) => {
    const size = names.sizeOf(at)
    return size === collection.sizeOf(preparedAt(at)) || isWithin(otherSizes, size)
  })
}

/** Describes a listing for dividing it among agents. `areWhole`: no listing of a competing entry is a sample or has links. */
function foundIn(wanted: PathToList, listing: Listing, areWhole: boolean, lister: Lister): Found {
  const { work, context, putShards, reader, startsTogether } = lister
  const names = new ListedNames(listing)
  const pathOf = (number: number): string => {
    reader.beat()
    return names.pathOf(number)
  }
  const { bases, count } = listing
  const isSameForAll = startsTogether && areWhole
  const isSpread = spreadsLanes(wanted, listing, lister)
  return { ...wanted, work, context, putShards, bases, count, pathOf, isSameForAll, isSpread }
}

function shareOfFiles(wanted: PathToList, { listing }: Matches, lister: Lister): ReturnType<typeof listedShare> {
  const { work, context, objects } = lister
  const rivals = rivalsOf(wanted.op, pathsIn(lister), work, context)
  const isWhole = (one: PathToList): boolean => {
    const theirs = objects.get(listingKey(one, work))
    return theirs === undefined || (theirs.found === theirs.listing.count && !theirs.hasLinks)
  }
  const areWhole = rivals.length === 0 || pathsIn(lister).every(isWhole)
  return listedShare(foundIn(wanted, listing, areWhole, lister), rivals)
}

function usesFolders(wanted: PathToList, { work, objects }: Lister): boolean {
  return wanted.op.op === 'rmdir' || foldersFor(wanted, work, objects) !== undefined
}

/**
 * Returns the positions of the listed folders that this agent works on. They are divided among the entries that use folders, and then
 * among the agents, whether those share a file system or each sees only its own. Throws IoError NO_OBJECTS.
 */
function shareOfFolders(wanted: PathToList, { listing }: Matches, lister: Lister): number[] {
  const { work, context } = lister
  const { op } = wanted
  const found = foundIn(wanted, listing, true, lister)
  const names = new ListedNames(listing)

  const users = pathsIn(lister).filter(
    (one) => one === wanted || (performersAmong(context.agents, one.op).length > 0 && usesFolders(one, lister)),
  )
  const isOfThisEntry = sideOf(
    op,
    users.map((one) => one.op),
    putNames(context, context.agent).runTag,
  )
  const outer = op.op === 'rename' ? outerFolders(listing) : new Set()
  const ofEntry = allNumbers(listing).filter((number) => {
    const path = found.pathOf(number)
    return !outer.has(path) && isOfThisEntry(listing.bases[names.baseOf(number)] + path)
  })
  if (op.op !== 'rmdir' && !isDivided(op, work)) return ofEntry

  const { own, unseen } = dealByNames(found, ofEntry)
  if (unseen !== undefined && unseen !== context.agent && !namesFolders(op)) {
    const fault = `${op.op} has no objects: ${op.uris.join(', ')} matches no folder of ${unseen}`
    throw new IoError('NO_OBJECTS', `${fault}. With shift, all agents must make their folders in one file system`)
  }
  return own
}

/** Returns a new listing with the names at these positions. */
function partOf(listing: Listing, numbers: readonly number[], { beat }: Reader): ListedObjects['listing'] {
  const names = new ListedNames(listing)
  const part = new NameSample(numbers.length, 0)
  for (const number of numbers) {
    part.add(names.pathOf(number), names.baseOf(number), names.sizeOf(number))
    beat()
  }
  return part.finish(listing.bases, false, beat)
}

/** The folders that a mkdir of this run has made. An isolated agent only uses its own. */
function madeFolders(op: WorkloadOp, { work, context, reader }: Lister): Matches {
  const { runTag, agentTag } = putNames(context, context.agent)
  const places = patternsOf(op)
  // Several endpoints may show the same folders.
  const sample = new NameSample(Number.POSITIVE_INFINITY, context.seed, places.length > 1)

  for (const [base, { folder, prefix }] of places.entries()) {
    const store = reader.open(folder)
    const start = prefix + (work.sharing === 'isolated' ? agentTag : runTag)
    try {
      const dirs = store instanceof FileStore ? store.foldersCalled(start, '', reader.beat) : []
      // The folder of a lane ends with `d/`, and comes from a put.
      for (const dir of dirs) if (!dir.endsWith('d/')) sample.add(dir.slice(0, -1), base, -1)
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
    }
  }

  const bases = places.map(({ folder }) => folder)
  return { listing: sample.finish(bases, true, reader.beat), found: sample.found }
}
