/** Decides which of the listed folders an op may use, so that no op takes away a folder that another one needs. Pure. */

import { folderPatternsOf, havePlaceInCommon, parentOf } from '../../../work/objects/folder-paths.ts'
import { changesExisting, OPERATIONS } from '../../../work/operations.ts'
import { hashText } from '../../../work/random.ts'
import type { WorkloadOp } from '../../../work/types.ts'
import type { Listing } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'

/** Whether both ops may work on the same folders, and one of them renames or removes them. */
export function mayContestFolders(one: WorkloadOp, other: WorkloadOp): boolean {
  const both = [one, other]
  if (one === other || both.some(({ weight }) => weight === 0)) return false
  if (!both.every(({ op }) => op === 'rmdir' || OPERATIONS[op].acceptsFolders)) return false
  return both.some(changesExisting) && havePlaceInCommon(one, other)
}

/**
 * Returns a function that tells whether `op` may use the folder with a URI, so that competing ops get different folders. `users`: the ops
 * of the stage that work on folders, including `op`.
 *
 * A hash of the folder's name chooses among the ops whose paths match it, so all agents choose alike. All stats count as one op, and each
 * rename or rmdir as another: with a stat, a rename and a rmdir, each gets about a third.
 */
export function sideOf(op: WorkloadOp, users: readonly WorkloadOp[], runTag: string): (uri: string) => boolean {
  const sideFor = (one: WorkloadOp): WorkloadOp | string => (one.op === 'rename' || one.op === 'rmdir' ? one : one.op)
  const rivals = users.map((one) => ({ side: sideFor(one), patterns: folderPatternsOf(one, runTag) }))
  if (rivals.every(({ side }) => side === sideFor(op))) return () => true

  return (uri) => {
    const wanting = rivals.filter(
      ({ side, patterns }) =>
        side === sideFor(op) ||
        patterns.some(({ folder, matches }) => uri.startsWith(folder) && matches(uri.slice(folder.length))),
    )
    const sides = [...new Set(wanting.map(({ side }) => side))]
    const name = uri.slice(uri.lastIndexOf('/') + 1)
    return sides[hashText(name, 1) % sides.length] === sideFor(op)
  }
}

/** The paths that have listed folders below them. A rename leaves these out: while `a` has another name, no lane would find `a/b`. */
export function outerFolders(listing: Listing): ReadonlySet<string> {
  const names = new ListedNames(listing)
  const outer = new Set<string>()
  for (let number = 0; number < listing.count; number++) {
    let parent = parentOf(names.pathOf(number))
    for (; parent !== '' && !outer.has(parent); parent = parentOf(parent)) outer.add(parent)
  }
  return outer
}
