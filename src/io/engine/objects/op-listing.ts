/** Lists what one op of a workload works on, if no prepare stage names it. */

import type { Listing } from '../../lanes/jobs.ts'
import { isOwnOp } from '../../lanes/lane-plan.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import { hasStretches } from '../../lanes/load/workload-load.ts'
import { codeOf, IoError } from '../../shared/errors.ts'
import { EPOCH_OBJECTS_MAX, LISTED_OBJECTS_MAX } from '../../shared/limits.ts'
import { putNames } from '../../shared/objects/collections.ts'
import { patternsOf } from '../../shared/objects/glob.ts'
import { OPERATIONS } from '../../shared/operations.ts'
import { hashNumbers, hashText, Random } from '../../shared/random.ts'
import { type Diagnostic, describeDiagnostic, diagnostic } from '../../shared/results/diagnostics.ts'
import type { Containment, ExecuteWork, StageContext, WorkloadOp } from '../../shared/types.ts'
import { FileStore } from '../../stores/file.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { Stores } from '../../stores/mod.ts'
import { openRemote, type RemoteSettings } from '../../stores/remote.ts'
import { ObjectRef } from '../../stores/types.ts'
import { inTurns, type ListedObjects, listObjects, packNames } from './listing.ts'

/** Sizes that are asked for at the same time. */
const SIZES_AT_ONCE = 64

export interface ListJob {
  readonly ops: readonly WorkloadOp[]
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly containment: Containment
  readonly remote: RemoteSettings | null
}

export interface Listed {
  /** One for each op. */
  readonly listings: Listing[]
  readonly warnings: Diagnostic[]
}

interface Lister extends ListJob, Pick<Listed, 'warnings'> {
  readonly signal: AbortSignal
  readonly stores: Stores
}

/** It blocks the thread while it lists files. */
export async function listAll(job: ListJob, signal: AbortSignal): Promise<Listed> {
  const stores = new Stores(job.containment, job.remote && (await openRemote(job.remote, { signal })))
  const { listings, warnings }: Listed = { listings: [], warnings: [] }
  try {
    for (const op of job.ops) listings.push(await listFor(op, { ...job, signal, stores, warnings }))
    return { listings, warnings }
  } finally {
    stores.close()
  }
}

/** Throws IoError NO_OBJECTS if there is nothing, unless the stage itself creates it. */
async function listFor(op: WorkloadOp, lister: Lister): Promise<Listing> {
  const { work, context } = lister
  if (!isOwnOp(op, context)) return await packNames([], [])
  const { listing, found, warnings } = await (op.op === 'rmdir' ? listFolders(op, lister) : listFiles(op, lister))
  lister.warnings.push(...warnings)
  if (listing.count === 0 && !isFed(op, work)) failEmpty(op, warnings)
  if (found > listing.count) {
    lister.warnings.push(diagnostic('LISTING_SAMPLED', { uri: op.uris.join(', '), found, used: listing.count }))
  }
  const countsBlocks = hasStretches(op, work) && op.op !== 'rename'
  const own = op.op === 'rmdir' ? listing : await dealt(listing, op, lister, countsBlocks)
  return countsBlocks ? { ...own, sizes: await sizesOf(own, lister) } : own
}

/** The agents that perform an op, and the position of the one whose share this agent works on. */
function performersOf(op: WorkloadOp, { work, context }: Lister): { agents: string[]; chosen: number } {
  const agents = context.agents.filter((agent) => isOwnOp(op, { agent }))
  return { agents, chosen: (agents.indexOf(context.agent) + (work.shift ?? 0)) % agents.length }
}

/**
 * This agent's share of a listing, if names must decide it instead of positions: a shift needs to know who has put an object, and an
 * agent may list while another one already deletes or renames.
 */
