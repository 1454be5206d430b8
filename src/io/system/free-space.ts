/** Checks that file systems have room for what a plan will write. */

import { closeSync, existsSync, openSync, statfsSync, statSync } from 'node:fs'
import path from 'node:path'
import { IoError, messageOf, orElse } from '../../shared/io-errors.ts'
import { binaryBytesText } from '../../work/objects/sizes.ts'
import { type AgentCause, causeOf } from '../../work/results/causes.ts'
import { native } from './native.ts'

export interface SpaceNeed {
  /** An absolute path, which may not exist yet. */
  readonly folder: string
  readonly bytes: number
  /** How many of these bytes are there already. It is only called if the space would otherwise be short. */
  existing?(): number
  /** The speed of the storage decides how many of them are written. A lack of space is then only a warning. */
  readonly isTimed?: boolean
}

/**
 * Checks that each file system has room for the sum of its needs. Throws IoError NO_SPACE with `advice` if one hasn't. Returns warnings
 * about what is uncertain.
 */
export function checkFreeSpace(needs: readonly SpaceNeed[], advice: string): AgentCause[] {
  const placed = needs.filter(({ bytes }) => bytes > 0).map((need) => ({ need, folder: nearestExisting(need.folder) }))
  const warnings: AgentCause[] = []
  for (const together of Map.groupBy(placed, ({ folder }) => statSync(folder).dev).values()) {
    const [first] = together
    if (first === undefined) continue
    const uri = first.need.folder
    let free: number
    try {
      free = freeBytes(first.folder)
    } catch (error) {
      warnings.push(causeOf('SPACE_UNKNOWN', { uri, reason: messageOf(error) }))
      continue
    }
    if (together.reduce((sum, { need }) => sum + need.bytes, 0) <= free) continue

    const lacking = together.map(({ need }) => ({ ...need, bytes: need.bytes - (need.existing?.() ?? 0) }))
    const atMost = lacking.reduce((sum, { bytes }) => sum + bytes, 0)
    const missing = lacking.reduce((sum, { bytes, isTimed }) => sum + (isTimed ? 0 : bytes), 0)
    if (atMost > free)
      warnings.push(causeOf('SPACE_MAY_RUN_OUT', { uri, free: binaryBytesText(free), needed: binaryBytesText(atMost) }))
    if (missing <= free) continue
    throw new IoError(
      'NO_SPACE',
      `${uri} has ${binaryBytesText(free)} free, but the plan needs up to ${binaryBytesText(missing)}: ${advice}`,
    )
  }
  return warnings
}

function freeBytes(folder: string): number {
  const stats: { blocks: number; bavail: number; bsize: number; frsize?: number } = statfsSync(folder)
  // Mounts of object stores, and a tmpfs without a limit.
  if (stats.blocks === 0) throw new Error('the file system reports no size')
  // Blocks are counted in `frsize`. `bsize` is the preferred size of a transfer, which can be 256 times as large.
  return stats.bavail * (stats.frsize || blockUnit(folder) || stats.bsize)
}

/** For runtimes that don't report `frsize`. 0 without the C module. */
function blockUnit(folder: string): number {
  const fd = openSync(folder, 'r')
  try {
    return Math.max(0, native()?.blockUnit(fd) ?? 0)
  } finally {
    closeSync(fd)
  }
}

function nearestExisting(place: string): string {
  return place === '/' || existsSync(place) ? place : nearestExisting(path.dirname(place))
}

/** Returns the size of a file in bytes; 0 if it is missing or hidden from this process. */
export function sizeOfFile(file: string): number {
  return orElse(() => statSync(file, { throwIfNoEntry: false })?.size ?? 0, 0)
}
