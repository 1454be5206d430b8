/** Says which prepared objects an agent of a cleanup deletes. Pure. With many objects it takes a while. */

import { isRemote } from '../../shared/uri.ts'
import { collectionOf, type PreparedSet, setsIn } from '../objects/collections.ts'
import { atPositions, intersection, NO_NUMBERS, type Selection, union, without } from '../objects/selection.ts'
import { shareOf } from '../objects/shares.ts'
import { Subtrees } from '../objects/subtrees.ts'
import type { CleanupWork, StageContext } from '../types.ts'
import { setsInUse } from './choices.ts'
import { isCommon } from './common-folders.ts'
import { type Crew, type Inventory, isGone, type ObjectRange } from './inventory.ts'
import { alsoIn, foldersOfSet, sharersIn } from './places.ts'
import { madeBy, withAssumedSets } from './preparing.ts'
import type { Leftovers } from './sources.ts'
import { withoutProvenTwins } from './twins.ts'

/**
 * Returns the prepared objects that this agent of a cleanup deletes, with one item for each of `collectionsIn`. An object that several sets
 * have is in only one item.
 */
export function leftoversOf(
  inventory: Inventory,
  work: CleanupWork,
  crew: Crew & Pick<StageContext, 'heirOf'>,
): Leftovers[] {
  const { makeUp } = crew
  const sets = setsIn(work)
  const goneLast = inventory.ranges.toSorted((a, b) => Number(isGone(a)) - Number(isGone(b)))
  // An earlier run may have left the objects that a later stage will prepare.
  const { ranges } = withAssumedSets(
    withAssumedSets({ ...inventory, ranges: goneLast }, setsInUse(work)),
    sets,
    'unsure',
  )
  const bySet = rangesBySet(withoutProvenTwins(ranges, inventory), sets)

  const overlapping = overlappingSets(sets)
  const own = sets.map((set): Leftovers => {
    const all = bySet.get(set) ?? []
    const agents = sharersIn({ ...crew, agents: makeUp?.began ?? crew.agents }, work.sharing, set.sharers)
    const isShared = isOneStorage(set, all, agents, inventory, work)
    const ownPart = (range: ObjectRange): Selection => {
      if (makeUp === undefined) return shareOfRange(range, crew.agent, agents)

      const lost = makeUp.lost.filter((agent) => agents.includes(agent))
      const orphans = lost.map((agent) => shareOfRange(range, agent, agents)).reduce(union, NO_NUMBERS)
      return dealtTo(crew.agent, sharersIn(crew, work.sharing, set.sharers), orphans)
    }
    const shares = isShared ? all : all.map((range) => ({ ...range, numbers: ownPart(range) }))

    const there = numbersOf(shares.filter(({ state }) => state === 'there'))
    const unsure = numbersOf(shares.filter((range) => (isGone(range) ? range.mayRemain : range.state === 'unsure')))
    const ofThisRun = numbersOf(shares.filter(({ makers }) => makers.agents.length > 0 && !makers.arePresumed))
    const namesakes = overlapping(set).map((at) => {
      const common = shares.map((range) => alsoIn(sets[at] as PreparedSet, range))
      return { set: at, numbers: common.reduce(union, NO_NUMBERS) }
    })

    // Nobody knows how far the lost agents have come.
    if (makeUp !== undefined) {
      const left = union(there, unsure)
      return {
        isShared,
        all: numbersOf(shares),
        there: NO_NUMBERS,
        unsure: left,
        tried: intersection(left, ofThisRun),
        namesakes,
      }
    }

    const copies = isShared ? NO_NUMBERS : copiesOf(all, crew.agent)

    return {
      isShared,
      all: union(numbersOf(shares), copies),
      there,
      unsure: union(unsure, without(copies, there)),
      tried: intersection(unsure, ofThisRun),
      namesakes,
    }
  })

  if (work.sharing !== 'isolated') return own

  // Only a lost agent knew what was left in its own folder.
  const inherited = own.map((one) => ({
    ...one,
    there: NO_NUMBERS,
    unsure: one.all,
    tried: union(one.there, one.tried),
  }))
  return [
    ...(makeUp === undefined ? own : own.map(() => NOTHING_LEFT)),
    ...(crew.heirOf ?? []).flatMap(() => inherited),
  ]
}

