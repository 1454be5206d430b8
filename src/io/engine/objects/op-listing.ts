/** Lists what the ops of a workload work on, if no prepare stage names it, and takes this agent's share. */

import type { Listing } from '../../lanes/jobs.ts'
import { isOwnOp } from '../../lanes/lane-plan.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { blockOf, hasBlocksAsTurns, hasStretches } from '../../lanes/load/workload-load.ts'
import { codeOf, IoError } from '../../shared/errors.ts'
import { EPOCH_OBJECTS_MAX, LISTED_OBJECTS_MAX } from '../../shared/limits.ts'
import { agentFolder, putNames } from '../../shared/objects/collections.ts'
import { namesFolders } from '../../shared/objects/folder-paths.ts'
import { pathsOf, patternsOf } from '../../shared/objects/glob.ts'
import { movesData, OPERATIONS } from '../../shared/operations.ts'
import { hashText } from '../../shared/random.ts'
import { type AgentCause, causeOf, describeAgentCause } from '../../shared/results/causes.ts'
import { signedBy } from '../../shared/store-options.ts'
import type { Containment, ExecuteWork, StageContext, WorkloadOp } from '../../shared/types.ts'
import { isRemote } from '../../shared/uri.ts'
import { FileStore } from '../../stores/file.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import type { RemoteSettings } from '../../stores/remote.ts'
import { ObjectRef } from '../../stores/types.ts'
import { outerFolders, sideOf } from './folder-shares.ts'
import { type ListAccess, openReader, packNames, type Reader, withProfile } from './listing.ts'
import { NameSample } from './name-sample.ts'
import { takesAway } from './select.ts'
import { type ListedObjects, type Matches, type Query, type Survey, survey } from './survey.ts'

/** Sizes that are asked for at the same time. */
const SIZES_AT_ONCE = 64

export interface ListJob {
  readonly ops: readonly WorkloadOp[]
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly containment: Containment
  readonly remote: RemoteSettings | null
}

export interface ListTask {
  readonly job: ListJob
  readonly access: ListAccess
  /** What has to be listed, and what is known from earlier stages, by `listingKey`. */
  readonly survey: Survey
  readonly known: ReadonlyMap<string, ListedObjects>
}

export interface Listed {
  /** One for each op: what this agent works on. */
  readonly listings: Listing[]
  /** By `listingKey`: what all agents work on. */
  readonly objects: ReadonlyMap<string, ListedObjects>
  readonly warnings: AgentCause[]
}

interface Lister extends ListJob, Pick<Listed, 'objects' | 'warnings'> {
  readonly reader: Reader
}

