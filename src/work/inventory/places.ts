/** An object is a place and a name. Endpoints, `file:` and `direct:` only say how to reach it. Pure. */

import { oncePer } from '../../shared/once-per.ts'
import { asFolder, belowAllEndpoints, placeOf } from '../../shared/uri.ts'
import { isOwnOp } from '../lanes/lane-plan.ts'
import { type Collection, collectionOf, type PreparedSet } from '../objects/collections.ts'
import { patternsOf } from '../objects/glob.ts'
import { allBelow, filtered, intersection, NO_NUMBERS, type Selection } from '../objects/selection.ts'
import type { ExecuteWork, SharingMode, WorkloadOp } from '../types.ts'
import type { Crew, ObjectRange } from './inventory.ts'

/** Sets with different layouts are compared name by name, up to this many. */
const COMPARED_MAX = 100_000

// A plan may have a thousand sets, and each stage asks about all of them.
/** Returns the folders that hold a set's objects, one for each base URI, in the form of `placeOf`. */
export const foldersOfSet = oncePer((set: PreparedSet): readonly string[] =>
  basesOfSet(set).map((base) => base + (set.subfolder ?? '')),
)

/** Returns a set's folders without the subfolder of a step. The paths of entries are compared with these. */
export const basesOfSet = oncePer((set: PreparedSet): readonly string[] =>
  set.baseUris.map((base) => placeOf(asFolder(base))),
)

/** The names that a set has for all agents. */
export const namesOfSet = oncePer((set: PreparedSet): Collection => collectionOf(set))

/** Finds the few items in some folders without looking at all others. */
export class ByFolder<Item> {
  readonly #items: Item[] = []
  readonly #positions = new Map<string, number[]>()
  readonly #foldersOf: (item: Item) => readonly string[]

  constructor(items: readonly Item[], foldersOf: (item: Item) => readonly string[]) {
    this.#foldersOf = foldersOf
    for (const item of items) this.add(item)
  }