const NOTHING_LEFT: Leftovers = {
  isShared: true,
  all: NO_NUMBERS,
  there: NO_NUMBERS,
  unsure: NO_NUMBERS,
  tried: NO_NUMBERS,
  namesakes: [],
}

const numbersOf = (ranges: readonly ObjectRange[]): Selection =>
  ranges.map(({ numbers }) => numbers).reduce(union, NO_NUMBERS)

/** Returns a function that gives the positions of the sets which share some of a set's folders, but spread their objects otherwise. */
function overlappingSets(sets: readonly PreparedSet[]): (set: PreparedSet) => number[] {
  const places = sets.flatMap((set, at) => foldersOfSet(set).map((folder) => ({ folder, at })))
  const byFolder = Map.groupBy(places, ({ folder }) => folder)

  return (set) => {
    const near = new Set(foldersOfSet(set).flatMap((folder) => byFolder.get(folder)?.map(({ at }) => at) ?? []))
    return [...near].filter((at) => sets[at]?.baseUris.join() !== set.baseUris.join())
  }
}

function copiesOf(ranges: readonly ObjectRange[], agent: string): Selection {
  const made = ranges.flatMap((range) => range.formerMakers.map((makers) => madeBy(agent, { ...range, makers })))
  return made.reduce(union, NO_NUMBERS)
}

/** A range goes to a set with its own endpoints if there is one, because they may lead to different storage. */
function rangesBySet(ranges: readonly ObjectRange[], sets: readonly PreparedSet[]): Map<PreparedSet, ObjectRange[]> {
  const bySet = new Map<PreparedSet, ObjectRange[]>(sets.map((set) => [set, []]))
  const byBases = Map.groupBy(sets, ({ baseUris }) => baseUris.join())

  for (const range of ranges) {
    let left = range
    for (const set of [...(byBases.get(range.set.baseUris.join()) ?? []), ...sets]) {
      const numbers = alsoIn(set, left)
      if (numbers.count > 0) bySet.get(set)?.push({ ...range, numbers })
      left = { ...left, numbers: without(left.numbers, numbers) }
      if (left.numbers.count === 0) break
    }
  }
  return bySet
}

/** Whether any agent may delete any of these objects. Otherwise each host may have a storage of its own under the same URI. */
function isOneStorage(
  set: PreparedSet,
  ranges: readonly ObjectRange[],
  agents: readonly string[],
  inventory: Inventory,
  work: CleanupWork,
): boolean {
  const { seeingLocks, late } = inventory
  if (agents.length === 1 || ranges.every(({ makers }) => makers.agents.length === 0)) return true
  // A late agent may create objects after the others have deleted them.
  if (late.length > 0 && ranges.some(({ state }) => state === 'unsure')) return false

  const seeing = new Set(seeingLocks)
  if (work.isShared === true || work.sharing === 'coordinator') return true
  if (isCommon(set, agents, inventory) || agents.every((agent) => seeing.has(agent))) return true

  // Each agent would try all folders of a large tree. A guess at the makers isn't worth that.
  const isLargeTree = !set.baseUris.some(isRemote) && Subtrees.of(collectionOf(set), agents.length) !== null
  return isLargeTree && ranges.every(({ makers }) => makers.arePresumed)
}

/** What the agent has made itself, and its part of what lost or unknown agents have made. */
function shareOfRange(range: ObjectRange, agent: string, agents: readonly string[]): Selection {
  const present = new Set(agents)
  const lost = range.makers.agents.filter((maker) => !present.has(maker))
  const orphans =
    range.makers.agents.length === 0
      ? range.numbers
      : lost.map((maker) => madeBy(maker, range)).reduce(union, NO_NUMBERS)

  return union(madeBy(agent, range), dealtTo(agent, agents, orphans))
}

function dealtTo(agent: string, agents: readonly string[], numbers: Selection): Selection {
  const rank = { agentIndex: agents.indexOf(agent), agents: agents.length }
  return atPositions(numbers, shareOf(rank, 0, 0, numbers.count))
}
