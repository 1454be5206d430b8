/** Whether a folder's file system can do the direct I/O that a plan wants. */

import { randomUUID } from 'node:crypto'
import { constants, existsSync, openSync, readSync, rmSync, writeSync } from 'node:fs'
import path from 'node:path'
import { codeOf, IoError, orElse } from '../../shared/io-errors.ts'
import { devicePath } from '../../shared/system/paths.ts'
import { asFolder, parseUri } from '../../shared/uri.ts'
import { PAGE_BYTES } from '../../work/limits.ts'
import type { Containment, ValidationWork } from '../../work/types.ts'
import { isAllowed, resolveUri } from '../system/containment.ts'
import { guessUnit, pageAligned, SECTOR_MIN } from '../system/direct-io.ts'
import { atEnd, closing, closingFile } from '../system/disposables.ts'
import { fsPath } from '../system/names.ts'
import { native } from '../system/native.ts'
import { entriesOf } from './entries.ts'
import { Folders, type HeldFolder } from './folders.ts'

type Target = ValidationWork['targets'][number]

/** Linux opens a file without a name in a folder. Node lacks the constant, which includes O_DIRECTORY. */
const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY

/**
 * Returns what the sizes of direct requests must be multiples of in a folder of a plan, or 0 if it has no direct I/O. The folder needn't
 * exist yet, and nothing stays there. It blocks the thread, so the mount must have answered.
 */
export function directUnitIn(target: Target, containment: Containment): number {
  if (constants.O_DIRECT === undefined) return 0

  const sizes = [...(target.blocks ?? []), ...(target.ranges ?? [])]
  // The stage that uses a forbidden or broken folder says what is wrong with it.
  const unit = orElse(() => (isAllowed(target.uri, containment) ? unitIn(target, sizes, containment) : null), null)
  return unit ?? SECTOR_MIN
}

/** Asks a file that is there, else one without a name, else a new one. For a missing folder, the nearest above it counts. */
function unitIn({ uri, writes }: Target, sizes: readonly number[], containment: Containment): number | null {
  const { O_RDWR, O_CREAT, O_EXCL } = constants
  let folder = parseUri(uri).path
  while (folder !== '/' && !existsSync(folder)) folder = path.dirname(folder)
  using folders = closing(new Folders(containment, 1))
  const held = orElse(() => folders.hold(asFolder(folder), false), null)
  const file = held && firstFile(held)
  if (held !== null && file !== null) return directUnit(held.prefix + file, sizes)
  if (!writes || devicePath(resolveUri(uri)) !== null) return null
  const unnamed = orElse(() => directUnit(folder, sizes, O_TMPFILE | O_RDWR), undefined)
  if (unnamed !== undefined || held === null) return unnamed ?? null
  const probe = `${held.prefix}.paceline-probe-${randomUUID()}`
  using _probe = atEnd(() => rmSync(probe, { force: true }))
  return directUnit(probe, sizes, O_CREAT | O_EXCL | O_RDWR)
}

/**
 * Checks that direct I/O works in `folder` with these sizes, by opening one of its files: `name`, or by default the first one. `sizes`: of
 * ranges and blocks, by their key in the plan. Throws IoError BAD_WORK if they aren't aligned as the device needs it, NOT_REACHABLE if
 * there is no direct I/O at all. Does nothing if the folder is empty.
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
  const unit = directUnit(held.prefix + file, Object.values(sizes).flat())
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

/** The search for a file shows no progress, so among millions of subfolders it would look like a mount that hangs. */
const SEARCHED_NAMES_MAX = 2000

function firstFile(folder: HeldFolder): string | null {
  let searched = 0
  for (const { kind, name } of entriesOf(folder)) {
    if (kind === 'file') return name
    if (++searched === SEARCHED_NAMES_MAX) break
  }
  return null
}

/** What offsets must be multiples of; 0 if there is no direct I/O. Null if the system doesn't say, and all `sizes` fit on any disk. */
function directUnit(file: string, sizes: readonly number[], flags: number = constants.O_RDONLY): number | null {
  const { O_DIRECT, O_NOFOLLOW, O_NONBLOCK } = constants
  let fd: number
  try {
    fd = openSync(fsPath(file), flags | O_DIRECT | O_NOFOLLOW | O_NONBLOCK, 0o600)
  } catch (error) {
    // This is how file systems refuse O_DIRECT.
    if (codeOf(error) === 'EINVAL') return 0
    throw error
  }
  using _opened = closingFile(fd)
  const unit = native()?.directUnit(fd) ?? -1
  if (unit >= 0) return unit
  if (sizes.every((bytes) => bytes % PAGE_BYTES === 0)) return null
  return guessUnit(fsPath(file)) === SECTOR_MIN && takesSector(fd, flags !== constants.O_RDONLY)
    ? SECTOR_MIN
    : PAGE_BYTES
}

/** Tries out the smallest sector. `isProbe`: the file is our own, and has nothing to read. */
function takesSector(fd: number, isProbe: boolean): boolean {
  try {
    if (isProbe) writeSync(fd, pageAligned(SECTOR_MIN), 0, SECTOR_MIN, 0)
    else readSync(fd, pageAligned(SECTOR_MIN), 0, SECTOR_MIN, 0)
    return true
  } catch (error) {
    // The stage reports other errors, such as a full disk.
    return codeOf(error) !== 'EINVAL'
  }
}
