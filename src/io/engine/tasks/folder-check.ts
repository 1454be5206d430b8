/** Checks that a plan can use a folder on a file system. It blocks the thread. */

import { closeSync, existsSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { codeOf, describeOpError, IoError } from '../../../shared/io-errors.ts'
import { supports } from '../../../shared/schemes.ts'
import { asFolder, parseUri } from '../../../shared/uri.ts'
import type { Containment, ValidationWork } from '../../../work/types.ts'
import { checkDirect } from '../../stores/direct.ts'
import { Folders } from '../../stores/folders.ts'
import { checkAllowed, checkOutsideDev } from '../../system/containment.ts'
import { closing } from '../../system/disposables.ts'

type Target = ValidationWork['targets'][number]

/**
 * Checks that a target folder is allowed and can be read. If the plan writes to it, it creates a missing folder, and writes and removes a
 * test file `name` there. Throws IoError.
 */
export function checkFolder(target: Target, name: string, containment: Containment): void {
  checkAllowed(target.uri, containment)
  if (target.writes) checkOutsideDev(target.uri)
  using folders = closing(new Folders(containment, 1))
  checkIn(folders, target, name)
}

function checkIn(folders: Folders, target: Target, name: string): void {
  const { uri, writes, ranges = [], blocks = [] } = target
  const folder = asFolder(parseUri(uri).path)
  const checkFile = (file: string | null): void => {
    if (supports(uri, 'direct')) checkDirect(folders, folder, { range_size: ranges, block_size: blocks }, file)
  }
  let prefix: string
  try {
    prefix = folders.hold(folder, writes).prefix
    // Holding a folder needs no permission to read it.
    closeSync(openSync(prefix, 'r'))
  } catch (error) {
    if (error instanceof IoError) throw error
    if (writes) throw new IoError('NOT_WRITABLE', describeOpError('create', uri, error), { cause: error })
    const hint = codeOf(error) === 'ENOENT' ? '. Create it, or add a prepare stage to the plan' : ''
    throw new IoError('NOT_REACHABLE', describeOpError('open', uri, error) + hint, { cause: error })
  }
  if (!writes) return checkFile(null)
  try {
    try {
      writeFileSync(prefix + name, 'paceline', { flag: 'wx' })
      checkFile(name)
    } finally {
      if (existsSync(prefix + name)) rmSync(prefix + name)
    }
  } catch (error) {
    if (error instanceof IoError) throw error
    throw new IoError('NOT_WRITABLE', describeOpError('write to', uri, error), { cause: error })
  }
}
