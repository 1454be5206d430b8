/** Lists what one op of a workload works on, if no prepare stage names it. */

import type { Listing } from '../lanes/jobs.ts'
import { isOwnOp } from '../lanes/lane-plan.ts'
import { ListedNames } from '../lanes/parts.ts'
import { hasStretches, MAKER } from '../lanes/workload-load.ts'
import { putNames } from '../shared/collections.ts'
import { type Diagnostic, diagnostic } from '../shared/diagnostics.ts'
import { opEffects } from '../shared/effects.ts'
import { codeOf } from '../shared/errors.ts'
import { patternsOf } from '../shared/glob.ts'
import { EPOCH_OBJECTS_MAX, LISTED_OBJECTS_MAX } from '../shared/limits.ts'
import { hashNumbers, Random } from '../shared/random.ts'
import type { Containment, ExecuteWork, StageContext, WorkloadOp } from '../shared/types.ts'
import { FileStore } from '../stores/file.ts'
import { ObjectRef, type ObjectStore, type Store } from '../stores/types.ts'
import { type ListedObjects, listObjects, packNames } from './listing.ts'
import { failEmpty } from './sources.ts'

/** Sizes that are asked for at the same time. */
const SIZES_AT_ONCE = 64

export interface Lister {
  readonly work: ExecuteWork
  readonly context: StageContext
  readonly containment: Containment
  readonly signal: AbortSignal
  open(base: string): Store
  warn(found: Diagnostic): void
}

/** Throws IoError NO_OBJECTS if there is nothing, unless the stage itself creates it. */
export async function listFor(op: WorkloadOp, lister: Lister): Promise<Listing> {
  const { work, context, open } = lister
  if (!isOwnOp(op, context)) return await packNames([], [])
  const { listing, found, warnings } = await (op.op === 'rmdir' ? listFolders(op, lister) : listFiles(op, lister))
  for (const warning of warnings) lister.warn(warning)
  const isFed = work.ops.some((other) => other.op === MAKER[op.op])
  if (listing.count === 0 && !isFed) failEmpty(op, warnings)
  if (found > listing.count) {
    lister.warn(diagnostic('LISTING_SAMPLED', { uri: op.uris.join(', '), found, used: listing.count }))
  }
  const countsBlocks = hasStretches(op, work) && op.op !== 'rename'
  return countsBlocks ? { ...listing, sizes: await sizesOf(listing, open, lister.signal) } : listing
}

function listFiles(op: WorkloadOp, { work, context, containment, open, signal }: Lister): Promise<ListedObjects> {
  const random = new Random(hashNumbers(context.seed, context.sequence))
  const isShared = work.isEpoch === true || work.shift !== undefined || hasStretches(op, work)
  const keepMax = isShared ? EPOCH_OBJECTS_MAX : LISTED_OBJECTS_MAX
  const linksTo = opEffects[op.op].does === 'read' ? containment : null
  return listObjects(op, open, random, signal, keepMax, isShared, linksTo)
}

/** The folders that this agent has made with mkdir. With a shift: those of another agent. */
async function listFolders(op: WorkloadOp, { work, context, open }: Lister): Promise<ListedObjects> {
  const agents = context.agents.filter((agent) => isOwnOp(op, { agent }))
  const maker = agents[(agents.indexOf(context.agent) + (work.shift ?? 0)) % agents.length] ?? context.agent
  const places = patternsOf(op)
  const names: { path: string; base: number }[] = []
  for (const [base, { folder, prefix }] of places.entries()) {
    const store = open(folder)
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

async function sizesOf(listing: Listing, open: Lister['open'], signal: AbortSignal): Promise<SharedArrayBuffer> {
  const memory = new SharedArrayBuffer(8 * listing.count)
  const sizes = new Float64Array(memory)
  const names = new ListedNames(listing)
  const ask = async (number: number): Promise<void> => {
    const ref = new ObjectRef()
    ref.pointToListed(names, 0, number)
    const store = open(listing.bases[names.baseOf(number)] ?? '')
    sizes[number] = store instanceof FileStore ? store.sizeOf(ref) : await (store as ObjectStore).findSize(ref)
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
