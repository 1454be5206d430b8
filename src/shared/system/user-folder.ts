/** A user's private folder inside one that all users share, such as /tmp. Other users can't read it, plant it, or block it by taking its name. */

import { lstatSync, mkdirSync, readdirSync, rmdirSync, type Stats } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { codeOf, orElse } from '../io-errors.ts'

/** Tells whether a file or folder belongs to this user, and nobody else has any right to it. */
export function isPrivate({ uid, mode }: Stats): boolean {
  return process.getuid === undefined || (uid === process.getuid() && (mode & 0o077) === 0)
}

/**
 * Returns this user's folder in `parent`, and creates it on first use. If something else has its name, it gets the next free number, as
 * in `paceline-peers-1000.1`. Processes that start together try the same names in the same order, so they all get the same folder.
 */
export function userFolderIn(parent: string): string {
  const usual = usualFolderIn(parent)
  if (isOwnFolder(usual)) return usual

  // The other user may have given up the usual name since, while our processes still use the numbered folder.
  const numbered = orElse(() => readdirSync(parent), [])
    .filter((name) => name.startsWith(`${path.basename(usual)}.`))
    .sort((a, b) => a.length - b.length || (a < b ? -1 : 1))
    .map((name) => path.join(parent, name))
    .find(isOwnFolder)
  if (numbered !== undefined) return numbered

  for (let number = 0; ; number += 1) {
    const folder = number === 0 ? usual : `${usual}.${number}`
    if (take(folder)) return folder
  }
}

/** Returns the folder through which this user's peers on this host find each other. If it can't be created, the mesh says why. */
export function rendezvousDir(): string {
  return orElse(() => userFolderIn(tmpdir()), usualFolderIn(tmpdir()))
}

/**
 * Returns the folders in which the user's key may be, the best first. /tmp is the same for all processes of a host, whereas TMPDIR and
 * HOME differ between a shell, cron and a batch job, and a home may be read-only or shared by many hosts.
 */
export function keyPlaces(): string[] {
  // Deno may forbid reading the variables.
  const named = [tmpdir, () => process.env.HOME].flatMap((place) => orElse(place, undefined) || [])
  return [...new Set(['/tmp', ...named])]
}

function usualFolderIn(parent: string): string {
  return path.join(parent, `paceline-peers-${process.getuid?.() ?? 'user'}`)
}

/** A link doesn't count: whoever made it could redirect it. */
function isOwnFolder(folder: string): boolean {
  const stats = lstatSync(folder, { throwIfNoEntry: false })
  return stats?.isDirectory() === true && isPrivate(stats)
}

/** Creates the folder unless it exists. Returns false if something else has its name. */
function take(folder: string): boolean {
  try {
    mkdirSync(folder, { mode: 0o700 })
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
    return isOwnFolder(folder)
  }
  if (isOwnFolder(folder)) return true

  rmdirSync(folder)
  throw new Error("its file system doesn't keep the owner or the mode of a folder")
}
