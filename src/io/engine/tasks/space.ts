/** What a plan will write to each file system. */

import { kindOf } from '../../../shared/schemes.ts'
import { parseUri } from '../../../shared/uri.ts'
import { canUse } from '../../../work/inventory/choices.ts'
import type { Repair } from '../../../work/inventory/damage.ts'
import { mayMatch, meanBytes } from '../../../work/objects/amounts.ts'
import { type Collection, collectionOf, collectionsOf, type PreparedSet } from '../../../work/objects/collections.ts'
import { Permutation } from '../../../work/objects/permutation.ts'
import { allBelow, numberAt, type Selection } from '../../../work/objects/selection.ts'
import { transferOf } from '../../../work/operations.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import type { StageContext, StageWork, ValidationWork, WorkloadOp } from '../../../work/types.ts'
import { checkFreeSpace, type SpaceNeed, sizeOfFile } from '../../system/free-space.ts'

/** In larger sets, this many objects stand for all when we look for those that exist. */
const SAMPLES = 2000

const check = (needs: readonly SpaceNeed[]): AgentCause[] =>
  checkFreeSpace(needs, 'free some space, or use fewer or smaller objects')

/** Checks that there is room for `bytes` of new data, spread evenly over these folders. Returns warnings, or throws IoError NO_SPACE. */
export function checkSpaceIn(uris: readonly string[], bytes: number): AgentCause[] {
  return check(spread(uris, bytes))
}

/**
 * Checks that each file system has room for what the plan will write to it, less the files that exist already. Returns warnings, or throws
 * IoError NO_SPACE.
 */
export function checkSpace(
  { space, targets, bytesNeeded, works = [] }: ValidationWork,
  context: StageContext,
): AgentCause[] {
  if (space === undefined) return targets.flatMap(({ uri, writes }) => (writes ? checkSpaceIn([uri], bytesNeeded) : []))
  const { objects, trees, sharing, others } = space
  const sets = [
    ...objects.map((set) => ({ set, all: collectionsOf([set], [], sharing, context) })),
    ...trees.map((tree) => ({ set: tree, all: collectionsOf([], [tree], sharing, context) })),
  ]
  const prepared = new Map<string, SpaceNeed[]>()
  // Several stages may prepare the same objects. The largest set counts.
  for (const { set, all } of sets) {
    const isTimed = isFilledForATime(set, works)
    for (const collection of all) {
      const bytes = collection.count * meanBytes(set)
      // The size of a sparse file doesn't say how much space it has taken.
      const needs = isTimed
        ? spread(collection.bases, bytes).map((need) => ({ ...need, isTimed }))
        : spread(collection.bases, bytes, (base) => existingShare(collection, base))

      const key = `${isTimed} ${collection.id}`
      if ((needs[0]?.bytes ?? 0) > (prepared.get(key)?.[0]?.bytes ?? 0)) prepared.set(key, needs)
    }
  }
  const ofOthers = others.flatMap(({ uris, bytes, isTimed = false }) =>
    spread(uris, bytes).map((need) => ({ ...need, isTimed })),
  )
  return check([...[...prepared.values()].flat(), ...ofOthers])
}

/** Checks that there is room for the objects that a resumed plan prepares again. `folder`: see `agentFolder`. Throws IoError NO_SPACE. */
export function checkSpaceForRepairs(repairs: readonly Repair[], folder: string): void {
  const needs = repairs.flatMap(({ set, all }) => {
    const collection = collectionOf(set, folder)
    const bytes = set.isHollow === true && set.isReserved !== true ? 0 : all.count * meanBytes(set)
    return spread(collection.bases, bytes, (base) => existingShare(collection, base, all))
  })
  checkFreeSpace(needs, 'free some space')
}

/** Whether its files are sparse, and all stages that write to them have a duration. */
function isFilledForATime(set: PreparedSet, works: readonly StageWork[]): boolean {
  if (set.isHollow !== true || set.isReserved === true) return false

  const fills = (op: WorkloadOp): boolean => transferOf(op.op) === 'put' && canUse(op, set) && mayMatch(op, set)
  const writing = works.filter((work) => 'ops' in work).filter(({ ops }) => ops.some(fills))
  return writing.length > 0 && writing.every(({ durationMs }) => durationMs !== null)
}

/** Objects are spread evenly over the URIs of several endpoints. */
function spread(uris: readonly string[], total: number, shareIn?: (base: number) => number): SpaceNeed[] {
  const bytes = total / uris.length
  return uris.flatMap((uri, at) =>
    kindOf(uri) === 'files' ? { folder: parseUri(uri).path, bytes, existing: () => bytes * (shareIn?.(at) ?? 0) } : [],
  )
}

/** The share of the bytes below one of the collection's bases that are there already, 0..1. */
function existingShare(collection: Collection, base: number, numbers: Selection = allBelow(collection.count)): number {
  const folder = parseUri(collection.bases[base] ?? '').path
  const order = new Permutation(numbers.count, 0)
  let [wanted, found] = [0, 0]
  for (let at = 0; at < Math.min(numbers.count, SAMPLES * collection.bases.length); at++) {
    const number = numberAt(numbers, order.at(at))
    if (collection.baseOf(number) !== base) continue
    const size = collection.sizeOf(number)
    wanted += size
    found += Math.min(size, sizeOfFile(folder + collection.pathOf(number)))
  }
  return wanted === 0 ? 1 : found / wanted
}
