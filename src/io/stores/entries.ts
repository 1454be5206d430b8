/** What a folder contains. */

import { constants, type Dirent, lstatSync, opendirSync, openSync } from 'node:fs'
import { isFolderGone } from '../../shared/io-errors.ts'
import { closingFile } from '../system/disposables.ts'
import { decodeName, fsPath } from '../system/names.ts'
import { type Native, native } from '../system/native.ts'
import { systemError } from '../system/system-error.ts'

export interface FolderEntry {
  /** See names.ts if it isn't UTF-8. */
  readonly name: string
  readonly kind: 'file' | 'folder' | 'link' | 'other'
}

/** Entries that are read at once without the C module. */
const READ_AHEAD = 1024
/** Positions in `struct linux_dirent64`, in bytes, and its types; some file systems don't report them. */
const DIRENT = { LENGTH: 16, TYPE: 18, NAME: 19 } as const
const DIRENT_KINDS = { 4: 'folder', 8: 'file', 10: 'link' } as const
const DIRENT_UNKNOWN = 0
const DIRENTS_BYTES = 64 * 1024

/** Yields the name and the kind of each entry of the folder with the path `prefix`. It reads a large folder in parts. */
export function entriesOf({ prefix }: { readonly prefix: string }): Iterable<FolderEntry> {
  const library = native()
  return library === null ? readByRuntime(prefix) : readFolder(library, prefix)
}

function* readFolder(library: Native, prefix: string): Iterable<FolderEntry> {
  using opened = closingFile(openSync(fsPath(prefix), constants.O_RDONLY | constants.O_DIRECTORY))
  const buffer = Buffer.alloc(DIRENTS_BYTES)
  for (;;) {
    const end = library.entries(opened.fd, buffer)
    if (end < 0) throw systemError(-end, 'scandir', prefix)
    if (end === 0) return
    for (let at = 0; at < end; at += buffer.readUInt16LE(at + DIRENT.LENGTH)) {
      const start = at + DIRENT.NAME
      const name = decodeName(buffer, start, endOfName(buffer, start))
      const type = buffer[at + DIRENT.TYPE]
      if (name === '.' || name === '..') continue
      const kind = type === DIRENT_UNKNOWN ? kindAt(prefix + name) : DIRENT_KINDS[type as keyof typeof DIRENT_KINDS]
      yield { name, kind: kind ?? 'other' }
    }
  }
}

/** For texts this short, a loop is quicker than `indexOf`. */
function endOfName(buffer: Buffer, start: number): number {
  let end = start
  while (buffer[end]) end++
  return end
}

function kindAt(path: string): FolderEntry['kind'] {
  try {
    return kindOf(lstatSync(fsPath(path)))
  } catch (error) {
    // Another agent has deleted it since the folder was read.
    if (isFolderGone(error)) return 'other'
    throw error
  }
}

function kindOf(stats: Pick<Dirent, 'isFile' | 'isDirectory' | 'isSymbolicLink'>): FolderEntry['kind'] {
  return stats.isFile() ? 'file' : stats.isDirectory() ? 'folder' : stats.isSymbolicLink() ? 'link' : 'other'
}

function* readByRuntime(path: string): Iterable<FolderEntry> {
  // Names come as bytes, though the types don't know that.
  using folder = opendirSync(path, { bufferSize: READ_AHEAD, encoding: 'buffer' as BufferEncoding })
  for (let entry = folder.readSync(); entry !== null; entry = folder.readSync()) {
    const name = decodeName(Buffer.from(entry.name))
    yield { name, kind: kindOf(entry) }
  }
}
