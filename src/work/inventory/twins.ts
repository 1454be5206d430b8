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
 * Tells whether `range` has objects with the names of `set` on another endpoint, so that they may be the same objects. False if a cleanup
 * has deleted them, or if they are known to be in the set's own folder. `moved` is the same set through the other endpoints.
 */
export function isTwin(set: PreparedSet, moved: PreparedSet, range: ObjectRange): boolean {
  return range.state !== 'cleaned' && !leadsTo(set, range) && alsoIn(moved, range).count > 0
}

/**
 * Tells whether `moved` (a set through its other endpoints) and a range have a folder in common, but different layouts and too many names
 * to compare. They may then have any name in common, and a marker file can't tell which.
 */
export function mayBeTwin(moved: PreparedSet, range: ObjectRange): boolean {
  return sharedNames(moved, range.set) === null
}

/**
 * Tells whether the marker files of a prepare have shown if its endpoints lead to one folder, whatever the answer was. False if no agent
 * has finished, or if any agent reports that it couldn't tell: the agents may have different endpoints.
 */
export function haveCompared({ receipts }: Outcome): boolean {
  const all = [...receipts.values()]
  return all.some(({ isFinished }) => isFinished) && !all.some(({ forInventory }) => forInventory?.hasUnknownTwins)
}

/**
 * Returns the inventory with a prepare's `foldersOfTwins` (folders with equal names on different endpoints) added to `comparedFolders`. It
 * is unchanged for other stages, and if the marker files couldn't tell whether they are one folder.
 */
export function withComparedFolders(inventory: Inventory, effects: Effects, outcome: Outcome): Inventory {
  if (effects.prepares === undefined || !haveCompared(outcome)) return inventory

  const folders = [...inventory.comparedFolders, ...foldersOfTwins(inventory, effects, outcome.crew)]
  return { ...inventory, comparedFolders: [...new Set(folders)] }
}

/**
 * Returns the base folders of twins: the sets of a prepare or a cleanup that have the same object names as a set on another endpoint, and
 * those other sets. Empty for other stages, and for an unforced prepare with `skipVerification`.
 */
export function foldersOfTwins({ ranges }: Inventory, { prepares, cleans }: Effects, crew: Crew): string[] {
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

/**
 * Returns all URIs that marker files have proved to be the same folder as the set's base folder, including its own. Empty without a proof,
 * and always for a set with several different base folders.
 */
export function provenUris({ baseUris }: PreparedSet, { sameFolders }: Inventory): readonly string[] {
  const isOwn = (folder: string): boolean => baseUris.every((base) => placeOf(asFolder(base)) === placeOf(folder))
  return sameFolders.find((group) => group.some(isOwn)) ?? []
}

/**
 * Returns the range with more folders in `otherFolders`: those that marker files have proved to be the same as its own. It is unchanged
 * without a proof, or if its set has several base folders.
 */
export function withProvenUris(range: ObjectRange, inventory: Inventory): ObjectRange {
  const baseUris = provenUris(range.set, inventory)
  if (baseUris.length === 0) return range

  const all = new Set([...foldersOfSet({ ...range.set, baseUris }), ...range.otherFolders])
  return { ...range, otherFolders: [...all].filter((folder) => !foldersOfSet(range.set).includes(folder)) }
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
