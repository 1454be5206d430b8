/** Whether a folder's file system can do the direct I/O that a plan wants. */

import { closeSync, constants, openSync } from 'node:fs'
import { codeOf, IoError } from '../shared/errors.ts'
import { fsPath } from '../system/names.ts'
import { native } from '../system/native.ts'
import { entriesOf } from './entries.ts'
import type { Folders, HeldFolder } from './folders.ts'

/**
 * Opens one of the files in `folder`: `name`, or by default the first one. `sizes`: of ranges and blocks, by their key in the plan.
 * Throws IoError BAD_WORK if they aren't aligned as the device needs it, NOT_REACHABLE if there is no direct I/O at all. Does
 * nothing if the folder is empty.
 */
export function checkDirect(
  folders: Folders,
  folder: string,
  sizes: Readonly<Record<string, readonly number[]>>,
  name: string | null = null,
): void {
  const held = folders.hold(folder, false)
  const file = name ?? firstFile(held)
  if (file === null) return
  const unit = directUnit(held, file)
  if (unit === 0) {
    throw new IoError(
      'NOT_REACHABLE',
      `direct://${folder} does not support direct I/O (O_DIRECT): use file://${folder}`,
    )
  }
  if (unit === null) return
  const wrong = Object.entries(sizes).flatMap(([key, all]) => {
    const unaligned = all.filter((bytes) => bytes % unit !== 0)
    return unaligned.length === 0 ? [] : [`${key} ${unaligned.join(', ')}`]
  })
  if (wrong.length === 0) return
  throw new IoError(
    'BAD_WORK',
    `direct://${folder} can only be read and written in multiples of ${unit} bytes: ${wrong.join(' and ')} does not fit. ` +
      `Use a multiple of ${unit}, or file://`,
  )
}

function firstFile(folder: HeldFolder): string | null {
  for (const { kind, name } of entriesOf(folder)) if (kind === 'file') return name
  return null
}

/** What offsets must be multiples of; 0 if there is no direct I/O, null if the system doesn't say. */
function directUnit(folder: HeldFolder, file: string): number | null {
  const { O_RDONLY, O_DIRECT, O_NOFOLLOW, O_NONBLOCK } = constants
  let fd: number
  try {
    fd = openSync(fsPath(folder.prefix + file), O_RDONLY | O_DIRECT | O_NOFOLLOW | O_NONBLOCK)
  } catch (error) {
    // This is how file systems refuse O_DIRECT.
    if (codeOf(error) === 'EINVAL') return 0
    throw error
  }
  try {
    const unit = native()?.directUnit(fd) ?? -1
    return unit < 0 ? null : unit
  } finally {
    closeSync(fd)
  }
}
