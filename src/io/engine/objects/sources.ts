/** Decides where the ops of a workload take their objects from. Only objects that no prepare stage has created need a listing. */

import type { Source, SourcePart } from '../../lanes/jobs.ts'
import { isOwnOp } from '../../lanes/lane-plan.ts'
import { blockOf } from '../../lanes/load/workload-load.ts'
import { formOf } from '../../shared/contents/content.ts'
import { IoError } from '../../shared/errors.ts'
import { type Collection, collectionsOf } from '../../shared/objects/collections.ts'
import { pathsOf, patternsOf } from '../../shared/objects/glob.ts'
import { matchesAny } from '../../shared/objects/matching.ts'
import { numberAt } from '../../shared/objects/selection.ts'
import { OPERATIONS, transferOf } from '../../shared/operations.ts'
import { causeOf } from '../../shared/results/causes.ts'
import { kindOf, listSchemes, supports } from '../../shared/schemes.ts'
import type { DataSpec, ExecuteWork, StageContext, WorkloadOp } from '../../shared/types.ts'
import { isRemote } from '../../shared/uri.ts'
import { compute, type Threads } from '../tasks/run-task.ts'
import { checkFolderRenames } from './folder-shares.ts'
import { Gaps } from './gaps.ts'
import { failEmpty, isFed } from './op-listing.ts'
import { type Consumed, canUse, type Selected, type SelectJob, selectObjects, takesAway, type Use } from './select.ts'

/** Up to this many objects are selected on the calling thread, which takes less time than asking another one. The answer is the same. */
const SELECTED_AT_ONCE = 10_000

export interface SourcePlan {
  readonly collections: readonly Collection[]
  readonly sources: readonly Source[]
  /** Ops whose objects are listed before the start, one for each `listing` of the sources. */
  readonly toList: readonly WorkloadOp[]
  /** Agents whose objects aren't used, because they hadn't created all of them. */
  readonly lost: readonly string[]
  /** For each collection: what deletes have done before this stage, and how it divides the rest. */
  readonly consumed?: readonly Consumed[]
}

/** What earlier stages have done to the collections. */
interface Past {
  /** IDs of collections in which objects may have been replaced by others of any size. */
  readonly overwritten: ReadonlySet<string>
  /** IDs of collections that were prepared without contents, and whose every block has been written since. */
  readonly filled?: ReadonlySet<string>
  /** By the collections' IDs. */
  readonly consumed: ReadonlyMap<string, Consumed>
  readonly gaps: Gaps
}

/** Whether only object storage can do this. */
export function isSpecial({ op, batch, versions }: WorkloadOp): boolean {
  return OPERATIONS[op].needs === 'objects' || batch !== undefined || versions !== undefined
}

/** Throws IoError BAD_WORK. */
function checkPossible({ op, batch, uris }: WorkloadOp): void {
  const wrong = uris.find((uri) => !isRemote(uri) || (op === 'tag' && !supports(uri, 'tags')))
  if (wrong === undefined) return
  const what = batch !== undefined ? 'multi_delete' : op === 'put' ? 'A put with versions' : op
  throw new IoError(
    'BAD_WORK',
    `${what} isn't possible on ${wrong}: it needs ${listSchemes(op === 'tag' ? 'tags' : 'objects')}`,
  )
}

/** Throws IoError BAD_WORK if the op needs files, but its target is object storage. */
function checkOnFiles({ op, uris }: WorkloadOp): void {
  const wrong = OPERATIONS[op].needs === 'files' ? uris.find(isRemote) : undefined
  if (wrong === undefined) return
  const advice = op === 'write' ? 'an object can only be replaced as a whole. Use put' : 'it needs file:// or direct://'
  throw new IoError('BAD_WORK', `${op} isn't possible on ${wrong}: ${advice}`)
}

/** Throws IoError BAD_WORK if an op isn't possible on its kind of storage, or beside another op. */
export function checkOps({ ops }: ExecuteWork): void {
  for (const op of ops) checkOnFiles(op)
  for (const op of ops.filter(isSpecial)) checkPossible(op)
  checkFolderRenames(ops)
}

/** Throws IoError BAD_WORK, or NO_OBJECTS if all objects of an op are in gaps. */
export async function planSources(work: ExecuteWork, context: StageContext, past: Past & Threads): Promise<SourcePlan> {
  const { overwritten, filled, gaps } = past
  checkOps(work)

  const collections = collectionsOf(work.prepared, work.trees, work.sharing, context)
  const histories = collections.map((collection) => ({
    unmade: gaps.of(collection).map(({ share }) => share),
    rotation: gaps.rotationOf(collection),
    consumed: past.consumed.get(collection.id),
  }))
  const members = [...gaps.membersOf(context.sequence).began, ...context.agents]
  const selected = await select({ work, context, members, histories }, collections, past)
  const users = selected.map(({ uses }) => work.ops.filter((_, position) => uses[position]?.matched !== 0))
  for (const ops of users) checkRenames(ops)

  const lost = new Set<string>()
  const toList: WorkloadOp[] = []
  const sources = work.ops.map((op, position): Source => {
    if (op.op === 'list' || op.op === 'versions') return { kind: 'folders' }

    const matches = collections
      .map((collection, index) => ({ collection, index, ...(selected[index]?.uses[position] as Use) }))
      .filter(({ matched }) => matched > 0)
    if (matches.length === 0) {
      return needsNames(op, work) ? { kind: 'listing', listing: toList.push(op) - 1 } : { kind: 'fresh' }
    }

    const missing = matches.flatMap(({ collection, matched, made }) => (made < matched ? gaps.of(collection) : []))
    for (const { agent } of missing) lost.add(agent)

    // A listing can't stand in for them: it would add foreign and half-written objects, without consent.
    const used = matches.filter(({ made }) => made > 0)
    if (used.length === 0 && isOwnOp(op, context) && !isFed(op, work)) {
      failEmpty(
        op,
        [...lost].map((agent) => causeOf('SHARE_UNFINISHED', { agent })),
      )
    }

    const parts = used.map(({ collection, index, numbers, made }): SourcePart => {
      const first = numbers.count === 0 ? 0 : numberAt(numbers, 0)
      const hasAllFolders = made === collection.count && first === 0 && numbers.table === null
      return {
        collection: index,
        numbers,
        rotation: gaps.rotationOf(collection) - first,
        run: hasAllFolders ? collection.run : 1,
      }
    })
    const sized = used.every(
      ({ collection, index }) => !overwritten.has(collection.id) && !users[index]?.some((user) => user.op === 'put'),
    )
    const isHollow = used.some(({ collection }) => collection.isHollow && !filled?.has(collection.id))
    return { kind: 'collections', parts, sized, ...(isHollow ? { isHollow } : {}) }
  })
  return { collections, sources, toList, lost: [...lost], consumed: selected.map(({ consumed }) => consumed) }
}

