/**
 * The folders that a path stands for if it matches no file. A path with a wildcard and a slash at its end names folders, as in a shell.
 * Any other path only stands for those that a mkdir of this run has made: if all files are in subfolders, `data/*` must give
 * an error, and not the figures of three folders. Pure.
 */

import { localPath } from '../../shared/schemes.ts'
import { OPERATIONS } from '../operations.ts'
import type { WorkloadOp } from '../types.ts'
import { isRenamed } from './collections.ts'
import { type Pattern, patternsOf, placesOf } from './glob.ts'
import { isMark } from './ownership.ts'

type OpPath = Pick<WorkloadOp, 'uris' | 'pattern'>

/** Tells whether a path names folders, as in a shell: it has a wildcard, and a slash at its end. */
export function isPathOfFolders(path: string): boolean {
  return path.endsWith('/') && /[*?]/.test(path)
}

const hasPathOfFolders = ({ uris, pattern }: OpPath): boolean => isPathOfFolders(pattern ?? uris[0] ?? '')

/**
 * Tells whether an op works on any folders that its path matches, whoever has made them: its kind accepts folders, as stat and rename do,
 * and its path has a wildcard and ends with a slash.
 */
export function namesFolders(op: WorkloadOp): boolean {
  return OPERATIONS[op.op].acceptsFolders === true && hasPathOfFolders(op)
}

/**
 * Returns, for each endpoint, the pattern of the folders that an op's path stands for: any that match if `isPathOfFolders`, and otherwise
 * only those that a mkdir of this run has made. `runTag`: see `PutNames`.
 */
export function folderPatternsOf(op: OpPath, runTag: string): FolderPattern[] {
  if (!hasPathOfFolders(op)) return patternsOf(op).map((pattern) => madeFolders(pattern, runTag))

  const uris = op.uris.map((uri) => uri.slice(0, -1))
  return patternsOf(op.pattern === undefined ? { uris } : { uris, pattern: op.pattern.slice(0, -1) }).map(anyFolders)
}

/** Paths are relative to `folder`, and have no slash at their end. */
export interface FolderPattern {
  readonly folder: string
  matches(path: string): boolean
  mayMatchBelow(path: string): boolean
}

function anyFolders({ folder, rest }: Pattern): FolderPattern {
  return {
    folder,
    matches: (path) => rest.test(path) && !isMark(path),
    mayMatchBelow: (path) => rest.allowsStart(`${path}/`),
  }
}

/** With `folder: per_lane`, `tree/*` matches the folders of lanes. It then stands for what they contain, as `tree/` does for rmdir. */
function madeFolders({ folder, rest }: Pattern, runTag: string): FolderPattern {
  const hasTag = (path: string): boolean => path.includes(runTag, path.lastIndexOf('/') + 1)
  const isMade = (path: string): boolean => hasTag(path) && /_\d+$/.test(path) && !isRenamed(path)
  const isMatchingLane = (path: string): boolean => hasTag(path) && path.endsWith('_d') && rest.test(path)

  return {
    folder,
    matches: (path) => isMade(path) && (rest.test(path) || isMatchingLane(parentOf(path))),
    mayMatchBelow: (path) => isMatchingLane(path) || rest.allowsStart(`${path}/`),
  }
}

/** `a/b` for `a/b/c`, and '' for `a`. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')))
}

/** Tells whether two ops work in the same folder of a file system, or one in a subfolder of the other's. */
export function havePlaceInCommon(one: WorkloadOp, other: WorkloadOp): boolean {
  const foldersOf = (op: WorkloadOp): string[] => placesOf(op).flatMap((uri) => localPath(uri) ?? [])
  return foldersOf(one).some((a) => foldersOf(other).some((b) => a.startsWith(b) || b.startsWith(a)))
}

/** Returns an error message if an op may work within a folder that another op renames, which would fail on healthy storage. Else null. */
export function folderRenameFault(ops: readonly WorkloadOp[]): string | null {
  for (const rename of ops.filter((op) => op.op === 'rename' && namesFolders(op))) {
    // Entries with the same path divide its folders.
    const victim = ops.find((other) => other.uris[0] !== rename.uris[0] && havePlaceInCommon(rename, other))
    if (victim === undefined) continue

    const conflict = `A rename of ${rename.uris[0]} may take away folders that the ${victim.op} of ${victim.uris[0]} needs`
    return `${conflict}. Give each of them its own folder, or its own stage`
  }
  return null
}