async function dealt(listing: Listing, op: WorkloadOp, lister: Lister, countsBlocks: boolean): Promise<Listing> {
  const { work, context } = lister
  const takesAway = op.op === 'rename' || (op.op === 'delete' && work.isEpoch === true)
  const isNeeded = countsBlocks ? op.order !== 'interleaved' : takesAway || work.shift !== undefined
  if (!isNeeded || work.sharing === 'isolated') return listing
  const { agents, chosen } = performersOf(op, lister)
  const { runTag, agentTag } = putNames(context, context.agent)
  const makers = new Map(agents.map((agent, at) => [putNames(context, agent).agentTag, at]))
  const [names, place] = [new ListedNames(listing), { dir: '', name: '' }]
  const own: { path: string; base: number }[] = []
  const seen = new Set<number | undefined>()
  await inTurns(new Uint16Array(listing.baseOf), (base, number) => {
    names.locate(number, place)
    const [path, from] = [place.dir + place.name, place.name.indexOf(runTag)]
    const maker = from < 0 ? undefined : makers.get(place.name.slice(from, from + agentTag.length))
    // Another agent has created it in this stage, maybe as the other name of a rename.
    if (maker !== undefined && place.name.startsWith(`${context.plan}_${context.sequence}_`, from + agentTag.length))
      return
    seen.add(maker)
    if ((maker ?? hashText(path) % agents.length) === chosen) own.push({ path, base })
  })
  // Otherwise the agents divide the blocks, which also works for a single file.
  if (countsBlocks && (seen.has(undefined) || seen.size < agents.length)) return listing
  return { ...(await packNames(listing.bases, own)), isDealt: true }
}

function listFiles(op: WorkloadOp, { work, context, containment, stores, signal }: Lister): Promise<ListedObjects> {
  const random = new Random(hashNumbers(context.seed, context.sequence))
  const isShared = work.isEpoch === true || work.shift !== undefined || hasStretches(op, work)
  const keepMax = isShared ? EPOCH_OBJECTS_MAX : LISTED_OBJECTS_MAX
  const linksTo = OPERATIONS[op.op].does === 'read' ? containment : null
  return listObjects(op, (base) => stores.open(base), random, signal, keepMax, isShared, linksTo)
}

/** The folders that this agent has made with mkdir. With a shift: those of another agent. */
async function listFolders(op: WorkloadOp, lister: Lister): Promise<ListedObjects> {
  const { context, stores } = lister
  const { agents, chosen } = performersOf(op, lister)
  const maker = agents[chosen] ?? context.agent
  const places = patternsOf(op)
  const names: { path: string; base: number }[] = []
  for (const [base, { folder, prefix }] of places.entries()) {
    const store = stores.open(folder)
    try {
      const dirs = store instanceof FileStore ? store.foldersCalled(prefix + putNames(context, maker).agentTag) : []
      for (const dir of dirs) if (!dir.endsWith('d/')) names.push({ path: dir.slice(0, -1), base })
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
    }
  }
  // Several endpoints may show the same folders.
  const distinct = [...new Map(names.map((name) => [name.path, name])).values()]
  const listing = await packNames(
    places.map(({ folder }) => folder),
    distinct,
  )
  return { listing, found: listing.count, warnings: [] }
}

async function sizesOf(listing: Listing, { stores, signal }: Lister): Promise<SharedArrayBuffer> {
  const memory = new SharedArrayBuffer(8 * listing.count)
  const sizes = new Float64Array(memory)
  const names = new ListedNames(listing)
  const ask = async (number: number): Promise<void> => {
    const ref = new ObjectRef()
    ref.pointToListed(names, 0, number)
    const store = stores.open(listing.bases[names.baseOf(number)] ?? '')
    sizes[number] = store instanceof FileStore ? store.sizeOf(ref) : await (store as HttpStore).findSize(ref)
  }
  for (let first = 0; first < listing.count; first += SIZES_AT_ONCE) {
    await Promise.all(
      Array.from({ length: Math.min(SIZES_AT_ONCE, listing.count - first) }, (_, at) => ask(first + at)),
    )
    await new Promise((resolve) => setImmediate(resolve))
    signal.throwIfAborted()
  }
  return memory
}

/** Throws IoError NO_OBJECTS, because the stage could only measure errors. */
export function failEmpty(op: WorkloadOp, causes: readonly Diagnostic[] = []): never {
  const where = op.uris.join(', ')
  const maker = op.op === 'rmdir' ? 'a mkdir' : 'a prepare stage'
  const hint = causes.map(describeDiagnostic).join('. ') || `Add ${maker} that creates them, or correct the path`
  throw new IoError('NO_OBJECTS', `${op.op} has no objects: nothing matches ${where}. ${hint}`)
}

/** Whether the stage itself creates what the op removes. */
export function isFed({ op }: WorkloadOp, { ops }: ExecuteWork): boolean {
  return ops.some((other) => other.op === OPERATIONS[op].maker)
}
