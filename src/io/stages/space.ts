/** Checks the free space of a file system. */

import { existsSync, statfsSync } from 'node:fs'
import path from 'node:path'
import { resolvePath } from '../shared/containment.ts'
import { type Diagnostic, diagnostic } from '../shared/diagnostics.ts'
import { IoError, messageOf } from '../shared/errors.ts'
import { readable } from '../shared/sizes.ts'

/** Throws IoError NO_SPACE. */
export /** Throws IoError NO_SPACE. */
function checkSpace(place: string, uri: string, bytesNeeded: number, warnings: Diagnostic[]): void {
  if (bytesNeeded === 0) return
  let free: number
  try {
    const { bavail, bsize } = statfsSync(existing(resolvePath(place)))
    free = bavail * bsize
  } catch (error) {
    warnings.push(diagnostic('SPACE_UNKNOWN', { uri, reason: messageOf(error) }))
    return
  }
  if (free >= bytesNeeded) return
  const text = `${uri} has ${readable(free)} free, but the plan needs up to ${readable(bytesNeeded)}`
  throw new IoError('NO_SPACE', `${text}. Free some space, or use fewer or smaller objects`)
}

/** The folder, or the nearest one above it that exists. */
function existing(place: string): string {
  return place === '/' || existsSync(place) ? place : existing(path.dirname(place))
}
