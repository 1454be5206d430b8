/**
 * Finds out whether agents with different mounts or gateways have one storage. Each writes a marker, and then looks for those of its
 * neighbours. Of two that have one storage, at least the later one finds the other's. Pure.
 */

import { asFolder, placeOf } from '../../shared/uri.ts'
import { type PreparedSet, setsIn } from '../objects/collections.ts'
import type { StageWork } from '../types.ts'
import { withCommonDevice } from './common-devices.ts'
import type { Effects, Mark, Outcome } from './effects.ts'
import type { Crew, Inventory } from './inventory.ts'
import { needsNames } from './outlook.ts'
import { alsoIn, foldersOfSet } from './places.ts'
import { foldersOfTwins } from './twins.ts'

/** On each side. So the agents of up to 16 storages may take turns in the list. */
const NEIGHBOURS = 16

/**
 * Returns the agents whose marker files this agent looks for, to test whether they share its storage: up to 16 on each side of it in the
 * list.
 */
export function neighboursOf({ agent, agents }: Crew): string[] {
  const rank = agents.indexOf(agent)
  return agents.slice(Math.max(0, rank - NEIGHBOURS), rank + NEIGHBOURS + 1).filter((other) => other !== agent)
}

/** Returns the agents that are proven, by finding each other's marker files, to see the same storage at a URI. Empty without a proof. */
export function agentsAt(uri: string, { commonFolders }: Pick<Inventory, 'commonFolders'>): readonly string[] {
  return commonFolders.find(({ place }) => placeOf(uri).startsWith(place))?.agents ?? []
}

/** Tells whether marker files have proved that all these agents see the same folder for a prepared set. */
export function isCommon(set: PreparedSet, agents: readonly string[], inventory: Inventory): boolean {
  const proven = new Set(foldersOfSet(set).flatMap((folder) => agentsAt(folder, inventory)))
  return agents.every((agent) => proven.has(agent))
}

/**
 * Tells whether a stage prepares or may list objects at a target that not all agents have. If these targets prove to be one storage, the
 * agents divide those objects. False in isolated mode.
 */
export function hasOwnEndpoints({ prepares, loads }: Effects): boolean {
  if ((prepares ?? loads)?.sharing === 'isolated') return false

  const users = prepares === undefined ? (loads?.ops.filter((op) => needsNames(op, loads)) ?? []) : setsIn(prepares)
  return users.some(({ sharers }) => sharers !== undefined)
}

/**
 * Returns the folders in which a stage's agents write marker files to test whether they share one storage. Folders that are proven already
 * are left out, and a single agent gets none.
 * Besides the stage's own `marks`, these are the folders of a prepare's sets for which the agents have different endpoints, whose names
 * also exist on another endpoint, or which a lost agent has helped to make.
 */
export function marksOf(inventory: Inventory, { prepares, marks = [] }: Effects, crew: Crew): Mark[] {
  const { agents } = crew
  const present = new Set(agents)
  const ofLost = inventory.ranges.filter(({ makers }) => makers.agents.some((agent) => !present.has(agent)))

  const sets = prepares === undefined || prepares.sharing === 'isolated' ? [] : setsIn(prepares)
  const twins = prepares === undefined ? [] : foldersOfTwins(inventory, { prepares }, crew)
  const isDealtAnew = (set: PreparedSet): boolean =>
    set.baseUris.some((base) => twins.includes(asFolder(base))) || ofLost.some((range) => alsoIn(set, range).count > 0)
  const ofSets = sets
    .filter((set) => set.sharers !== undefined || isDealtAnew(set))
    .flatMap(({ baseUris, sharers }) =>
      baseUris.map((base) => ({ folder: asFolder(base), provesTarget: sharers !== undefined, store: prepares?.store })),
    )
  return [...marks, ...ofSets].filter(({ folder }) => agents.length > 1 && agentsAt(folder, inventory).length === 0)
}

/** Returns the inventory with the folders that a stage's markers have proved to be common to this agent and others. */
export function afterMarkers(inventory: Inventory, effects: Effects, outcome: Outcome): Inventory {
  const { crew } = outcome
  const marks = marksOf(inventory, effects, crew)
  const agents = marks.length === 0 ? [] : linkedIn(outcome)
  if (agents.length < 2) return inventory

  const targets = (crew.targets ?? []).map((uri) => placeOf(asFolder(uri)))
  const proven = marks.map(({ folder, provesTarget }) => {
    const place = placeOf(folder)
    return targets.find((target) => provesTarget && place.startsWith(target)) ?? place
  })
  const added = [...new Set(proven)].map((place) => ({ place, agents }))
  return { ...inventory, commonFolders: [...inventory.commonFolders, ...added] }
}

/** This agent, and all to which a chain of markers leads. */
function linkedIn({ crew, receipts }: Outcome): string[] {
  const sees = (agent: string, other: string): boolean =>
    receipts.get(agent)?.forInventory?.sees?.includes(other) === true

  const linked = new Set([crew.agent])
  for (const agent of linked) {
    for (const other of neighboursOf({ ...crew, agent }))
      if (sees(agent, other) || sees(other, agent)) linked.add(other)
  }
  return crew.agents.filter((agent) => linked.has(agent))
}

/**
 * Returns the work in which agents that are proven to have one storage share its objects, as if they had the same target. The same goes for
 * a raw device.
 */
export function withCommonFolders<Work extends StageWork>(work: Work, inventory: Inventory): Work {
  if (inventory.commonFolders.length === 0 && inventory.commonDevices === undefined) return work

  const widened = (sharers: readonly string[] | undefined, uris: readonly string[]): string[] | undefined =>
    sharers && [...new Set([...uris.flatMap((uri) => agentsAt(uri, inventory)), ...sharers])]
  const setOf = (set: PreparedSet): object => ({ ...set, sharers: widened(set.sharers, foldersOfSet(set)) })
  const isProven = (uri: string): boolean => agentsAt(uri, inventory).length > 0

  return {
    ...work,
    ...('trees' in work && { trees: work.trees.map(setOf) }),
    ...('trees' in work && 'objects' in work && { objects: work.objects.map(setOf) }),
    ...('putSharers' in work && work.putUris.every(isProven) && { putSharers: widened(work.putSharers, work.putUris) }),
    ...('prepared' in work && {
      prepared: work.prepared.map(setOf),
      ops: work.ops.map((op) => ({ ...withCommonDevice(op, inventory), sharers: widened(op.sharers, op.uris) })),
    }),
  }
}
