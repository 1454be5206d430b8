/** A log that is ready to be played in a new folder: its operations, what must exist before them, and what they leave. Pure. */

import { sha256 } from '../../../shared/sha256.ts'
import type { Space } from '../../../work/safeguards.ts'
import type { ReplayLog } from '../../lanes/jobs.ts'
import { encodeName } from '../../system/names.ts'

export const ABSENT = -1

export interface Course {
  /** Its times are those of the replay's speed. Its names have no base yet. */
  readonly log: ReplayLog
  /** By the number of a name: the size of its object before and after the log, or ABSENT. */
  readonly before: Float64Array
  readonly after: Float64Array
  /** The folders that must exist before, on a file system. */
  readonly folders: readonly string[]
  /** What one copy takes at its fullest. */
  readonly peak: Space
  /** How long the log took. A capture only knows bounds of that. Null if it has no times to keep. */
  readonly recordedMs: { readonly lower: number; readonly upper: number } | null
  /** The most files that one copy keeps open. */
  readonly openFiles: number
}

/** Linux allows no longer names. */
const NAME_BYTES_MAX = 255

/**
 * Returns a path that stays below its folder, and that any storage can have. A log's names are data: `..`, an empty name and control
 * characters are written with percent signs, and a name that is too long gets a hash. A slash at the end stays.
 */
export function safePath(path: string): string {
  if (path === '') return path

  const isFolder = path.endsWith('/')
  const names = (isFolder ? path.slice(0, -1) : path).split('/').map(safeName)
  return names.join('/') + (isFolder ? '/' : '')
}

function safeName(name: string): string {
  if (/^\.{0,2}$/.test(name)) return `%${name}`

  const safe = name.replace(/\p{Cc}/gu, encodeURIComponent)
  const isShort = 3 * safe.length <= NAME_BYTES_MAX || encodeName(safe).length <= NAME_BYTES_MAX
  return isShort ? safe : sha256(safe)
}
