/** What a plan will write to each file system. */

import { existsSync } from 'node:fs'
import { kindOf, localPath } from '../../../shared/schemes.ts'
import { parseUri } from '../../../shared/uri.ts'
import { canUse } from '../../../work/inventory/choices.ts'
import type { Repair } from '../../../work/inventory/damage.ts'
import { effectsOf } from '../../../work/kinds/effects.ts'
import { type Growth, growthOf, paceOf, removesAny, takesNoSpace } from '../../../work/lanes/growth.ts'
import { mayMatch, meanBytes } from '../../../work/objects/amounts.ts'
import { type Collection, collectionOf, collectionsOf, type PreparedSet } from '../../../work/objects/collections.ts'
import { Permutation } from '../../../work/objects/permutation.ts'
import { allBelow, numberAt, type Selection } from '../../../work/objects/selection.ts'
import { OPS, transferOf } from '../../../work/operations.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import { mayFill, type Safeguards, type Space, spaceOf } from '../../../work/safeguards.ts'
import type { PrepareWork, StageContext, StageWork, ValidationWork, WorkloadOp } from '../../../work/types.ts'
import type { LogPart } from '../../lanes/jobs.ts'
import { checkFreeSpace, missingOf, SMALLER_OBJECTS, type SpaceNeed, sizeOfFile } from '../../stores/free-space.ts'

/** In larger sets, this many objects stand for all when we look for those that exist. */
const SAMPLES = 2000

const PUT = OPS.indexOf('put')
const DELETE = OPS.indexOf('delete')
/** In place of the size of a file that doesn't exist. */
const NO_FILE = -1

/** Checks that there is room for `bytes` of new data, spread evenly over these folders. Returns notes, or throws IoError NO_SPACE. */
export function checkSpaceIn(uris: readonly string[], bytes: number, safeguards: Safeguards | undefined): AgentCause[] {
  return checkFreeSpace(spread(uris, { bytes, inodes: 0 }), SMALLER_OBJECTS, safeguards)
}

/**
 * Checks that each file system has room for what the plan is sure to write to it, less the files that exist already. Returns notes, or
 * throws IoError NO_SPACE.
 */
export function checkSpace(
  { space, targets, bytesNeeded, works = [] }: ValidationWork,
  context: StageContext,
  safeguards?: Safeguards,
): AgentCause[] {
  if (space === undefined)
    return targets.flatMap(({ uri, writes }) => (writes ? checkSpaceIn([uri], bytesNeeded, safeguards) : []))

  const prepared = new Map<string, SpaceNeed[]>()
  const bytesIn = (needs: readonly SpaceNeed[] | undefined): number => needs?.[0]?.bytes ?? -1
  // Several stages may prepare the same objects. The largest set counts.
  for (const { set, collection } of collectionsWithSets(space, context)) {
    const copies = space.sharing === 'isolated' && set.sharers === undefined ? (context.agentsOnHost ?? 1) : 1
    const needs = needsOf(collection, !takesNoSpace(set) || isFilledWhole(set, works) ? meanBytes(set) : 0, copies)
    if (bytesIn(needs) > bytesIn(prepared.get(collection.id))) prepared.set(collection.id, needs)
  }

  const ofOthers = space.others.flatMap(({ uris, bytes }) => spread(uris, { bytes, inodes: 0 }))
  const ofLoads = mayFill(safeguards) ? [] : needsOfLoads(works, context)
  return checkFreeSpace([...[...prepared.values()].flat(), ...ofOthers, ...ofLoads], SMALLER_OBJECTS, safeguards)
}

/** Checks that there is room for the objects that a resumed plan prepares again. `folder`: see `agentFolder`. Throws IoError NO_SPACE. */
export function checkSpaceForRepairs(repairs: readonly Repair[], folder: string, safeguards?: Safeguards): void {
  const needs = repairs.flatMap(({ set, all }) =>
    needsOf(collectionOf(set, folder), takesNoSpace(set) ? 0 : meanBytes(set), 1, all),
  )
  checkFreeSpace(needs, 'free some space', safeguards)
}

/**
 * Returns what a prepare adds to its folders. `isExact`: without the files that exist already. It then looks at them, and blocks the
 * thread.
 */
export function growthOfPrepare(work: PrepareWork, context: StageContext, isExact: boolean): Growth[] {
  if (work.skipVerification && !work.forceOverwrite) return []

  return collectionsWithSets(work, context).flatMap(({ set, collection }) =>
    needsOf(collection, takesNoSpace(set) ? 0 : meanBytes(set), 1).map((need): Growth => {
      const { folder, ...amount } = missingOf(isExact ? need : { ...need, existingShare: () => 0 })
      const pace = paceOf(takesNoSpace(set) ? { kind: 'fixed', bytes: 0 } : set.size, work.concurrency)
      const others = work.sharing !== 'isolated' ? 'together' : set.sharers === undefined ? 'alike' : 'apart'
      return { uri: `file://${folder}`, least: amount, most: amount, ...pace, others }
    }),
  )
}

