/** Works out what a plan or a prepare will write to each folder, and checks that it fits. Looks at existing files block the thread. */

import { existsSync } from 'node:fs'
import { kindOf } from '../../../shared/schemes.ts'
import { parseUri } from '../../../shared/uri.ts'
import { canUse } from '../../../work/inventory/choices.ts'
import type { Repair } from '../../../work/inventory/damage.ts'
import { effectsOf } from '../../../work/kinds/effects.ts'
import { assumesObjects } from '../../../work/kinds/prepare/effects.ts'
import { type Growth, growthOf, paceOf, removesAny, takesNoSpace } from '../../../work/lanes/growth.ts'
import { mayMatch, meanBytes } from '../../../work/objects/amounts.ts'
import {
  agentFolder,
  type Collection,
  collectionOf,
  type PreparedSet,
  setsIn,
} from '../../../work/objects/collections.ts'
import { Permutation } from '../../../work/objects/permutation.ts'
import { allBelow, numberAt, type Selection } from '../../../work/objects/selection.ts'
import { transferOf } from '../../../work/operations.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import { mayFill, type Safeguards, type Space, spaceOf } from '../../../work/safeguards.ts'
import type { PrepareWork, StageContext, StageWork, ValidationWork, WorkloadOp } from '../../../work/types.ts'
import { checkFreeSpace, missingOf, SMALLER_OBJECTS, type SpaceNeed, sizeOfFile } from '../../stores/free-space.ts'

/** In larger sets, this many objects stand for all when we look for those that exist. */
const SAMPLES = 2000

/** Checks that there is room for `bytes` of new data, spread evenly over these folders. Returns notes, or throws IoError NO_SPACE. */
export function checkSpaceIn(uris: readonly string[], bytes: number, safeguards: Safeguards | undefined): AgentCause[] {
  return checkFreeSpace(spread(uris, { bytes, inodes: 0 }), SMALLER_OBJECTS, safeguards)
}

/** Checks that each file system has room for the new files that the plan is sure to write. Returns notes, or throws IoError NO_SPACE. */
export function checkSpace(
  { space, targets, bytesNeeded, works = [] }: ValidationWork,
  context: StageContext,
  safeguards?: Safeguards,
): AgentCause[] {
  if (space === undefined)
    return targets.flatMap(({ uri, writes }) => (writes ? checkSpaceIn([uri], bytesNeeded, safeguards) : []))

  // Several stages may prepare the same objects. The largest set counts.
  const largest = new Map<string, SpaceNeed[]>()
  for (const { set, collection } of collectionsWithSets(space, context)) {
    const isOfEachAgent = space.sharing === 'isolated' && set.sharers === undefined
    const copies = isOfEachAgent ? (context.agentsOnHost ?? 1) : 1
    const bytesEach = isFilledWhole(set, works) ? meanBytes(set) : preparedBytes(set)
    const needs = needsOf(collection, bytesEach, copies)

    // All folders of a set need the same, so the first stands for all.
    const [known] = largest.get(collection.id) ?? []
    if (known === undefined || (needs[0]?.bytes ?? 0) > known.bytes) largest.set(collection.id, needs)
  }

  const ofPrepares = [...largest.values()].flat()
  const ofOthers = space.others.flatMap(({ uris, bytes }) => spread(uris, { bytes, inodes: 0 }))
  const ofLoads = mayFill(safeguards) ? [] : needsOfLoads(works, context)
  return checkFreeSpace([...ofPrepares, ...ofOthers, ...ofLoads], SMALLER_OBJECTS, safeguards)
}

/** Checks that there is room for the objects that a resumed plan prepares again. `folder`: see `agentFolder`. Throws IoError NO_SPACE. */
export function checkSpaceForRepairs(repairs: readonly Repair[], folder: string, safeguards?: Safeguards): void {
  const needs = repairs.flatMap(({ set, all }) => needsOf(collectionOf(set, folder), preparedBytes(set), 1, all))
  checkFreeSpace(needs, 'free some space', safeguards)
}