async function select(job: SelectJob, collections: readonly Collection[], threads: Threads): Promise<Selected[]> {
  if (collections.reduce((sum, { count }) => sum + count, 0) <= SELECTED_AT_ONCE) return selectObjects(job)
  return await compute(threads, 'selectObjects', job)
}

/** `ops`: those that use one collection. Throws IoError BAD_WORK. */
function checkRenames(ops: readonly WorkloadOp[]): void {
  const takers = ops.filter(takesAway)
  if (takers.length < 2 || !takers.some(({ op }) => op === 'rename')) return

  const advice = 'Give each of them its own objects, or its own stage'
  throw new IoError('BAD_WORK', `A rename can't share ${takers[1]?.uris[0]} with a delete or another rename. ${advice}`)
}

/** Whether an op lists its objects if its path matches no prepared one. */
function needsNames({ op, uris }: WorkloadOp, { isEpoch }: ExecuteWork): boolean {
  if (op === 'put' || op === 'mkdir' || op === 'list' || op === 'versions') return false
  return isEpoch === true || uris.some((uri) => kindOf(uri) !== 'nothing')
}

/** The collections in which a complete epoch of this op writes every byte. */
export function filledIn(op: WorkloadOp, source: Source | undefined, collections: readonly Collection[]): Collection[] {
  if (op.op !== 'write' || source?.kind !== 'collections') return []
  if (source.parts.some(({ collection, numbers }) => numbers.count !== collections[collection]?.count)) return []
  const used = source.parts.flatMap(({ collection }) => collections[collection] ?? [])
  return used.filter(({ size }) => size.kind === 'fixed' && size.bytes % blockOf(op) === 0)
}

/** What `planSources` may answer for an op. It is quick for any number of objects, and names too much if it can't tell. */
export function possibleSources(op: WorkloadOp, work: ExecuteWork): { collections: Collection[]; mayList: boolean } {
  const paths = pathsOf(op)
  const usable = collectionsOf(work.prepared, work.trees, work.sharing, { agent: '' }).filter((one) => canUse(op, one))
  const answers = usable.map((collection) => matchesAny(collection, paths))
  return {
    collections: usable.filter((_, at) => answers[at] !== false),
    mayList: needsNames(op, work) && !answers.includes(true),
  }
}

/** False if the op surely reads no folder for its objects, whichever agents are lost. It is quick for any number of objects. */
export function mayNeedListing(op: WorkloadOp, work: ExecuteWork): boolean {
  if (op.uris.every((uri) => kindOf(uri) === 'nothing')) return false
  if (op.op !== 'rmdir' && patternsOf(op).every(({ single }) => single)) return false
  return possibleSources(op, work).mayList
}

/** The ops whose paths match no prepared object, so that they use whatever is there. Throws IoError BAD_WORK. */
export async function listingOps(
  work: ExecuteWork,
  context: StageContext,
  { pool, closing }: Threads,
): Promise<readonly WorkloadOp[]> {
  const past = { overwritten: new Set<string>(), consumed: new Map(), gaps: new Gaps(), pool, closing }
  return (await planSources(work, context, past)).toList
}

/** The puts and writes among `ops`, without those that write the same contents to the same place. */
export function putsOf(ops: readonly WorkloadOp[]): WorkloadOp[] {
  const puts = ops.filter(({ op }) => transferOf(op) === 'put')
  return [...new Map(puts.map((put) => [JSON.stringify([put.uris, put.data]), put])).values()]
}

/** For each op: the contents that the plan has written in or below its folders. `earlier`: the puts of earlier stages. */
export function formsOf(work: ExecuteWork, earlier: readonly WorkloadOp[]): DataSpec[][] {
  const foldersOf = (op: WorkloadOp): string[] => patternsOf(op).map(({ folder }) => folder)
  const puts = putsOf([...earlier, ...work.ops]).map((put) => ({ baseUris: foldersOf(put), data: put.data }))
  // file: and direct: reach the same files.
  const pathOf = (uri: string): string => uri.slice(uri.indexOf(':'))
  return work.ops.map((op) => {
    const folders = foldersOf(op).map(pathOf)
    const isNear = (base: string): boolean => folders.some((one) => one.startsWith(base) || base.startsWith(one))
    const near = [...puts, ...work.prepared, ...work.trees].filter(({ baseUris }) => baseUris.map(pathOf).some(isNear))
    const all = [...near.map(({ data }) => data), op.data]
    return [...new Map(all.map((data) => [JSON.stringify(formOf(data)), data])).values()]
  })
}
