/** Decides which prepared objects each entry of a workload may use, on all agents together. Pure. With many objects it takes a while. */

import { kindOf } from '../../shared/schemes.ts'
import { placeOf } from '../../shared/uri.ts'
import { blockOf } from '../objects/amounts.ts'
import { collectionOf, type PreparedSet, setsIn } from '../objects/collections.ts'
import { pathsOf } from '../objects/glob.ts'
import { matchCollection } from '../objects/matching.ts'
import { intersection, NO_NUMBERS, remembered, type Selection, slice, union, without } from '../objects/selection.ts'
import { effectOf, OPERATIONS } from '../operations.ts'
import type { ExecuteWork, WorkloadOp } from '../types.ts'
import { type Crew, type Inventory, isGone, type ObjectRange } from './inventory.ts'
import {
  alsoIn,
  areNear,
  ByFolder,
  basesOfSet,
  foldersOfOp,
  foldersOfSet,
  performersAmong,
  sharersIn,
  throughEndpointOf,
} from './places.ts'
import { isTwin, provenUris } from './twins.ts'

/** How one entry uses one range. */
export interface Choice {
  readonly range: ObjectRange
  /** The range's set with the endpoints and sharers of this stage. */
  readonly set: PreparedSet
  readonly performers: readonly string[]
  /** All numbers of the set that the path matches, whether they exist or not. */
  readonly matches: Selection
  /** Those that the entry may use: without what is gone, and without what other entries get. */
  readonly numbers: Selection
}

/** Tells whether an op deletes or renames objects, so that other entries can't find them any more. False for ops on folders. */
export const takesAway = (op: WorkloadOp): boolean =>
  ['remove', 'rename'].includes(effectOf(op)) && !OPERATIONS[op.op].isOnFolders

/**
 * Tells whether this kind of op can work on the objects of a prepared set; it doesn't match the path. False for ops on folders, and for
 * puts, which create new names. Only a put whose path ends with a slash can use a tree, whose files it replaces.
 */
export function canUse({ op, uris }: WorkloadOp, set: PreparedSet): boolean {
  if (OPERATIONS[op].isOnFolders) return false
  // Puts write new objects beside prepared ones. Only in trees do they replace existing files.
  return !OPERATIONS[op].makesNames || (!('count' in set) && uris.every((uri) => uri.endsWith('/')))
}

/**
 * Returns the prepared sets and trees from which a workload chooses its objects. It leaves out empty ones, and those with `isRepeat`, whose
 * objects don't exist at that time or are for another step.
 */
export function setsInUse(work: Parameters<typeof setsIn>[0]): PreparedSet[] {
  return setsIn(work).filter(({ isRepeat }) => isRepeat !== true)
}

/**
 * Decides which prepared objects each op of a workload may use, and returns one list for each op. The list has a `Choice` for each
 * `ObjectRange` in which the op's path matches objects, even deleted ones. It is empty if the op uses no prepared objects.
 */
export function choicesOf(inventory: Inventory, work: ExecuteWork, crew: Crew): Choice[][] {
  const sets = new ByFolder(setsInUse(work), foldersOfSet)
  const visible = inventory.ranges.flatMap((range) => {
    const near = range.state === 'cleaned' ? [] : sets.in(foldersOfSet(range.set))
    const seen = near.find(({ baseUris }) => baseUris.join() === range.set.baseUris.join()) ?? near[0]
    if (seen === undefined) return []

    // A program may name only some of the objects that it has prepared.
    const named = near.map((set) => alsoIn(set, range)).reduce(union)
    return {
      range,
      named,
      set: { ...range.set, baseUris: seen.baseUris, ...(seen.sharers && { sharers: seen.sharers }) },
    }
  })

  const wishes = work.ops.map((op) => {
    const folders = foldersOfOp(op)
    const matching = visible.flatMap(({ range, named, set: prepared }): Wish[] => {
      const set = reachedBy(op, prepared, inventory, work)
      if (!canUse(op, set) || !areNear(folders, basesOfSet(set))) return []

      const matches = matchesOf(op, set)
      const numbers = intersection(named, matches)
      const performers = performersAmong(sharersIn(crew, work.sharing, set.sharers), op)
      return numbers.count === 0 ? [] : [{ op, range, set, performers, matches, numbers }]
    })

    // A put into a tree that has no files left gives its objects new names.
    const isAllGone = matching.every(({ range }) => isGone(range))
    if (isAllGone && op.op === 'put') return []

    const isUsable = ({ state, mayRemain }: ObjectRange): boolean =>
      // A late agent may still be writing or deleting what it has left unsure.
      state === 'there' || (state === 'unsure' ? inventory.late.length === 0 : isAllGone && mayRemain)
    return matching.map((one) =>
      isUsable(one.range) && one.performers.length > 0 ? one : { ...one, numbers: NO_NUMBERS },
    )
  })

  const byRange = Map.groupBy(wishes.flat(), ({ range }) => range)
  const given = new Map([...byRange.values()].flatMap((rivals) => [...divided(rivals, work)]))
  return wishes.map((own) => own.map((wish) => ({ ...wish, numbers: given.get(wish) ?? NO_NUMBERS })))
}