/** Returns what a prepare adds to its folders. `isExact`: subtract the existing files. Looking at them blocks the thread. */
export function growthOfPrepare(work: PrepareWork, context: StageContext, isExact: boolean): Growth[] {
  if (assumesObjects(work)) return []

  return collectionsWithSets(work, context).flatMap(({ set, collection }) => {
    const pace = paceOf(takesNoSpace(set) ? { kind: 'fixed', bytes: 0 } : set.size, work.concurrency)
    const ofIsolated = set.sharers === undefined ? 'alike' : 'apart'
    const others = work.sharing === 'isolated' ? ofIsolated : 'together'

    return needsOf(collection, preparedBytes(set)).map((need): Growth => {
      const { folder, ...amount } = missingOf(isExact ? need : { ...need, existingShare: () => 0 })
      return { uri: `file://${folder}`, least: amount, most: amount, ...pace, others }
    })
  })
}

/** Returns the mean space that a prepare takes for an object of a set. */
function preparedBytes(set: PreparedSet): number {
  return takesNoSpace(set) ? 0 : meanBytes(set)
}

function collectionsWithSets(
  work: Pick<PrepareWork, 'objects' | 'trees' | 'sharing'>,
  { agent }: StageContext,
): { set: PreparedSet; collection: Collection }[] {
  return setsIn(work).map((set) => ({ set, collection: collectionOf(set, agentFolder(work.sharing, agent)) }))
}

/** Whether a stage must write all blocks of a set's files, because it has no duration to end it. */
function isFilledWhole(set: PreparedSet, works: readonly StageWork[]): boolean {
  const fills = (op: WorkloadOp): boolean => transferOf(op.op) === 'put' && canUse(op, set) && mayMatch(op, set)
  return works.some(
    (work) => 'ops' in work && work.isEpoch === true && work.durationMs === null && work.ops.some(fills),
  )
}

/**
 * Returns what the workloads are sure to add before anything is deleted. The first one without a known size needs room for its writes in
 * flight, or it couldn't do one operation.
 */
function needsOfLoads(works: readonly StageWork[], context: StageContext): SpaceNeed[] {
  const needs: SpaceNeed[] = []
  for (const work of works) {
    const { loads, cleans, isUnknown } = effectsOf(work)
    if (cleans !== undefined || isUnknown === true) break
    if (loads === undefined || loads.loggedOps != null) continue

    const growths = growthOf(loads, context)
    const hasUnknownSize = ({ least }: Growth): boolean => least.inodes === 0
    for (const growth of growths) {
      const copies = growth.others === 'alike' ? (context.agentsOnHost ?? 1) : 1
      const inFlight = spaceOf((resource) => copies * growth.atOnce[resource])
      needs.push(...spread([growth.uri], hasUnknownSize(growth) ? inFlight : growth.least))
    }
    if (removesAny(loads) || growths.some(hasUnknownSize)) break
  }
  return needs
}

/** What some objects of a collection take below each of its bases. `copies`: how many agents have such objects of their own there. */
function needsOf(
  collection: Collection,
  bytesEach: number,
  copies = 1,
  numbers = allBelow(collection.count),
): SpaceNeed[] {
  const inodes = copies * numbers.count
  return spread(collection.bases, { bytes: inodes * bytesEach, inodes }, (base) =>
    existingShare(collection, base, numbers),
  )
}

/** Divides `total` evenly among these URIs, and returns the needs of those on file systems. `shareIn`: the share that exists there already. */
function spread(uris: readonly string[], total: Space, shareIn?: (base: number) => number): SpaceNeed[] {
  const part = spaceOf((resource) => total[resource] / uris.length)
  return uris.flatMap((uri, at) =>
    kindOf(uri) === 'files' ? { folder: parseUri(uri).path, ...part, existingShare: () => shareIn?.(at) ?? 0 } : [],
  )
}

/** The share of the bytes below one of the collection's bases that are there already, 0..1. An empty file counts as one byte. */
function existingShare(collection: Collection, base: number, numbers: Selection): number {
  const folder = parseUri(collection.bases[base] ?? '').path
  const order = new Permutation(numbers.count, 0)
  let wanted = 0
  let found = 0
  for (let at = 0; at < Math.min(numbers.count, SAMPLES * collection.bases.length); at++) {
    const number = numberAt(numbers, order.at(at))
    if (collection.baseOf(number) !== base) continue
    const size = collection.sizeOf(number)
    const file = folder + collection.pathOf(number)
    wanted += Math.max(1, size)
    found += size === 0 ? Number(existsSync(file)) : Math.min(size, sizeOfFile(file))
  }
  return wanted === 0 ? 1 : found / wanted
}
