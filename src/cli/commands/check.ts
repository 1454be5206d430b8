/** `paceline check`: tests the promises of a folder or a bucket with a generated plan, in a new subfolder that it always removes. */

import { readFile, realpath } from 'node:fs/promises'
import { planOfCheck, promiseFault, timeOfCheck } from '../../plan/kinds/mod.ts'
import { SEVERAL_AGENTS } from '../../plan/mod.ts'
import { inputError, usageError } from '../../shared/errors.ts'
import { findMount, MOUNT_TABLE } from '../../shared/mount-table.ts'
import { isRemote } from '../../shared/uri.ts'
import { faultOfOneMount } from '../../work/kinds/table.ts'
import type { Options } from '../arguments/command-table.ts'
import { runsHere } from '../arguments/where.ts'
import { launchInOwnFolder } from '../launch/own-folder.ts'
import { ownFolderIn } from '../session/own-folders.ts'
import { endpointsOf, withLocalAgents } from './own-target.ts'

/** Runs `paceline check`: tests what the target promises, with a generated plan in a temporary subfolder. Returns the exit code. */
export async function checkTarget(given: Options<'check'>): Promise<number> {
  const isObjects = isRemote(given.target)
  const [fault] = (given.promises ?? []).flatMap((name) => promiseFault(name, isObjects) ?? [])
  if (fault !== undefined) throw usageError(`--promises: ${fault}`)
  const targets = [given.target, ...(given.other === null ? [] : [given.other])]
  const { command, parents } = await endpointsOf('check', targets, given)
  const allowsOneMount = given.oneMount || isObjects
  if (!allowsOneMount && runsHere(given)) await refuseOneMount(parents)

  const uris = parents.map((parent) => `${isObjects ? '' : 'file://'}${ownFolderIn(parent, command.runId)}/`)
  const announcement = `The check takes ${timeOfCheck(given.duration)}. Agents race for ${isObjects ? 'small objects, and a few of 10 MiB,' : 'small files'} in a new folder, which is deleted at the end: ${uris.join(' and ')}`
  const text = planOfCheck(uris, given.duration, given.promises, allowsOneMount)
  return await launchInOwnFolder(withLocalAgents(command, SEVERAL_AGENTS), { text, announcement }, parents)
}

/** Agents on other hosts look at their mounts themselves. On this machine, the refusal needs no run. */
async function refuseOneMount(folders: readonly string[]): Promise<void> {
  // Only Linux has this table.
  const table = await readFile(MOUNT_TABLE, 'utf8').catch(() => '')
  const mounts = await Promise.all(folders.map(async (folder) => findMount(await realpath(folder), table)))
  const fault = faultOfOneMount(
    mounts.map((one) => ({ through: one?.number ?? '', fileSystem: one?.fileSystem ?? '' })),
  )
  if (fault !== null) throw inputError('ONE_MOUNT_ONLY', `Cannot check ${folders.join(' and ')}: ${fault}`)
}
