/**
 * Finds out whether agents with different mounts or gateways have one storage. Each writes a marker, and then looks for those of its
 * neighbours. Of two that have one storage, at least the later one finds the other's. Pure.
 */

import { type PreparedSet, setsIn } from '../../shared/objects/collections.ts'
import type { StageWork, WorkloadOp } from '../../shared/types.ts'
import { asFolder, placeOf } from '../../shared/uri.ts'
import type { Effects, Mark, Outcome } from './effects.ts'
import type { Crew, Inventory } from './inventory.ts'
import { alsoIn, foldersOfSet } from './places.ts'

/** On each side. With two, one lost agent doesn't break the chain. */
const NEIGHBOURS = 2

export function neighboursOf({ agent, agents }: Crew): string[] {
  const seat = agents.indexOf(agent)
  return agents.slice(Math.max(0, seat - NEIGHBOURS), seat + NEIGHBOURS + 1).filter((other) => other !== agent)
}

function isInside(place: string, { commonFolders }: Inventory): boolean {
  return commonFolders.some((common) => place.startsWith(common))
}

export function isCommon(set: PreparedSet, inventory: Inventory): boolean {
  return foldersOfSet(set).some((folder) => isInside(folder, inventory))
}

/** A prepare needs the proof if the agents have different ways to a set, or if it deals anew what a lost agent has helped to make. */
export function marksOf(inventory: Inventory, { prepares, marks = [] }: Effects, { agents }: Crew): Mark[] {
  const present = new Set(agents)
  const ofLost = inventory.lots.filter(({ makers }) => makers.agents.some((agent) => !present.has(agent)))

  const sets = prepares === undefined || prepares.sharing === 'isolated' ? [] : setsIn(prepares)
  const ofSets = sets
    .filter((set) => set.sharers !== undefined || ofLost.some((lot) => alsoIn(set, lot).count > 0))
    .flatMap(({ baseUris, sharers }) =>
      baseUris.map((base) => ({ folder: asFolder(base), provesTarget: sharers !== undefined, store: prepares?.store })),
    )
  return [...marks, ...ofSets].filter(({ folder }) => agents.length > 1 && !isInside(placeOf(folder), inventory))
}

export function afterMarkers(inventory: Inventory, effects: Effects, outcome: Outcome): Inventory {
  const { crew } = outcome
  const marks = marksOf(inventory, effects, crew)
  if (marks.length === 0 || !areAllLinked(outcome)) return inventory

  const targets = (crew.targets ?? []).map((uri) => placeOf(asFolder(uri)))
  const proven = marks.map(({ folder, provesTarget }) => {
    const place = placeOf(folder)
    return targets.find((target) => provesTarget && place.startsWith(target)) ?? place
  })
  return { ...inventory, commonFolders: [...new Set([...inventory.commonFolders, ...proven])] }
}

/** A lost agent doesn't count. A late one has no report either, but will work again. */
function areAllLinked({ crew, receipts, late }: Outcome): boolean {
  const remaining = crew.agents.filter((agent) => receipts.has(agent) || late.includes(agent))
  const sees = (agent: string, other: string): boolean =>
    receipts.get(agent)?.forInventory?.sees?.includes(other) === true

  const linked = new Set(remaining.slice(0, 1))
  for (const agent of linked) {
    for (const other of neighboursOf({ ...crew, agent }))
      if (sees(agent, other) || sees(other, agent)) linked.add(other)
  }
  return linked.size > 1 && remaining.every((agent) => linked.has(agent))
}

/** The work in which all agents share what is in common folders, as with `shared_filesystem: true`. */
export function withCommonFolders<Work extends StageWork>(work: Work, inventory: Inventory): Work {
  if (inventory.commonFolders.length === 0) return work

  const forAll = ({ sharers: _, ...rest }: PreparedSet | WorkloadOp): object => rest
  const setOf = (set: PreparedSet): object => (isCommon(set, inventory) ? forAll(set) : set)
  const isShared = (uri: string): boolean => isInside(placeOf(uri), inventory)

  return {
    ...work,
    ...('trees' in work && { trees: work.trees.map(setOf) }),
    ...('trees' in work && 'objects' in work && { objects: work.objects.map(setOf) }),
    ...('putSharers' in work && work.putUris.every(isShared) && { putSharers: undefined }),
    ...('prepared' in work && {
      prepared: work.prepared.map(setOf),
      ops: work.ops.map((op) => (op.uris.some(isShared) ? forAll(op) : op)),
    }),
  }
}