/** Whether the agents divide the objects, so that all need the whole listing in one order. */
export function isDivided(op: WorkloadOp, work: ExecuteWork): boolean {
  return work.isEpoch === true || work.shift !== undefined || hasStretches(op, work)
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

/** The profile that lists for an op; null for the agent's usual credentials. */
function profileOf({ credentials }: WorkloadOp, { store }: ExecuteWork): string | null {
  return signedBy(store, credentials).credentials?.[0] ?? null
}

/** The same for ops that can use the same listing. */
export function listingKey(op: WorkloadOp, work: ExecuteWork): string {
  return JSON.stringify([
    op.uris,
    op.pattern,
    isDivided(op, work),
    op.skew !== undefined,
    linksOf(op, work),
    profileOf(op, work),
    work.store,
  ])
}

/** `allowed`: the agent's places. `targets`: the same with all of the plan's targets. */
export function queryOf(
  op: WorkloadOp,
  work: ExecuteWork,
  context: StageContext,
  allowed: Containment,
  targets: Containment,
): Query {
  const { uris, pattern } = op
  return {
    key: listingKey(op, work),
    profile: profileOf(op, work),
    uris,
    ...(pattern === undefined ? {} : { pattern }),
    most: isDivided(op, work) ? EPOCH_OBJECTS_MAX : LISTED_OBJECTS_MAX,
    sorts: isDivided(op, work),
    isDistinct: op.skew !== undefined,
    runTag: putNames(context, context.agent).runTag,
    linksTo: { none: null, allowed, targets }[linksOf(op, work)],
    wantsSizes: wantsSizes(op, work),
  }
}

/** The folders that an op works on. Undefined if it works on files. */
export function foldersFor(op: WorkloadOp, work: ExecuteWork, objects: Listed['objects']): Matches | undefined {
  return OPERATIONS[op.op].acceptsFolders ? objects.get(listingKey(op, work))?.folders : undefined
}

/** It blocks the thread. */
export async function listAll(task: ListTask): Promise<Listed> {
  const reader = await openReader(task.access)
  try {
    const objects = new Map([...task.known, ...(await survey(task.survey, reader))])
    const { listings, warnings }: Omit<Listed, 'objects'> = { listings: [], warnings: [] }
    for (const op of task.job.ops) listings.push(await listFor(op, { ...task.job, reader, objects, warnings }))
    return { listings, objects, warnings }
  } finally {
    reader.close()
  }
}

/** Throws IoError NO_OBJECTS if there is nothing, unless the stage itself creates it. */
async function listFor(op: WorkloadOp, lister: Lister): Promise<Listing> {
  const { work, context, reader } = lister
  if (!isOwnOp(op, context)) return await packNames([], [])
  if (op.op === 'rmdir') return await listFolders(op, lister)

  const { warnings, ...files } = lister.objects.get(listingKey(op, work)) as ListedObjects
  const folders = foldersFor(op, work, lister.objects)
  const { listing, found } = folders ?? files
  lister.warnings.push(...warnings)
  if (listing.count === 0 && !isFed(op, work)) failEmpty(op, warnings)
  if (found > listing.count) {
    lister.warnings.push(causeOf('LISTING_SAMPLED', { uri: op.uris.join(', '), found, used: listing.count }))
  }

  if (folders !== undefined) return { ...partOf(listing, shareOfFolders(listing, op, lister), reader), isDealt: true }

  const countsBlocks = hasBlocksAsTurns(op, work)
  const share = uncontested(listing, dealt(listing, op, lister, countsBlocks), op, lister)
  const needsSizes = countsBlocks || isPacedBySize(op, work)
  if (needsSizes) await findSizes(listing, share, withProfile(reader, profileOf(op, work)))

  const { sizes, ...own } = share === null ? listing : partOf(listing, share, reader)
  return {
    ...own,
    ...(needsSizes || wantsSizes(op, work) ? { sizes } : {}),
    isDealt: share !== null,
    hasOnlyOwnPuts: work.verify && hasOnlyOwnPuts(own, lister),
  }
}

/** The agents that perform an op, and the position of the one whose share this agent works on. */
function performersOf(op: WorkloadOp, { work, context }: Lister): { agents: string[]; chosen: number } {
  const sharers = new Set(op.sharers ?? context.agents)
  const agents = context.agents.filter((agent) => sharers.has(agent) && isOwnOp(op, { agent }))
  return { agents, chosen: (agents.indexOf(context.agent) + (work.shift ?? 0)) % agents.length }
}

/**
 * This agent's share of a listing, if names must decide it instead of positions: a shift needs to know who has put an object, and an
 * agent may list while another one already deletes or renames. Null: positions decide.
 */
function dealt(listing: Listing, op: WorkloadOp, lister: Lister, countsBlocks: boolean): number[] | null {
  const { work } = lister
  // The hot objects must be the same on all agents.
  if (op.skew !== undefined) return null

  const isNeeded = countsBlocks ? op.order !== 'interleaved' : takesAway(op) || work.shift !== undefined
  if (!isNeeded || work.sharing === 'isolated') return null

  const { own, isEven } = dealByNames(listing, op, lister)
  // Otherwise the agents divide the blocks, which also works for a single file.
  return countsBlocks && !isEven ? null : own
}

/** An agent gets what it has created, and a hash divides the rest. `isEven`: there is no rest, and each agent has created something. */
function dealByNames(listing: Listing, op: WorkloadOp, lister: Lister): { own: number[]; isEven: boolean } {
  const { context } = lister
  const { agents, chosen } = performersOf(op, lister)
  const { runTag, agentTag } = putNames(context, context.agent)
  const makers = new Map(agents.map((agent, at) => [putNames(context, agent).agentTag, at]))
  const [names, place] = [new ListedNames(listing), { dir: '', name: '' }]
  const own: number[] = []
  const seen = new Set<number | undefined>()
  for (let number = 0; number < listing.count; number++) {
    lister.reader.beat()
    names.locate(number, place)
    const [path, from] = [place.dir + place.name, place.name.indexOf(runTag)]
    const maker = from < 0 ? undefined : makers.get(place.name.slice(from, from + agentTag.length))
    // Another agent has created it in this stage, maybe as the other name of a rename.
    if (maker !== undefined && place.name.startsWith(`${context.plan}_${context.sequence}_`, from + agentTag.length))
      continue
    seen.add(maker)
    if ((maker ?? ownerOf(path, agents, lister)) === chosen) own.push(number)
  }
  return { own, isEven: !seen.has(undefined) && seen.size >= agents.length }
}

/** The position of the agent that gets a path whose name has no agent's tag. */
function ownerOf(path: string, agents: readonly string[], { work, context }: Lister): number {
  if (work.sharing !== 'isolated') return hashText(path) % agents.length

  // Isolated agents divide nothing, but they may see each other's trees.
  const owner = agents.findIndex((agent) => `/${path}/`.includes(`/${agentFolder(work.sharing, agent)}`))
  return owner >= 0 ? owner : agents.indexOf(context.agent)
}

/**
 * The folders that this agent uses for a stat or a rename. Names decide, not positions: so each folder of a mkdir is used once, whether
 * the agents share a file system or each sees only its own folders. Throws IoError NO_OBJECTS.
 */
function shareOfFolders(listing: Listing, op: WorkloadOp, lister: Lister): number[] {
  const { work, reader } = lister
  const numbers = isDivided(op, work)
    ? dealByNames(listing, op, lister).own
    : Array.from({ length: listing.count }, (_, number) => number)
  if (numbers.length === 0 && work.shift !== undefined && !namesFolders(op)) {
    const { agents, chosen } = performersOf(op, lister)
    const fault = `${op.op} has no objects: ${op.uris.join(', ')} matches no folder of ${agents[chosen]}`
    throw new IoError('NO_OBJECTS', `${fault}. With shift, all agents must make their folders in one file system`)
  }

  const names = new ListedNames(listing)
  const outer = op.op === 'rename' ? outerFolders(listing) : new Set()
  const isLeft = foldersLeftTo(op, lister)
  return numbers.filter((number) => {
    reader.beat()
    const path = names.pathOf(number)
    return !outer.has(path) && isLeft(listing.bases[names.baseOf(number)] + path)
  })
}

function foldersLeftTo(op: WorkloadOp, { ops, work, context, objects }: Lister): (uri: string) => boolean {
  const usesFolders = (one: WorkloadOp): boolean => one.op === 'rmdir' || foldersFor(one, work, objects) !== undefined
  const users = ops.filter((one) => one === op || (one.weight > 0 && usesFolders(one)))
  return sideOf(op, users, putNames(context, context.agent).runTag)
}

/** An object that several deletes of a stage match goes to one of them. Its name decides, so all agents choose the same one. */
function uncontested(listing: Listing, share: number[] | null, op: WorkloadOp, lister: Lister): number[] | null {
  const { ops, work, context, reader } = lister
  const sharers = work.sharing === 'isolated' ? [context.agent] : (op.sharers ?? context.agents)
  const rivals = ops
    .filter((one) => one.op === 'delete' && sharers.some((agent) => isOwnOp(one, { agent })))
    .map((one) => ({ isOwn: one === op, paths: pathsOf(one) }))
  if (op.op !== 'delete' || rivals.length < 2) return share

  const names = new ListedNames(listing)
  const numbers = share ?? Array.from({ length: listing.count }, (_, number) => number)
  return numbers.filter((number) => {
    reader.beat()
    const uri = `${listing.bases[names.baseOf(number)]}${names.pathOf(number)}`
    const takers = rivals.filter(({ isOwn, paths }) => isOwn || paths.test(uri))
    // Agents may reach the folder through different endpoints. The seed differs from the one that chooses the agent.
    const name = uri.slice(uri.lastIndexOf('/') + 1)
    return takers[hashText(name, 1) % takers.length]?.isOwn === true
  })
}

function partOf(listing: Listing, numbers: readonly number[], { beat }: Reader): ListedObjects['listing'] {
  const names = new ListedNames(listing)
  const part = new NameSample(numbers.length, 0)
  for (const number of numbers) {
    part.add(names.pathOf(number), names.baseOf(number), names.sizeOf(number))
    beat()
  }
  return part.finish(listing.bases, false, beat)
}

/** Whether the names end with the numbers of this plan, a stage, a lane and a put. An earlier run with the same ID had these names too. */
function hasOnlyOwnPuts(listing: Listing, { context, reader }: Lister): boolean {
  if (context.isNewRun !== true) return false

  const own = new RegExp(`${putNames(context, context.agent).runTag}[0-9a-f]+_${context.plan}_\\d+(_r\\d+)?(_\\d+){2}$`)
  const names = new ListedNames(listing)
  for (let number = 0; number < listing.count; number++) {
    if (!own.test(names.pathOf(number))) return false
    reader.beat()
  }
  return true
}

/** The folders that this agent has made with mkdir. With a shift: those of another agent. */
async function listFolders(op: WorkloadOp, lister: Lister): Promise<Listing> {
  const { work, context, reader } = lister
  const { agents, chosen } = performersOf(op, lister)
  const maker = agents[chosen] ?? context.agent
  const places = patternsOf(op)
  const names: { path: string; base: number }[] = []
  for (const [base, { folder, prefix }] of places.entries()) {
    const store = reader.open(folder)
    try {
      const dirs =
        store instanceof FileStore
          ? store.foldersCalled(prefix + putNames(context, maker).agentTag, '', reader.beat)
          : []
      for (const dir of dirs) if (!dir.endsWith('d/')) names.push({ path: dir.slice(0, -1), base })
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
    }
  }
  // Several endpoints may show the same folders.
  const distinct = [...new Map(names.map((name) => [name.path, name])).values()]
  if (distinct.length === 0 && !isFed(op, work)) failEmpty(op)

  const isLeft = foldersLeftTo(op, lister)
  return await packNames(
    places.map(({ folder }) => folder),
    distinct.filter(({ path, base }) => isLeft(places[base]?.folder + path)),
  )
}

/** Fills in the sizes that the listing lacks, so later stages have them too. `numbers` null: of all objects. */
async function findSizes(listing: ListedObjects['listing'], numbers: number[] | null, reader: Reader): Promise<void> {
  const sizes = new Float64Array(listing.sizes)
  const names = new ListedNames(listing)
  const left = numbers?.values() ?? sizes.keys()

  const askInTurn = async (): Promise<void> => {
    const ref = new ObjectRef()
    const place = { dir: '', name: '' }
    for (const number of left) {
      if (names.sizeOf(number) >= 0) continue
      const store = reader.open(listing.bases[names.baseOf(number)] ?? '')
      // By its name, because a store remembers the sizes of numbered objects, and two listings have the same numbers.
      names.locate(number, place)
      ref.name(place.dir, place.name)
      sizes[number] = store instanceof FileStore ? store.sizeOf(ref) : await (store as HttpStore).findSize(ref)
      reader.beat()
    }
  }
  await Promise.all(Array.from({ length: SIZES_AT_ONCE }, askInTurn))
}

/** Throws IoError NO_OBJECTS, because the stage could only measure errors. */
export function failEmpty(op: WorkloadOp, causes: readonly AgentCause[] = []): never {
  const where = op.uris.join(', ')
  const maker = op.op === 'rmdir' || namesFolders(op) ? 'a mkdir' : 'a prepare stage'
  const mayMeanFolders = OPERATIONS[op.op].acceptsFolders && !namesFolders(op) && !op.uris.some(isRemote)
  const forFolders = mayMeanFolders ? '. For existing folders, end it with */' : ''
  const hint =
    causes.map(describeAgentCause).join('. ') || `Add ${maker} that creates them, or correct the path${forFolders}`
  throw new IoError('NO_OBJECTS', `${op.op} has no objects: nothing matches ${where}. ${hint}`)
}

/** Whether the stage itself creates what the op removes. */
export function isFed({ op }: WorkloadOp, { ops }: ExecuteWork): boolean {
  return ops.some((other) => other.op === OPERATIONS[op].maker)
}