  add(item: Item): void {
    for (const folder of this.#foldersOf(item)) {
      const positions = this.#positions.get(folder) ?? []
      if (positions.length === 0) this.#positions.set(folder, positions)
      positions.push(this.#items.length)
    }
    this.#items.push(item)
  }

  /** Returns the items in any of these folders, in the order in which they were added. */
  in(folders: readonly string[]): Item[] {
    const lists = folders.map((folder) => this.#positions.get(folder) ?? [])
    const positions = lists.length === 1 ? (lists[0] ?? []) : lists.flat().sort((a, b) => a - b)
    return positions.filter((position, at) => position !== positions[at - 1]).map((at) => this.#items[at] as Item)
  }
}

/** Returns all folders through which these prepared objects are known to be reachable: those of their set, and those in `otherFolders`. */
export function foldersOfRange({ set, otherFolders }: ObjectRange): readonly string[] {
  return otherFolders.length === 0 ? foldersOfSet(set) : [...foldersOfSet(set), ...otherFolders]
}

/** Returns the folder in which each of the op's paths begins, before any wildcard, in the form of `placeOf`. */
export function foldersOfOp(op: WorkloadOp): string[] {
  return patternsOf(op).map(({ folder }) => placeOf(folder))
}

/** Tells whether two sets have a folder in common. So a set on all endpoints is in the same place as a set on one of them. */
export function haveOnePlace(one: PreparedSet, other: PreparedSet): boolean {
  const others = foldersOfSet(other)
  return foldersOfSet(one).some((folder) => others.includes(folder))
}

/** Tells whether one of `folders` is the same as one of `others`, or inside it, or above it. Each must end with a slash. */
export function areNear(folders: readonly string[], others: readonly string[]): boolean {
  return folders.some((folder) => others.some((other) => folder.startsWith(other) || other.startsWith(folder)))
}

/** Returns the op with its path repeated below each of the agent's endpoints. A path that is below none of them stays as it is. */
export function onAllEndpoints(op: WorkloadOp, crew: Crew): WorkloadOp {
  const others = belowAllEndpoints(op.uris, crew.targets).filter((uri) => uri.endsWith(op.pattern ?? ''))
  return { ...op, uris: [...new Set([...op.uris, ...others])] }
}

/**
 * Returns a copy of the set whose base folders are the same paths below the agent's other endpoints. Null if the set uses all endpoints
 * already, or is below none.
 */
export function onOtherEndpoints(set: PreparedSet, crew: Crew): PreparedSet | null {
  const own = set.baseUris.map(asFolder)
  const baseUris = belowAllEndpoints(own, crew.targets).filter((uri) => !own.includes(uri))
  return baseUris.length === 0 ? null : { ...set, baseUris }
}

/**
 * Tells whether one of the folders of `set` is known to hold the objects of `range`: it is a folder of the range's own set, or is in
 * `otherFolders`.
 */
export function leadsTo(set: PreparedSet, range: ObjectRange): boolean {
  return haveOnePlace(set, range.set) || range.otherFolders.some((folder) => foldersOfSet(set).includes(folder))
}

/**
 * Returns the set as seen through the op's endpoint, if each uses a single, different endpoint, and otherwise the set itself. In a step for
 * one endpoint, a path below the target also means the objects that were prepared through another endpoint only.
 */
export function throughEndpointOf(
  { uris, pattern }: WorkloadOp,
  set: PreparedSet,
  { endpoints = [] }: ExecuteWork,
): PreparedSet {
  if (uris.length > 1 || set.baseUris.length > 1 || uris[0] === pattern) return set

  const roots = endpoints.map(asFolder)
  const [from, to] = [set.baseUris, uris].map(([uri]) => roots.find((root) => uri?.startsWith(root)))
  if (from === undefined || to === undefined || from === to) return set
  return { ...set, baseUris: set.baseUris.map((base) => to + base.slice(from.length)) }
}

/**
 * Returns the numbers of the objects that have the same path in both sets; none if the sets have no folder in common. With 2 and 4 shards,
 * these are 0, 1, 4, 5 and so on. Null if the sets are too large to tell: `validate` refuses a plan in which both exist at once.
 */
export function sharedNames(one: PreparedSet, other: PreparedSet): Selection | null {
  return haveOnePlace(one, other) ? equalNames(one, other) : NO_NUMBERS
}

function equalNames(one: PreparedSet, other: PreparedSet): Selection | null {
  const a = namesOfSet(one)
  const b = namesOfSet(other)
  const common = allBelow(Math.min(a.count, b.count))
  if (!mayMeet(a, b)) return NO_NUMBERS
  if (shapeOf(a) === shapeOf(b)) return common
  return common.count > COMPARED_MAX ? null : filtered(common, (number) => a.pathOf(number) === b.pathOf(number))
}

/**
 * Returns the numbers of the objects of `range` that `set` has too, with the same name in the same folder. Empty if the two are too large
 * to compare.
 */
export function alsoIn(set: PreparedSet, range: ObjectRange): Selection {
  return leadsTo(set, range) ? intersection(range.numbers, equalNames(set, range.set) ?? NO_NUMBERS) : NO_NUMBERS
}

/** Names contain their numbers, so the first ones show the masks. `d1_1/f0` and `d1_1/d2_1/f0` meet later if both have files on level 2. */
function mayMeet(a: Collection, b: Collection): boolean {
  const [upper, lower] = a.layout.topLevel <= b.layout.topLevel ? [a, b] : [b, a]
  if (upper.layout.topLevel === lower.layout.topLevel) return a.pathOf(0) === b.pathOf(0)

  const parts = lower.pathOf(0).split('/')
  const raised = [...parts.slice(0, upper.layout.topLevel), parts.at(-1)].join('/')
  return upper.layout.depth >= lower.layout.topLevel && upper.pathOf(0) === raised
}

/** A deeper tree with files on all levels begins with the names of a shallower one. */
function shapeOf({ layout: { width, perFolder, topLevel } }: Collection): string {
  return `${width} ${perFolder} ${topLevel}`
}

/**
 * Returns the stage's working agents that see the same objects as this one: only itself in isolated mode, and otherwise itself and
 * `sharers`. `sharers` undefined means all agents.
 */
export function sharersIn(crew: Crew, sharing: SharingMode, sharers: readonly string[] | undefined): readonly string[] {
  if (sharing !== 'isolated' && sharers === undefined) return crew.agents

  const known = new Set(sharing === 'isolated' ? [] : sharers).add(crew.agent)
  return crew.agents.filter((agent) => known.has(agent))
}

/** Returns those of the agents that run an op. Empty if its weight is 0. */
export function performersAmong(agents: readonly string[], op: WorkloadOp): string[] {
  return op.weight > 0 ? agents.filter((agent) => isOwnOp(op, { agent })) : []
}
