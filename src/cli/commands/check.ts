/** `paceline check`: tests the promises of a folder or a bucket with a generated plan, in a new subfolder that it always removes. */

import { planOfCheck, promiseFault, timeOfCheck } from '../../plan/kinds/mod.ts'
import { SEVERAL_AGENTS } from '../../plan/mod.ts'
import { usageError } from '../../shared/errors.ts'
import { isRemote } from '../../shared/uri.ts'
import type { Options } from '../arguments/command-table.ts'
import { launchInOwnFolder, ownFolderIn } from '../launch/own-folder.ts'
import { endpointsOf, withLocalAgents } from './own-target.ts'

/** Runs `paceline check`: tests what the target promises, with a generated plan in a temporary subfolder. Returns the exit code. */
export async function checkTarget(given: Options<'check'>): Promise<number> {
  const isObjects = isRemote(given.target)
  const [fault] = (given.promises ?? []).flatMap((name) => promiseFault(name, isObjects) ?? [])
  if (fault !== undefined) throw usageError(`--promises: ${fault}`)
  const targets = [given.target, ...(given.other === null ? [] : [given.other])]
  const { command, parents } = await endpointsOf('check', targets, given)
  const uris = parents.map((parent) => `${isObjects ? '' : 'file://'}${ownFolderIn(parent, command.runId)}/`)
  const announcement = `The check takes ${timeOfCheck(given.duration)}. Agents race for small ${isObjects ? 'objects' : 'files'} in a new folder, which is deleted at the end: ${uris.join(' and ')}`
  const text = planOfCheck(uris, given.duration, given.promises)
  return await launchInOwnFolder(withLocalAgents(command, SEVERAL_AGENTS), { text, announcement }, parents)
}
