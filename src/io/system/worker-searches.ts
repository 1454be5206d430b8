/** What a worker finds out about files and folders, like `has_holes` and `count_files` in native/files.c. */

import { isUtf8 } from 'node:buffer'
import { closeSync, constants, type Dirent, opendirSync, openSync, readdirSync, readSync } from 'node:fs'
import { isFolderGone } from '../shared/errors.ts'
import { PAGE_BYTES } from '../shared/limits.ts'
import { isMark } from '../shared/objects/ownership.ts'

const NAMES_AT_ONCE = 256
const PROBES = 64

export function hasHoles(path: Buffer, size: number): boolean {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  try {
    const pages = Math.ceil(size / PAGE_BYTES)
    const probes = Math.min(PROBES, pages)
    for (let i = 0; i < probes; i++) {
      const start = Buffer.alloc(8)
      readSync(fd, start, 0, start.length, Math.floor((i * (pages - 1)) / Math.max(1, probes - 1)) * PAGE_BYTES)
      if (start.every((byte) => byte === 0)) return true
    }
    return false
  } finally {
    closeSync(fd)
  }
}

/** In the folder and below, without our lock files and probes. */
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

  const folder = opendirSync(String(path), { bufferSize: NAMES_AT_ONCE, encoding: 'buffer' as BufferEncoding })
  try {
    for (let entry = folder.readSync(); entry !== null; entry = folder.readSync()) yield entry
  } finally {
    folder.closeSync()
  }
}
