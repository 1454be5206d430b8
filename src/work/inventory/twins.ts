/**
 * Twins are sets with equal names that each use another endpoint alone. The plan doesn't say whether they are the same objects, so the
 * agents of a prepare or a cleanup try that with a marker. Without that proof, each counts by itself. Pure.
 */

import { asFolder, placeOf } from '../../shared/uri.ts'
import { type PreparedSet, setsIn } from '../objects/collections.ts'
import { intersection, without } from '../objects/selection.ts'
import type { Effects, Outcome, Receipt } from './effects.ts'
import type { Crew, Inventory, ObjectRange } from './inventory.ts'
import { alsoIn, foldersOfSet, haveOnePlace, leadsTo, onOtherEndpoints, sharedNames } from './places.ts'

/** Stands in for a receipt, so it knows of no marker. */
export const ONLY_FINISHED: Receipt = { isFinished: true, forInventory: { hasUnknownTwins: true } }

/**
 * Tells whether a range has objects with the names of `set` on another endpoint, and isn't known to be in the set's folder. `moved` is the
 * same set through the other endpoints.
 */
export function isTwin(set: PreparedSet, moved: PreparedSet, range: ObjectRange): boolean {
  return range.state !== 'cleaned' && !leadsTo(set, range) && alsoIn(moved, range).count > 0
}

/**
 * Tells whether a set and a range in one folder are too large, with different layouts, to compare their names. They may have any name in
 * common, and a marker can't make them one, because nobody knows which. `moved`: see `isTwin`.
 */
export function mayBeTwin(moved: PreparedSet, range: ObjectRange): boolean {
  return sharedNames(moved, range.set) === null
}

/**
 * Tells whether the markers of a prepare have shown if its endpoints lead to one folder. The agents may have different endpoints, so it is
 * false if any agent reports that it has no answer.
 */
export function haveCompared({ receipts }: Outcome): boolean {
  const all = [...receipts.values()]
  return all.some(({ isFinished }) => isFinished) && !all.some(({ forInventory }) => forInventory?.hasUnknownTwins)
}

/** Returns the inventory with a note that a prepare's markers have compared the folders of its twins, if they have. */
export function withComparedFolders(inventory: Inventory, effects: Effects, outcome: Outcome): Inventory {
  if (effects.prepares === undefined || !haveCompared(outcome)) return inventory

  const folders = [...inventory.comparedFolders, ...foldersOfTwins(inventory, effects, outcome.crew)]
  return { ...inventory, comparedFolders: [...new Set(folders)] }
}

/** Returns the folders of the twins (sets with equal names on different endpoints) that a prepare makes, or a cleanup deletes. */
export function foldersOfTwins({ lots: ranges }: Inventory, { prepares, cleans }: Effects, crew: Crew): string[] {
  // Such a prepare only names what an earlier run has left.
  if (prepares?.skipVerification && !prepares.forceOverwrite) return []

  const work = prepares ?? cleans
  const sets = work === undefined ? [] : setsIn(work)
  const twins = sets.flatMap((set) => {
    const moved = onOtherEndpoints(set, crew)
    if (moved === null) return []

    const earlier = ranges.filter((range) => isTwin(set, moved, range)).map((range) => range.set)
    const beside = sets.filter((other) => !haveOnePlace(set, other) && sharedNames(moved, other)?.count !== 0)
    return earlier.length + beside.length === 0 ? [] : [...earlier, set]
  })
  return [...new Set(twins.flatMap(({ baseUris }) => baseUris.map(asFolder)))]
}

/**
 * Returns the pairs of ranges that may be the same objects through different endpoints, each pair in both orders. Ranges whose numbers
 * differ have no object in common.
 */
export function twinsAmong(ranges: readonly ObjectRange[], crew: Crew): [ObjectRange, ObjectRange][] {
  return ranges.flatMap((range) => {
    const moved = onOtherEndpoints(range.set, crew)
    const twins =
      moved === null ? [] : ranges.filter((other) => isTwin(range.set, moved, other) || mayBeTwin(moved, other))
    return twins
      .filter(({ numbers }) => intersection(numbers, range.numbers).count > 0)
      .map((twin): [ObjectRange, ObjectRange] => [range, twin])
  })
}

/**
 * Returns the inventory with these groups of URIs, which markers have proved to be one folder. If A is B, and B is C, all three become one
 * group.
 */
export function withSameFolders(inventory: Inventory, groups: Inventory['sameFolders']): Inventory {
  if (groups.length === 0) return inventory

  let { sameFolders } = inventory
  for (const proven of groups) {
    const linked = sameFolders.filter((group) => group.some((folder) => proven.includes(folder)))
    const others = sameFolders.filter((group) => !linked.includes(group))
    sameFolders = [...others, [...new Set([...linked.flat(), ...proven])].sort()].sort()
  }
  return { ...inventory, sameFolders }
}

/** The folders that are proven to be that of a set on one endpoint, including its own. None without a proof. */
export function provenUris({ baseUris }: PreparedSet, { sameFolders }: Inventory): readonly string[] {
  const isOwn = (folder: string): boolean => baseUris.every((base) => placeOf(asFolder(base)) === placeOf(folder))
  return sameFolders.find((group) => group.some(isOwn)) ?? []
}

/** Returns the range with the folders that markers have proved to be its own added to `otherWays`. */
export function withProvenUris(range: ObjectRange, inventory: Inventory): ObjectRange {
  const baseUris = provenUris(range.set, inventory)
  if (baseUris.length === 0) return range

  const all = new Set([...foldersOfSet({ ...range.set, baseUris }), ...range.otherWays])
  return { ...range, otherWays: [...all].filter((folder) => !foldersOfSet(range.set).includes(folder)) }
}

/** Leaves each object only in the first range that has it, if markers have since proved that the ranges' folders are one. */
export function withoutProvenTwins(ranges: readonly ObjectRange[], inventory: Inventory): ObjectRange[] {
  return ranges.map((range, at) => {
    const baseUris = provenUris(range.set, inventory)
    const anywhere = { ...range.set, baseUris }
    const earlier = baseUris.length === 0 ? [] : ranges.slice(0, at)
    return { ...range, numbers: earlier.reduce((left, other) => without(left, alsoIn(anywhere, other)), range.numbers) }
  })
}
