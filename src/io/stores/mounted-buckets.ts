/** Finds out what a FUSE mount can't do. A mounted bucket takes a file only once and in order, but its program and options decide the rest. */

import { randomUUID } from 'node:crypto'
import { constants } from 'node:fs'
import { open, rename, rm, utimes, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { isFuse } from '../../shared/file-systems.ts'
import { codeOf, isUnsupported } from '../../shared/io-errors.ts'
import { localPath } from '../../shared/schemes.ts'
import { resolvePath } from '../../shared/system/paths.ts'
import type { Containment, OpName } from '../../work/types.ts'
import { isAllowed } from '../system/containment.ts'
import { fileSystemOf, mountOf } from './mounts.ts'

/** Some of these programs take writes anywhere in a file, but then upload all of it again at each close. */
const BUCKET_PROGRAMS = /^(fuse\.)?(mountpoint-s3|rclone|s3fs|gcsfuse|blobfuse2?|goofys|geesefs)$/

const movedName = (file: string): string => `${file}-moved`

/** Each does its operation on a small file. The rename comes last, because it takes the file away. */
const TRIALS: ReadonlyMap<OpName, (file: string) => Promise<void>> = new Map([
  ['write', writeInto],
  ['setattr', (file) => utimes(file, new Date(), new Date())],
  ['rename', (file) => rename(file, movedName(file))],
])

/** The operations that a mounted bucket may lack. */
export const CHANGES_OF_FILES: readonly OpName[] = [...TRIALS.keys()]

/** Returns the local paths of those URIs that are on a FUSE mount. */
export function fuseFoldersOf(uris: readonly string[]): string[] {
  return [...new Set(uris)].flatMap((uri) => localPath(uri) ?? []).filter((folder) => isFuse(fileSystemOf(folder)))
}

/** Tells whether a folder is on a bucket that a program such as s3fs has mounted. */
export function isOnMountedBucket(folder: string): boolean {
  return isBucket(mountOf(resolvePath(folder)))
}

function isBucket(mount: ReturnType<typeof mountOf>): boolean {
  return [mount?.fileSystem, mount?.device].some((name) => BUCKET_PROGRAMS.test(name ?? ''))
}

/**
 * Returns those of `ops` that a FUSE mount refuses. It only tries `write`, `setattr` and `rename`, on a test file in `folder` that it
 * deletes again, and rejects if that file can't be created or deleted. Empty on other file systems.
 */
export async function unsupportedOps(folder: string, ops: readonly OpName[]): Promise<OpName[]> {
  const trials = [...TRIALS].filter(([op]) => ops.includes(op))
  if (trials.length === 0 || !isFuse(fileSystemOf(folder))) return []

  const file = path.join(folder, `.paceline-probe-${randomUUID()}`)
  const refused: OpName[] = []
  try {
    await writeFile(file, 'paceline', { flag: 'wx' })
    for (const [op, trial] of trials) {
      const code = await trial(file).then(() => '', codeOf)
      // Mountpoint answers EINVAL to a write that is out of order. The stage reports other errors.
      if (isUnsupported(code) || code === 'EINVAL') refused.push(op)
    }
  } finally {
    for (const name of [file, movedName(file)]) await rm(name, { force: true })
  }
  return refused
}

async function writeInto(file: string): Promise<void> {
  const handle = await open(file, constants.O_WRONLY | constants.O_NOFOLLOW)
  await handle.write(Buffer.from('A'), 0, 1, 1).finally(() => handle.close())
}

/**
 * Tells whether each file in a folder on FUSE must be written sequentially by one writer: true for a mounted bucket, or if a test write out
 * of order is refused. Also true if it can't test, as outside FUSE, because sequential writes work everywhere.
 */
export async function needsOrder(folder: string, containment: Containment): Promise<boolean> {
  const mount = mountOf(resolvePath(folder))
  if (isBucket(mount)) return true
  if (!isFuse(mount?.fileSystem ?? '') || !isAllowed(`file://${folder}`, containment)) return true

  try {
    return (await unsupportedOps(folder, ['write'])).length > 0
  } catch (error) {
    const parent = path.dirname(folder)
    return codeOf(error) !== 'ENOENT' || parent === folder || (await needsOrder(parent, containment))
  }
}
