/** What a worker finds out about files and folders, like `has_holes`, `ends_with_zeros` and `count_files` in native/files.c. */

import { isUtf8 } from 'node:buffer'
import { constants, type Dirent, opendirSync, openSync, readdirSync, readSync } from 'node:fs'
import { codeOf, isFolderGone } from '../../shared/io-errors.ts'
import { PAGE_BYTES } from '../../work/limits.ts'
import { isMark } from '../../work/objects/ownership.ts'
import { closingFile } from './disposables.ts'

const NAMES_AT_ONCE = 256
const PROBES = 64
const PROBE_BYTES = 8
const { O_RDONLY, O_NOFOLLOW = 0, O_NONBLOCK = 0, O_DIRECT = 0 } = constants
const TO_READ = O_RDONLY | O_NOFOLLOW | O_NONBLOCK

/** Guesses whether a file is sparse: it probes up to 64 pages, and is true if one of them begins with zeros. */
export function hasHoles(path: Buffer, size: number): boolean {
  using file = closingFile(openSync(path, TO_READ))
  const pages = Math.ceil(size / PAGE_BYTES)
  const probes = Math.min(PROBES, pages)
  for (let i = 0; i < probes; i++) {
    const start = Buffer.alloc(PROBE_BYTES)
    readSync(file.fd, start, 0, start.length, Math.floor((i * (pages - 1)) / Math.max(1, probes - 1)) * PAGE_BYTES)
    if (start.every((byte) => byte === 0)) return true
  }
  return false
}

/**
 * Tells whether the last page of a file begins with zeros. That finds a file that was only reserved, since Node can't ask for holes. The
 * read is direct if possible, so that it leaves nothing in the cache. `page`: aligned memory, which is overwritten.
 */
export function endsWithZeros(path: Buffer, size: number, page: Buffer): boolean {
  const last = Math.floor(Math.max(0, size - PROBE_BYTES) / PAGE_BYTES) * PAGE_BYTES
  const readWith = (flags: number): boolean => {
    using file = closingFile(openSync(path, flags))
    const got = readSync(file.fd, page, 0, PAGE_BYTES, last)
    return page.subarray(0, Math.min(got, PROBE_BYTES)).every((byte) => byte === 0)
  }

  try {
    return readWith(TO_READ | O_DIRECT)
  } catch (error) {
    if (codeOf(error) !== 'EINVAL') throw error
    return readWith(TO_READ)
  }
}

/** Counts the regular files in a folder and below it, without Paceline's lock files and probes. */
export function countFiles(folder: Buffer, onProgress: () => void): number {
  let files = 0
  let names = 0
  for (const entry of entriesIn(folder)) {
    if (names++ % NAMES_AT_ONCE === 0) onProgress()

    if (entry.isFile() && !isMark(String(entry.name))) files++
    else if (entry.isDirectory()) {
      files += countBelow(Buffer.concat([folder, Buffer.from('/'), Buffer.from(entry.name)]), onProgress)
    }
  }
  return files
}

function countBelow(subfolder: Buffer, onProgress: () => void): number {
  try {
    return countFiles(subfolder, onProgress)
  } catch (error) {
    if (isFolderGone(error)) return 0
    throw error
  }
}

/** Reads a large folder in parts, if its path is text. */
function* entriesIn(path: Buffer): Iterable<Dirent<string | Buffer>> {
  if (!isUtf8(path)) return yield* readdirSync(path, { withFileTypes: true, encoding: 'buffer' })

  using folder = opendirSync(String(path), { bufferSize: NAMES_AT_ONCE, encoding: 'buffer' as BufferEncoding })
  for (let entry = folder.readSync(); entry !== null; entry = folder.readSync()) yield entry
}
