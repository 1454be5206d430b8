/** `paceline diagnose`: finds what limits a storage with a generated plan, in a new subfolder that it always removes. */

import { SEVERAL_AGENTS } from '../../plan/mod.ts'
import { formatBytes, formatSeconds, withoutZeros } from '../../shared/format.ts'
import { isRemote } from '../../shared/uri.ts'
import type { Options } from '../arguments/command-table.ts'
import { launchInOwnFolder } from '../launch/own-folder.ts'
import type { Outcome } from '../session/outcome.ts'
import { ownFolderIn } from '../session/own-folders.ts'
import { LARGE, ONE_STORAGE, PUT_BYTES_MAX, planOfDiagnosis } from './diagnose-plan.ts'
import { badTarget, endpointsOf, withLocalAgents } from './own-target.ts'

/**
 * Runs `paceline diagnose`: looks for the bottleneck of the storage behind the targets, and returns the exit code. Throws if a folder has
 * no direct I/O.
 */
export async function diagnoseTargets(given: Options<'diagnose'>): Promise<number> {
  const { command, parents, disks } = await endpointsOf('diagnose', [given.target, ...given.others], given)
  const buffered = parents.find((_, at) => disks[at]?.hasDirect === false)
  if (buffered !== undefined) {
    throw badTarget(
      'diagnose',
      buffered,
      'it has no direct I/O, so the page cache would answer. Use "paceline profile"',
    )
  }
  const uris = parents.map((parent) => `${isRemote(parent) ? '' : 'direct://'}${ownFolderIn(parent, command.runId)}/`)
  const text = planOfDiagnosis({ uris, timeMs: given.time, bytes: given.blockSize, concurrency: given.concurrency })
  const amount = (bytes: number): string => withoutZeros(formatBytes(bytes))
  const data = uris.some(isRemote)
    ? `It stores about ${amount(LARGE.objects * given.blockSize)}, and each agent puts up to ${amount(PUT_BYTES_MAX)} in each turn of writes`
    : `Each agent stores about ${amount(LARGE.files * LARGE.blocksPerFile * given.blockSize)}, and overwrites and reads it`
  const announcement = `Hosts and endpoints take turns of ${withoutZeros(formatSeconds(given.time / 1000))} with three loads. ${data}. All is in a new folder, which is deleted at the end: ${uris.join(' and ')}`
  const own = withLocalAgents(command, SEVERAL_AGENTS)
  return await launchInOwnFolder(own, { text, announcement }, parents, { advise: adviceOn, exitOf })
}

function adviceOn({ summary }: Outcome): string[] {
  const checks = summary?.stages.filter(({ name }) => name.startsWith(ONE_STORAGE)) ?? []
  const isApart = checks.some(({ failures }) => failures.some(({ classes }) => classes.includes('missing')))
  const advice =
    "The targets aren't ways to one storage: what one stores is missing in another. Diagnose each by itself"
  return isApart && summary?.bottlenecks === undefined ? [advice] : []
}

/** A slow or lost host is an answer, not a failure of the command. */
function exitOf({ status, summary, results, exit }: Outcome): number {
  return status === 'completed' && results?.isWhole && summary?.bottlenecks !== undefined && exit === 1 ? 0 : exit
}
