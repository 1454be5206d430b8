/** Fits the built-in examples to the machine: they must run for every user, and the quickstart should measure a disk. */

import { access, constants, readFile } from 'node:fs/promises'
import path from 'node:path'
import { readPlanText } from '../../plan/read.ts'
import { type Options, QUICKSTART } from '../arguments/command-table.ts'
import { runsHere } from '../arguments/where.ts'
import { holdStop } from '../session/stop.ts'
import { lookAtDisk } from './disk.ts'

const USUAL_FOLDER = '/tmp/paceline/'
const WRITTEN = `direct://${USUAL_FOLDER}`

/**
 * If the command names a built-in example plan, returns its text with the folder replaced by one that suits this machine and user. Null for
 * any other plan, and for an example that runs as it is written.
 */
export async function fittedExample(command: Options<'run'>): Promise<string | null> {
  const file = path.resolve(command.plan)
  if (file === QUICKSTART) return await fittedQuickstart(command)
  if (path.dirname(file) !== path.dirname(QUICKSTART) || !runsHere(command) || command.allow.length > 0) return null

  const folder = await ownFolderIn('/tmp')
  if (folder === USUAL_FOLDER) return null
  const text = await readPlanText(command.plan)
  return text.includes(USUAL_FOLDER) ? text.replaceAll(USUAL_FOLDER, folder) : null
}

/** The text of the example, with another place if /tmp isn't on a disk with direct I/O. */
async function fittedQuickstart(command: Options<'run'>): Promise<string> {
  const text = await readFile(QUICKSTART, 'utf8')
  // The /tmp of other hosts is unknown, and --allow was written for /tmp.
  const isHere = runsHere(command)
  const placeIn = async (folder: string) =>
    isHere && command.allow.length === 0 ? await ownFolderIn(folder) : `${folder}/paceline/`
  for (const folder of !isHere ? [] : command.allow.length > 0 ? ['/tmp'] : ['/tmp', '/var/tmp']) {
    using _whileProbing = holdStop()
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