/** A set with the endpoints through which an op uses it. An endpoint that has a twin of the set only leads to that twin. */
function reachedBy(op: WorkloadOp, set: PreparedSet, inventory: Inventory, work: ExecuteWork): PreparedSet {
  const proven = provenUris(set, inventory).filter((uri) => areNear(foldersOfOp(op), [placeOf(uri)]))
  if (proven.length > 0) return { ...set, baseUris: proven }

  const moved = throughEndpointOf(op, set, work)
  return moved === set || inventory.ranges.some((range) => isTwin(set, moved, range)) ? set : moved
}

/** A pattern that picks single folders among 100 million takes seconds, and each step of a curve asks again. */
const recentMatches = new Map<string, Selection>()
const RECENT_MAX = 8

/** Returns the numbers of the set's objects that the op's path matches, whether they exist or not. Keeps the last few results. */
export function matchesOf(op: WorkloadOp, set: PreparedSet): Selection {
  const collection = collectionOf(set)
  const key = JSON.stringify([op.uris, op.pattern, collection.id, collection.count, collection.layout])
  return remembered(recentMatches, key, () => matchCollection(collection, pathsOf(op)), RECENT_MAX)
}

interface Wish extends Choice {
  readonly op: WorkloadOp
}

/**
 * Divides the objects of one range among the entries. They are cut in groups that the same entries want: with gets in `d1_1/` and `d1_9/`
 * and a delete of `*`, one cut through all of them would leave nothing in `d1_9/`.
 */
function divided(wishes: readonly Wish[], work: ExecuteWork): Map<Wish, Selection> {
  const mayConflict = wishes.length > 1 && wishes.some(({ op }) => takesAway(op) || op.op === 'put')
  const given = new Map(wishes.map((wish) => [wish, mayConflict ? NO_NUMBERS : wish.numbers]))
  if (!mayConflict) return given

  for (const group of groupsOf(wishes.map(({ numbers }) => numbers))) {
    const rivals = wishes.filter(({ numbers }) => intersection(group, numbers).count > 0)
    for (const [wish, numbers] of sharesOfGroup(group, rivals, work)) {
      given.set(wish, union(given.get(wish) ?? NO_NUMBERS, numbers))
    }
  }
  return given
}

/** Other entries keep the lower half. Deletes and renames divide the upper one: S3 answers a second delete with a success. */
function* sharesOfGroup(group: Selection, rivals: readonly Wish[], work: ExecuteWork): Iterable<[Wish, Selection]> {
  const takers = rivals.filter(({ op }) => takesAway(op))
  const users = rivals.filter(({ op }) => !takesAway(op))
  const [kept, taken] = halvesOf(group, takers.length > 0 && users.length > 0)

  const startOf = (index: number): number => Math.ceil((taken.count * index) / takers.length)
  for (const [index, taker] of takers.entries()) yield [taker, slice(taken, startOf(index), startOf(index + 1))]

  const isDisturbed = users.some(({ op }) => op.op === 'put') && users.some(({ op }) => needsSteadyObjects(op, work))
  const [steady, replaced] = halvesOf(kept, isDisturbed)
  for (const user of users) yield [user, user.op.op === 'put' ? replaced : steady]
}

/** Without a conflict, both sides get all. */
function halvesOf(all: Selection, isContested: boolean): [Selection, Selection] {
  const middle = Math.ceil(all.count / 2)
  return isContested ? [slice(all, 0, middle), slice(all, middle)] : [all, all]
}

/** A put changes the size of an object, and empties a file before it writes. A block may then be beyond the end, or be a hole. */
function needsSteadyObjects(op: WorkloadOp, { verify }: ExecuteWork): boolean {
  return blockOf(op) > 0 || (verify && op.op === 'get' && op.uris.some((uri) => kindOf(uri) === 'files'))
}

/** Cuts what is wanted into groups, so that each wish has all objects of a group or none. */
function groupsOf(wishes: readonly Selection[]): Selection[] {
  let groups = [wishes.reduce(union)]
  for (const wanted of wishes) {
    groups = groups
      .flatMap((group) => [intersection(group, wanted), without(group, wanted)])
      .filter(({ count }) => count > 0)
  }
  return groups
}
