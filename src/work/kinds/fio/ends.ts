/** What fio's files were like when fio ended. A file that has changed since then is somebody else's. Pure. */

import { z } from 'zod'
import type { Life } from '../../life.ts'
import type { Data } from '../../results/result-values.ts'

const SIZES_MAX = 32
/** Some file systems round times to seconds, or take them from the server when their cache expires, ms. */
const COARSE_SLACK_MS = 2000
const FINE_SLACK_MS = 100
/** A killed agent's last sign of life can be this old, ms. */
const UNSEEN_MS = 2000

/** It describes all of fio's files in one folder, because a job may have too many to list. */
export const endSchema = z.object({
  /** Their times of modification lie between these two, by the storage's clock, ms. */
  from: z.number(),
  until: z.number(),
  /** Their sizes, bytes. Missing if there are too many. Empty if fio has left no file. */
  sizes: z.array(z.number()).max(SIZES_MAX).exactOptional(),
})
export type FilesEnd = Data<typeof endSchema>

export const NO_FILES: FilesEnd = { from: 0, until: 0, sizes: [] }

/** The part of a file's stats that counts. */
export interface FileState {
  readonly size: number
  readonly mtimeMs: number
}

/** Returns a description that fits the files of both. */
export function joinEnds(one: FilesEnd, other: FilesEnd): FilesEnd {
  if (one.sizes?.length === 0) return other
  if (other.sizes?.length === 0) return one

  const times = { from: Math.min(one.from, other.from), until: Math.max(one.until, other.until) }
  const sizes = one.sizes && other.sizes && [...new Set([...one.sizes, ...other.sizes])]
  return sizes === undefined || sizes.length > SIZES_MAX ? times : { ...times, sizes }
}

/** What one process has recorded. A folder has no `end` while fio works there, and keeps none if that process is killed. */
export interface Ends {
  readonly folders: readonly { readonly folder: string; readonly end?: FilesEnd }[]
}

/** Returns the end of each folder for which all processes that have used it have recorded one. Agents may share a file. */
export function endsByFolder(notes: readonly Ends[]): Map<string, FilesEnd> {
  const ends = new Map<string, FilesEnd>()
  for (const [folder, all] of Map.groupBy(
    notes.flatMap(({ folders }) => folders),
    (one) => one.folder,
  )) {
    const known = all.flatMap(({ end }) => end ?? [])
    if (known.length === all.length) ends.set(folder, known.reduce(joinEnds))
  }
  return ends
}

export const livesSchema = z.array(z.object({ from: z.number(), until: z.number() })).max(1000)

/**
 * Tells whether a file was last written while none of a run's attempts was alive. That is all there is to know if fio was killed. `aheadMs`:
 * the storage's clock minus that of `lives`.
 */
export function isOutsideOf(lives: readonly Life[], file: FileState, aheadMs = 0): boolean {
  return lives.every(({ from, until }) =>
    hasChanged(file, { from: from + aheadMs - UNSEEN_MS, until: until + aheadMs + UNSEEN_MS }),
  )
}

/** Tells whether a file has another size than fio has left, or clearly another time. */
export function hasChanged({ size, mtimeMs }: FileState, { from, until, sizes }: FilesEnd): boolean {
  const slackMs = mtimeMs % 1000 === 0 ? COARSE_SLACK_MS : FINE_SLACK_MS
  return sizes?.includes(size) === false || mtimeMs < from - slackMs || mtimeMs > until + slackMs
}
