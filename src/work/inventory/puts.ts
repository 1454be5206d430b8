/** What the inventory knows about objects that only a listing can name: who has put them where, with which contents. Pure. */

import { kindOf, supports } from '../../shared/schemes.ts'
import { placeOf } from '../../shared/uri.ts'
import { formOf } from '../contents/form.ts'
import { CHUNK_BYTES } from '../limits.ts'
import { setsIn } from '../objects/collections.ts'
import { pathsOf, patternsOf, stateIn } from '../objects/glob.ts'
import { largestOf } from '../objects/sizes.ts'
import { OPERATIONS, transferOf } from '../operations.ts'
import type { DataSpec, ExecuteWork, WorkloadOp } from '../types.ts'
import {
  type Crew,
  distinct,
  type Inventory,
  NO_TALLY,
  type PutSizes,
  type PutStage,
  type Removal,
  type Written,
} from './inventory.ts'
import { areNear, foldersOfOp, foldersOfSet, onAllEndpoints } from './places.ts'

/**
 * Tells whether the path of `op` may match the objects or folders that `maker` creates. False if `maker` creates nothing, or only the kind
 * (objects or folders) that `op` can't work on.
 */
export function mayFind(op: WorkloadOp, maker: WorkloadOp): boolean {
  const { does, isOnFolders } = OPERATIONS[maker.op]
  const isSameKind = isOnFolders ? op.op === 'rmdir' || OPERATIONS[op.op].acceptsFolders : op.op !== 'rmdir'
  if (does !== 'create' || !isSameKind) return false

  const paths = pathsOf(op)
  const hasSubfolders = (maker.prefixShards ?? 1) > 1 || maker.hasLaneFolders === true
  const flatFolders = patternsOf(op).flatMap(({ folder, isFlat }) => (isFlat ? placeOf(folder) : []))

  return patternsOf(maker).some(({ folder, prefix }) => {
    const inFolder = stateIn(paths, [folder])
    // A path such as `new/log-*` enters no subfolder of `new`, so only the names of the objects decide.
    const mayEnter = hasSubfolders && !flatFolders.includes(placeOf(folder))
    return (mayEnter ? inFolder : paths.after(inFolder, `${prefix}obj_`)).active.length > 0
  })
}

/**
 * Returns the records of the earlier puts, copies and mkdirs whose new objects or folders the op's path may match, on any of the agent's
 * endpoints.
 */
export function makersFor(op: WorkloadOp, { written }: Pick<Inventory, 'written'>, crew: Crew): Written[] {
  const anywhere = onAllEndpoints(op, crew)
  return written.filter((one) => mayFind(anywhere, one.op))
}

/**
 * Tells whether earlier deletes may explain why the op's path matches nothing: one may have removed earlier puts that the path matches, or
 * a timed delete has worked within the path. A delete of `data/*` doesn't show that `data/typo-*` ever had any objects.
 */
export function mayBeUsedUp(op: WorkloadOp, inventory: Inventory, crew: Crew): boolean {
  if (makersFor(op, inventory, crew).some(({ thinnedBy }) => thinnedBy !== 'nobody')) return true

  const startsOf = (one: WorkloadOp): string[] => patternsOf(one).map(({ folder, prefix }) => placeOf(folder) + prefix)
  const removed = inventory.removals.filter(({ isTimed }) => isTimed).flatMap((one) => startsOf(one.op))
  return startsOf(onAllEndpoints(op, crew)).some((start) => removed.some((one) => one.startsWith(start)))
}

/**
 * Tells whether another op of the same stage creates what this op works on, at a path that it may match: a put for a delete, or a mkdir for
 * an rmdir. A put counts for a read only with `dynamicPutPool`.
 */
export function isFed(op: WorkloadOp, { ops, dynamicPutPool }: ExecuteWork): boolean {
  const usesPool = dynamicPutPool === true && OPERATIONS[op.op].does === 'read'
  const maker = usesPool ? 'put' : OPERATIONS[op.op].maker
  return ops.some(
    (other) => other.op === maker && other.weight > 0 && (other.uris[0] === op.uris[0] || mayFind(op, other)),
  )
}

/** Returns the data specs without duplicates. Specs count as one if they give the same deduplication and compression (`formOf`). */
export function distinctForms(all: readonly DataSpec[]): DataSpec[] {
  return [...new Map(all.map((data) => [JSON.stringify(formOf(data)), data])).values()]
}

/**
 * Returns the distinct data specs that an object may have which `op` finds by listing. They are the op's own, and those of the prepared
 * sets and the writes whose folders are the same as the op's, or inside or above it, on any endpoint. Writes of this stage and earlier ones
 * count, but not those of later stages.
 */
export function listedForms(op: WorkloadOp, inventory: Inventory, work: ExecuteWork, crew: Crew): DataSpec[] {
  const folders = foldersOfOp(onAllEndpoints(op, crew))
  const writes = [...inventory.written.map((one) => one.op), ...work.ops].filter((one) => transferOf(one.op) === 'put')
  const near = [
    ...writes.filter((one) => areNear(folders, foldersOfOp(one))),
    ...setsIn(work).filter((set) => areNear(folders, foldersOfSet(set))),
  ]
  return distinctForms([...near, op].map(({ data }) => data))
}

