/** Fits the built-in example to the machine: it should measure a disk, and it must run everywhere. */

import { readFile } from 'node:fs/promises'
import { type Options, QUICKSTART } from '../arguments/command-table.ts'
import { hasLauncher, isSlurmTask } from '../arguments/where.ts'
import { lookAtDisk } from './disk.ts'

const WRITTEN = 'direct:///tmp/'

/** The text of the example, with another place if /tmp isn't on a disk with direct I/O. */
export async function fittedQuickstart(command: Options<'run'>): Promise<string> {
  const text = await readFile(QUICKSTART, 'utf8')
  // The /tmp of other hosts is unknown, and --allow was written for /tmp.
  const isHere = !hasLauncher(command) && !isSlurmTask(command)
  for (const folder of !isHere ? [] : command.allow.length > 0 ? ['/tmp'] : ['/tmp', '/var/tmp']) {
    const disk = await lookAtDisk(folder).catch(() => null)
    if (disk?.hasDirect === true && !disk.isMemory) return text.replaceAll(WRITTEN, `direct://${folder}/`)
  }
  return text.replaceAll(WRITTEN, 'file:///tmp/')
}