/**
 * Returns what a log or a script adds to its folders at its fullest: the whole log if all agents are on this host, otherwise this agent's
 * part. `isExact`: less the files that its puts replace. It then looks at them, and blocks the thread.
 */
export function growthOfLog(
  { log, own, times }: LogPart,
  context: StageContext,
  lanes: number,
  isExact: boolean,
): Growth[] {
  // A script only has the operations of one agent.
  const isWhole = times === null && context.agentsOnHost === context.agents.length
  const { names } = log
  const ops = new Uint8Array(log.ops)
  const nameOf = new Uint32Array(log.nameOf)
  const bytes = new Float64Array(log.bytes)
  const offsets = new Uint32Array(names.offsets)
  const baseOf = new Uint16Array(names.baseOf)
  const folders = names.bases.map(localPath)
  if (!ops.includes(PUT) || folders.every((folder) => folder === null)) return []

  const sizeOnDisk = (name: number, folder: string): number => {
    const file = folder + Buffer.from(names.text).toString('utf8', offsets[name], offsets[name + 1])
    return existsSync(file) ? sizeOfFile(file) : NO_FILE
  }
  // A log may have millions of names, so these are arrays.
  const isChanged = new Uint8Array(names.count)
  const sizes = new Float64Array(names.count).fill(NO_FILE)
  const tallies = folders.map(() => ({ now: { bytes: 0, inodes: 0 }, peak: { bytes: 0, inodes: 0 }, largest: 0 }))

  for (const position of isWhole ? ops.keys() : new Uint32Array(own)) {
    const name = nameOf[position] ?? 0
    const folder = folders[baseOf[name] ?? 0]
    const tally = tallies[baseOf[name] ?? 0]
    if (folder == null || tally === undefined || (ops[position] !== PUT && ops[position] !== DELETE)) continue

    const before = isExact && isChanged[name] === 0 ? sizeOnDisk(name, folder) : (sizes[name] ?? NO_FILE)
    const after = ops[position] === PUT ? (bytes[position] ?? 0) : NO_FILE
    isChanged[name] = 1
    sizes[name] = after
    tally.now.bytes += Math.max(0, after) - Math.max(0, before)
    tally.now.inodes += Number(after >= 0) - Number(before >= 0)
    tally.peak.bytes = Math.max(tally.peak.bytes, tally.now.bytes)
    tally.peak.inodes = Math.max(tally.peak.inodes, tally.now.inodes)
    tally.largest = Math.max(tally.largest, after)
  }

  return tallies.flatMap(({ peak, largest }, at): Growth | [] => {
    const pace = paceOf({ kind: 'uniform', min: 0, max: largest }, lanes / tallies.length)
    const others = isWhole ? 'together' : 'apart'
    return folders[at] === null ? [] : { uri: names.bases[at] ?? '', least: peak, most: peak, ...pace, others }
  })
}

function collectionsWithSets(
  { objects, trees, sharing }: Pick<PrepareWork, 'objects' | 'trees' | 'sharing'>,
  context: StageContext,
): { set: PreparedSet; collection: Collection }[] {
  return [
    ...objects.flatMap((set) => collectionsOf([set], [], sharing, context).map((collection) => ({ set, collection }))),
    ...trees.flatMap((set) => collectionsOf([], [set], sharing, context).map((collection) => ({ set, collection }))),
  ]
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
    const isOpen = ({ least }: Growth): boolean => least.inodes === 0
    for (const growth of growths) {
      const copies = growth.others === 'alike' ? (context.agentsOnHost ?? 1) : 1
      const inFlight = spaceOf((resource) => copies * growth.atOnce[resource])
      needs.push(...spread([growth.uri], isOpen(growth) ? inFlight : growth.least))
    }
    if (removesAny(loads) || growths.some(isOpen)) break
  }
  return needs
}

/** What some objects of a collection take below each of its bases. `copies`: how many agents have such objects of their own there. */
function needsOf(
  collection: Collection,
  bytesEach: number,
  copies: number,
  numbers = allBelow(collection.count),
): SpaceNeed[] {
  const inodes = copies * numbers.count
  return spread(collection.bases, { bytes: inodes * bytesEach, inodes }, (base) =>
    existingShare(collection, base, numbers),
  )
}

/** Objects are spread evenly over the URIs of several endpoints. */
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
  let [wanted, found] = [0, 0]
  for (let at = 0; at < Math.min(numbers.count, SAMPLES * collection.bases.length); at++) {
    const number = numberAt(numbers, order.at(at))
    if (collection.baseOf(number) !== base) continue
    const [size, file] = [collection.sizeOf(number), folder + collection.pathOf(number)]
    wanted += Math.max(1, size)
    found += size === 0 ? Number(existsSync(file)) : Math.min(size, sizeOfFile(file))
  }
  return wanted === 0 ? 1 : found / wanted
}
