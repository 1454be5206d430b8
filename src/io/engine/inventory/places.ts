/** An object is a place and a name. Endpoints, `file:` and `direct:` are only ways to it. Pure. */

import { isOwnOp } from '../../lanes/lane-plan.ts'
import { type Collection, collectionOf, type PreparedSet } from '../../shared/objects/collections.ts'
import { patternsOf } from '../../shared/objects/glob.ts'
import { allBelow, filtered, intersection, NO_NUMBERS, type Selection } from '../../shared/objects/selection.ts'
import type { ExecuteWork, SharingMode, WorkloadOp } from '../../shared/types.ts'
import { asFolder, placeOf } from '../../shared/uri.ts'
import type { Crew, Lot } from './inventory.ts'

/** Sets with different layouts are compared name by name, up to this many. */
const COMPARED_MAX = 100_000

const knownFolders = new WeakMap<PreparedSet, readonly string[]>()

/** A plan may have a thousand sets, and each is compared with all others. */
export function foldersOfSet(set: PreparedSet): readonly string[] {
  const folders = knownFolders.get(set) ?? set.baseUris.map((base) => placeOf(asFolder(base)) + (set.subfolder ?? ''))
  knownFolders.set(set, folders)
  return folders
}

export function foldersOfOp(op: WorkloadOp): string[] {
  return patternsOf(op).map(({ folder }) => placeOf(folder))
}

/** A set on all endpoints is in the same place as a set on one of them. */
export function haveOnePlace(one: PreparedSet, other: PreparedSet): boolean {
  const others = foldersOfSet(other)
  return foldersOfSet(one).some((folder) => others.includes(folder))
}

/** Whether one of the folders is in or above one of the others. */
export function areNear(folders: readonly string[], others: readonly string[]): boolean {
  return folders.some((folder) => others.some((other) => folder.startsWith(other) || other.startsWith(folder)))
}

/** The same op through each of the agent's endpoints. */
export function onAllWays(op: WorkloadOp, { targets = [] }: Crew): WorkloadOp {
  const roots = targets.map(asFolder)
  const paths = op.uris.flatMap((uri) => roots.flatMap((root) => (uri.startsWith(root) ? uri.slice(root.length) : [])))
  const others = [...new Set(paths)].flatMap((path) => roots.map((root) => root + path))
  return { ...op, uris: [...new Set([...op.uris, ...others.filter((uri) => uri.endsWith(op.pattern ?? ''))])] }
}

/** In the turn of an endpoint, a set has only that one. But a later prepare may have replaced some of its objects through another. */
export function onKnownWays(set: PreparedSet, lots: readonly Lot[]): PreparedSet {
  if (set.baseUris.length > 1) return set

  const spread = lots.find(
    (lot) => lot.set.baseUris.length > 1 && lot.set.subfolder === set.subfolder && haveOnePlace(set, lot.set),
  )
  return spread === undefined ? set : { ...set, baseUris: spread.set.baseUris }
}

/** In the turn of an endpoint, a path below the target also means the objects that were prepared through another one only. */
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
 * The numbers of the objects that both sets have. With 2 and 4 shards, these are 0, 1, 4, 5 and so on. Null if the sets are too large to
 * tell: `validate` refuses a plan in which both exist at once.
 */
export function sharedNames(one: PreparedSet, other: PreparedSet): Selection | null {
  if (!haveOnePlace(one, other)) return NO_NUMBERS

  const a = collectionOf(one)
  const b = collectionOf(other)
  const common = allBelow(Math.min(a.count, b.count))
  if (!mayMeet(a, b)) return NO_NUMBERS
  if (shapeOf(a) === shapeOf(b)) return common
  return common.count > COMPARED_MAX ? null : filtered(common, (number) => a.pathOf(number) === b.pathOf(number))
}

/** The numbers of a lot whose objects this set has too. */
export function alsoIn(set: PreparedSet, lot: Lot): Selection {
  return intersection(lot.numbers, sharedNames(set, lot.set) ?? NO_NUMBERS)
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

/** The working agents that see the same objects as this one. `sharers`: see `ObjectSet`. */
export function sharersIn(crew: Crew, sharing: SharingMode, sharers: readonly string[] | undefined): readonly string[] {
  if (sharing !== 'isolated' && sharers === undefined) return crew.agents

  const known = new Set(sharing === 'isolated' ? [] : sharers).add(crew.agent)
  return crew.agents.filter((agent) => known.has(agent))
}

export function performersAmong(agents: readonly string[], op: WorkloadOp): string[] {
  return op.weight > 0 ? agents.filter((agent) => isOwnOp(op, { agent })) : []
}
