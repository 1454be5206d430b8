/** Folders on the storage that only one run uses, such as that of a profile. */

import { rm } from 'node:fs/promises'
import path from 'node:path'
import { whileAnswering } from './mounts.ts'

export function ownFolderName(runId: string): string {
  return `paceline-${runId}`
}

/** No other folder is ever removed, whoever names it. */
export function isOwnFolder(folder: string, runId: string): boolean {
  return path.isAbsolute(folder) && path.basename(folder) === ownFolderName(runId)
}

/** On shared storage, other hosts may still write there, or remove it too. `isHurried`: doesn't wait for a mount that hangs. */
export async function removeOwnFolder(folder: string, isHurried = false): Promise<void> {
  const removing = rm(folder, { recursive: true, force: true, maxRetries: 5 })
  await whileAnswering(path.dirname(folder), removing, isHurried, Number.POSITIVE_INFINITY)
}
