/** Waits until file systems have written their data. It blocks the thread. */

import { constants, fstatSync, openSync } from 'node:fs'
import { codeOf, describeOpError, IoError } from '../../../shared/io-errors.ts'
import { closingFile } from '../../system/disposables.ts'
import { fsPath } from '../../system/names.ts'
import { native } from '../../system/native.ts'
import { systemError } from '../../system/system-error.ts'

/**
 * Flushes the file systems of these folders to their storage, with one syncfs for each, however many files it has. Needs the C module.
 * Throws IoError PREPARE_INCOMPLETE.
 */
export function syncFileSystems(folders: readonly string[]): void {
  const synced = new Set<number>()
  for (const folder of folders) {
    try {
      syncOnce(folder, synced)
    } catch (error) {
      // This agent has created no file there.
      if (codeOf(error) === 'ENOENT') continue

      const why = describeOpError('sync', folder, error)
      throw new IoError('PREPARE_INCOMPLETE', `The prepared files may not be on the storage: ${why}`, { cause: error })
    }
  }
}

function syncOnce(folder: string, synced: Set<number>): void {
  using opened = closingFile(openSync(fsPath(folder), constants.O_RDONLY | constants.O_DIRECTORY))
  const { dev } = fstatSync(opened.fd)
  if (synced.has(dev)) return
  synced.add(dev)

  const result = native()?.syncFileSystem(opened.fd) ?? 0
  if (result < 0) throw systemError(-result, 'syncfs', folder)
}
