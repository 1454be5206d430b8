/** The key of a mesh for which the user names none. All processes of one user on one host share it, and nobody else can read it. */

import { randomUUID } from 'node:crypto'
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  fsyncSync,
  linkSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { utimes } from 'node:fs/promises'
import path from 'node:path'
import { codeOf } from '../../shared/io-errors.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { isPrivate, keyPlaces, userFolderIn } from '../../shared/system/user-folder.ts'
import { MeshError } from '../errors.ts'
import { generateSecret, isSecret, normalizeSecret } from './secret.ts'

export interface UserKey {
  readonly file: string
  readonly secret: Uint8Array
}

const TOUCH_MS = 60 * 60 * 1000

/**
 * Returns this user's key from the first of `places` that can hold it, and creates it on first use. Throws a MeshError `MESH_SECRET` if
 * no place can, or if the key is damaged or no longer private.
 */
export function userKey(places: readonly string[] = keyPlaces()): UserKey {
  const problems: string[] = []
  for (const place of places) {
    try {
      const file = path.join(userFolderIn(place), 'key')
      if (!existsSync(file)) create(file)
      return { file, secret: read(file) }
    } catch (error) {
      if (error instanceof MeshError) throw error
      problems.push(`${place} (${describeFailure(error).message})`)
    }
  }
  const cure = 'Set TMPDIR to a folder that you can write to, or name a key with --secret-file'
  throw new MeshError('MESH_SECRET', `Cannot keep this user's key in ${problems.join(' or ')}. ${cure}`)
}

/**
 * Renews the file's times now and each hour, until `stop`. Systems remove old files from /tmp, and commands would then get a new key,
 * with which they can't reach a node that has run for days.
 */
export function keepFresh({ file }: UserKey, stop: AbortSignal): void {
  // If this fails, the key still works.
  const touch = (): void => void utimes(file, new Date(), new Date()).catch(() => undefined)
  touch()
  const timer = setInterval(touch, TOUCH_MS).unref()
  stop.addEventListener('abort', () => clearInterval(timer))
}

/** A link never replaces a file. So of the processes that start together, the first one wins, and none reads half a key. */
function create(file: string): void {
  const draft = `${file}.${randomUUID()}`
  const fd = openSync(draft, 'wx', 0o600)
  try {
    writeFileSync(fd, generateSecret())
    fsyncSync(fd)
    linkSync(draft, file)
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
  } finally {
    closeSync(fd)
    rmSync(draft, { force: true })
  }
}

/** It checks the open file, because others can swap our folder if the temp folder lacks the sticky bit. */
function read(file: string): Uint8Array {
  const unusable = (why: string): MeshError =>
    new MeshError('MESH_SECRET', `This user's key ${file} ${why}. Remove it, and Paceline makes a new one`)

  const fd = openSync(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  try {
    if (!isPrivate(fstatSync(fd))) throw unusable('is open to other users')
    const content = readFileSync(fd)
    if (!isSecret(content)) throw unusable('is damaged')
    return normalizeSecret(content)
  } finally {
    closeSync(fd)
  }
}