/** Returns the distinct data specs of the earlier puts whose objects the op's path may match. Empty if there are none. */
export function putForms(op: WorkloadOp, inventory: Inventory, crew: Crew): DataSpec[] {
  return distinctForms(makersFor(op, inventory, crew).map((one) => one.op.data))
}

/**
 * Tells whether these puts may leave a mix of contents if they replace one file at the same time. Puts on object storage never do.
 * They may if their contents differ, or if their sizes vary and they are direct, deduplicated or take several system calls. If one is at 3
 * MiB when another empties the file and writes 1 MiB, there is a hole between them.
 */
export function mayTear(puts: readonly WorkloadOp[]): boolean {
  const onFiles = puts.filter(({ uris }) => uris.some((uri) => kindOf(uri) === 'files'))
  if (distinctForms(onFiles.map(({ data }) => data)).length > 1) return true

  const sizes = distinct(onFiles.flatMap(({ size }) => size ?? []))
  if (sizes.length < 2 && sizes.every(({ kind }) => kind === 'fixed')) return false

  // A direct put cuts its last block to size, and the pages that are repeated depend on the size.
  const dependsOnSize = ({ uris, data }: WorkloadOp): boolean =>
    data.dedupFactor > 1 || uris.some((uri) => supports(uri, 'direct'))
  return onFiles.some(dependsOnSize) || sizes.some((size) => largestOf(size) > CHUNK_BYTES)
}

/**
 * Merges several records of the sizes of puts, by stage. A program may give several stages one sequence. Their names are the same then, so
 * a sequence with conflicting sizes gets an empty list.
 */
export function joinedSizes(all: readonly PutSizes[]): PutSizes {
  const joined: Record<string, PutSizes[string]> = {}
  for (const [sequence, sizes] of all.flatMap((some) => Object.entries(some))) {
    const { [sequence]: known = sizes } = joined
    joined[sequence] = distinct([known, sizes]).length === 1 ? sizes : []
  }
  return joined
}

/**
 * Returns a key that is equal for ops of one kind with the same paths, contents, subfolders and credentials. `Inventory.written` keeps such
 * ops as one.
 */
export function keyOf(op: WorkloadOp): string {
  return JSON.stringify([op.op, op.uris, op.data, op.prefixShards, op.hasLaneFolders, op.credentials])
}

/**
 * Returns the inventory with a note that `op` has written objects or folders. Steps and rounds repeat an entry, so it is kept once.
 * `agents` are those that created new names. `mayMix`: it may have left files with a mix of contents.
 */
export function withWritten(
  inventory: Inventory,
  op: WorkloadOp,
  agents: readonly string[],
  mayMix: boolean,
  { sizes = {}, stage }: { readonly sizes?: PutSizes; readonly stage?: PutStage | undefined } = {},
): Inventory {
  const known = inventory.written.find((one) => keyOf(one.op) === keyOf(op))
  const entry: Written = {
    op: known?.op ?? op,
    agents: [...new Set([...(known?.agents ?? []), ...agents])],
    thinnedBy: known?.thinnedBy ?? 'nobody',
    sizes: joinedSizes([known?.sizes ?? {}, sizes]),
    stages: (known?.stages ?? []).concat(stage ?? []),
    tally: known?.tally ?? NO_TALLY,
    mayMix: mayMix || known?.mayMix === true,
  }
  const written =
    known === undefined ? [...inventory.written, entry] : inventory.written.map((one) => (one === known ? entry : one))
  return { ...inventory, written }
}

/** Returns the inventory with a note that these agents have run a delete or rmdir, also on the earlier puts that its path may match. */
export function withRemoval(inventory: Inventory, removal: Removal, agents: readonly string[]): Inventory {
  const { op } = removal
  const deleters = new Set(agents)
  const written = inventory.written.map((one): Written => {
    if (one.thinnedBy === 'others' || !mayFind(op, one.op)) return one
    return { ...one, thinnedBy: one.agents.every((agent) => deleters.has(agent)) ? 'makers' : 'others' }
  })

  const others = inventory.removals.filter((one) => one.op.op !== op.op || one.op.uris.join() !== op.uris.join())
  return { ...inventory, written, removals: [...others, removal] }
}

/**
 * Returns the inventory after a stage that may have created objects in these folders (null: anywhere). A path that a delete had emptied no
 * longer counts as empty if its folder is one of them, or inside or above one.
 */
export function afterRefill(inventory: Inventory, folders: readonly string[] | null, crew: Crew): Inventory {
  const removals = inventory.removals.map(({ op, isEmptied, ...rest }) => ({
    ...rest,
    op,
    isEmptied: isEmptied && folders !== null && !areNear(folders, foldersOfOp(onAllEndpoints(op, crew))),
  }))
  return { ...inventory, removals }
}
