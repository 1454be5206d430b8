/** Folders on the storage that only one run uses, such as that of a profile. */

import path from 'node:path'
import { PacelineError } from '../../shared/errors.ts'
import { atMost, untilAborted } from '../../shared/system/at-most.ts'
import { removeApart } from '../../shared/system/remove-apart.ts'
import { printable, shellWord } from '../../shared/width.ts'
import { say } from '../terminal/say.ts'
import { whileAnswering } from './mounts.ts'
import { quitFromNow } from './stop.ts'

/** The user hears about a removal that takes longer, ms. A dead mount has been noticed by then. */
const QUIET_MS = 3000
/** As long as a long call of a stage may take, ms. */
const REMOVAL_MS_MAX = 30 * 60_000

/** Returns the name of the folder on the storage that only this run uses. */
export function ownFolderName(runId: string): string {
  return `paceline-${runId}`
}

/** Returns the path of the subfolder in `parent` that only this run uses. `parent`: a full path, or a URI of object storage. */
export function ownFolderIn(parent: string, runId: string): string {
  return `${parent.replace(/\/+$/, '')}/${ownFolderName(runId)}`
}

/**
 * Tells whether `folder` is an absolute path that ends in this run's own folder name. No other folder is ever removed, whoever names it.
 */
export function isOwnFolder(folder: string, runId: string): boolean {
  return path.isAbsolute(folder) && path.basename(folder) === ownFolderName(runId)
}

/**
 * Deletes a run's own folder with all that is in it, in several tries: on shared storage, other hosts may still write there, or remove it
 * too. Throws MOUNT_HANGS if the user or a silence ends the wait; the removal then goes on. `isHurried`: the user has asked to quit at
 * once.
 */
export async function removeOwnFolder(folder: string, isHurried = false): Promise<void> {
  const removed = whileAnswering(path.dirname(folder), removeApart(folder), isHurried, REMOVAL_MS_MAX)
  if ((await atMost(QUIET_MS, removed)) !== 'late') return

  // A frozen file system still answers, so only the user can tell it from a large folder.
  if (!isHurried) say(printable(`Removing ${folder}; press Ctrl-C to quit now`))
  if (isHurried || (await untilAborted(quitFromNow(), removed)) === 'late') {
    throw new PacelineError('MOUNT_HANGS', "its file system hasn't finished the removal yet")
  }
}

/** Returns the shell command with which the user can delete these folders. */
export function removalCommand(folders: readonly string[]): string {
  return `rm -rf ${folders.map(shellWord).join(' ')}`
}
