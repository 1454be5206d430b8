/** The names of an integrity stage's run and of its folders. */

import { sha256 } from '../../../shared/sha256.ts'

/** The folder of one run of a stage, below its base. */
export function folderOf(run: string): string {
  return `integrity-${run}/`
}

/** The ID of the run whose folder this is. */
export function runIn(folder: string): string {
  return /integrity-(\w+)\/$/.exec(folder)?.[1] ?? ''
}

/** Returns the writer whose name begins the name of an object. Null for a name that no writer has made. */
export function writerOf(name: string): string | null {
  return /^([^/]+)\.\d+\.\d+\.\d+\.dat$/.exec(name)?.[1] ?? null
}

/** The ID of a run of a stage. `planId`: that of the channel. */
export function runOf(planId: string, loadSequence: number): string {
  return hashOf(`${planId} ${loadSequence}`)
}

/** Returns the first 12 hex digits of the text's SHA-256. */
export function hashOf(text: string): string {
  return sha256(text).slice(0, 12)
}

/** The folder that the load at this position of a plan makes below each base. */
export function integrityFolder(planId: string, loadSequence: number): string {
  return folderOf(runOf(planId, loadSequence))
}
