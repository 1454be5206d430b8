/** Says from the work alone what an entry will use, for questions about later stages. The plan has marked the sets that won't exist. Pure. */

import { oncePer } from '../../shared/once-per.ts'
import { kindOf } from '../../shared/schemes.ts'
import type { Automaton } from '../objects/automaton.ts'
import type { PreparedSet } from '../objects/collections.ts'
import { keyOfPaths, pathsOf, patternsOf } from '../objects/glob.ts'
import { matchesAny } from '../objects/matching.ts'
import { remembered } from '../objects/selection.ts'
import { listsNames, OPERATIONS } from '../operations.ts'
import type { ExecuteWork, WorkloadOp } from '../types.ts'
import { canUse, matchesOf, setsInUse } from './choices.ts'
import { areNear, basesOfSet, foldersOfOp, namesOfSet } from './places.ts'

/**
 * Tells whether an op needs the names of existing objects, and so must list them if its path matches no prepared one. False for put, mkdir,
 * list and versions, and on null:// outside an epoch.
 */
export function needsNames({ op, uris }: WorkloadOp, { isEpoch }: ExecuteWork): boolean {
  if (OPERATIONS[op].makesNames || listsNames(op)) return false
  return isEpoch === true || uris.some((uri) => kindOf(uri) !== 'nothing')
}

interface Sources {
  readonly sets: readonly PreparedSet[]
  readonly mayList: boolean
}

/**
 * Returns the prepared sets that an op's path may match, and whether the op may have to list its objects. It is quick for any number of
 * objects: in doubt, it includes a set and expects a listing.
 */
export function possibleSources(op: WorkloadOp, work: ExecuteWork): Sources {
  return knownSources(work)(op)
}

const knownSources = oncePer((work: ExecuteWork) => oncePer((op: WorkloadOp) => findSources(op, work)))

/** By the paths of an op. Each stage of a plan asks again. */
const answersOfSet = oncePer((_: PreparedSet) => new Map<string, boolean | null>())

function findSources(op: WorkloadOp, work: ExecuteWork): Sources {
  const key = keyOfPaths(op)
  let paths: Automaton | undefined
  const matchNow = (set: PreparedSet): boolean | null => {
    paths ??= pathsOf(op)
    return matchesAny(namesOfSet(set), paths)
  }
  const folders = foldersOfOp(op)
  const usable = setsInUse(work).filter((set) => areNear(folders, basesOfSet(set)) && canUse(op, set))
  const answers = usable.map((set) => remembered(answersOfSet(set), key, () => matchNow(set)))
  return {
    sets: usable.filter((_, at) => answers[at] !== false),
    mayList: needsNames(op, work) && !answers.includes(true),
  }
}

/**
 * Tells whether an op may have to list a folder to find its objects. It ignores that prepared objects may become unsure, which also takes a
 * listing. It is quick for any number of objects.
 */
export function mayNeedListing(op: WorkloadOp, work: ExecuteWork): boolean {
  if (op.uris.every((uri) => kindOf(uri) === 'nothing')) return false
  if (op.op !== 'rmdir' && patternsOf(op).every(({ single }) => single)) return false
  return possibleSources(op, work).mayList
}

/**
 * Returns the ops that must list their objects, because they need existing ones and their paths match no prepared one. With many objects it
 * may take a while.
 */
export function listingOps(work: ExecuteWork): WorkloadOp[] {
  return work.ops.filter((op) => {
    const { sets, mayList } = possibleSources(op, work)
    return mayList && sets.every((set) => matchesOf(op, set).count === 0)
  })
}
