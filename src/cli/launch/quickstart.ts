/** Fits the built-in example to the machine: it should measure a disk, and it must run everywhere. */

import { access, constants, readFile } from 'node:fs/promises'
import { type Options, QUICKSTART } from '../arguments/command-table.ts'
import { hasLauncher, isSlurmTask } from '../arguments/where.ts'
import { lookAtDisk } from './disk.ts'

const WRITTEN = 'direct:///tmp/paceline/'

/** The text of the example, with another place if /tmp isn't on a disk with direct I/O. */
export async function fittedQuickstart(command: Options<'run'>): Promise<string> {
  const text = await readFile(QUICKSTART, 'utf8')
  // The /tmp of other hosts is unknown, and --allow was written for /tmp.
  const isHere = !hasLauncher(command) && !isSlurmTask(command)
  const placeIn = async (folder: string) =>
    isHere && command.allow.length === 0 ? await ownFolderIn(folder) : `${folder}/paceline/`
  for (const folder of !isHere ? [] : command.allow.length > 0 ? ['/tmp'] : ['/tmp', '/var/tmp']) {
    const disk = await lookAtDisk(folder).catch(() => null)
    if (disk?.hasDirect === true && !disk.isMemory) return text.replaceAll(WRITTEN, `direct://${await placeIn(folder)}`)
  }
  return text.replaceAll(WRITTEN, `file://${await placeIn('/tmp')}`)
}

/** On a shared machine, the usual folder belongs to the user who ran an example first. */
async function ownFolderIn(parent: string): Promise<string> {
  const isTaken = await access(`${parent}/paceline`, constants.W_OK).then(
    () => false,
    ({ code }) => code === 'EACCES',
  )
  return isTaken ? `${parent}/paceline-of-${process.getuid?.()}/` : `${parent}/paceline/`
}
