/** The names of a consistency stage's run and of its folder. */

import { sha256 } from '../../../shared/sha256.ts'

/** Returns the name of the folder for one run of a stage, below its base. */
export function folderOf(run: string): string {
  return `consistency-${run}/`
}

/** The ID of a run of a stage. `planId`: that of the channel. */
export function runOf(planId: string, sequence: number): string {
  return sha256(`${planId} ${sequence}`).slice(0, 12)
}

/** The folder that the stage at this position of a plan makes below each base. */
export function consistencyFolder(planId: string, sequence: number): string {
  return folderOf(runOf(planId, sequence))
}
