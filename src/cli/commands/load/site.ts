/** Finds out where a line works, and with how many agents. */

import { stat } from 'node:fs/promises'
import path from 'node:path'
import { bucketFault, supports, unsupportedOps } from '../../../io/mod.ts'
import { isSlurmTask } from '../../arguments/where.ts'
import { hasRange } from '../../language/ranges.ts'
import { ownFolderIn } from '../../launch/own-folder.ts'
import { readHostList } from '../../launch/remote/host-list.ts'
import { askAboutJob } from '../../launch/slurm/ask.ts'
import { listedHosts } from '../../launch/ssh/maker.ts'
import { whileAnswering } from '../../session/mounts.ts'
import { usageError } from '../../shared/errors.ts'
import { badTarget, deviceUri, type Target, usableDevice, writableDisk } from '../own-target.ts'
import { changesNothing, type Line, lineText, opsIn, plainOp, type Site } from './line.ts'
import type { Room } from './refusals.ts'

/** Of Slurm and Kubernetes. */
const USUAL_AGENTS = 3

type Run = Target['command']

/** The plan divides --count among the agents, so the command gets flags that start exactly that many. */
export async function withAgentsCounted(command: Run): Promise<{ command: Run; agents: number }> {
  const { SLURM_JOB_ID, SLURM_STEP_NODELIST = '' } = process.env
  if (isSlurmTask(command)) return { command, agents: readHostList(SLURM_STEP_NODELIST).length }

  if (command.slurm) {
    const job = command.nodes === null && SLURM_JOB_ID ? await askAboutJob(SLURM_JOB_ID) : null
    const nodes = command.nodes ?? (job?.nodes.size || USUAL_AGENTS)
    return { command: { ...command, nodes }, agents: nodes }
  }

  const hosts = await listedHosts(command)
  if (hosts === null) return { command, agents: command.agents ?? USUAL_AGENTS }

  // The file may be a pipe, which can only be read once.
  const listed = { ...command, hosts: command.hosts ?? hosts.join(), hostsFile: null }
  return { command: listed, agents: Math.max(1, hosts.length) }
}

/** Where the line works, as a target of a plan or of another line. */
export function ownPlace(line: Line, { kind, place, command }: Target): string {
  if (kind === 'device') return deviceUri(place)

  const scheme = /^(file|direct):\/\//.exec(line.target)?.[0] ?? ''
  return `${scheme}${line.existing ? place.replace(/\/+$/, '') : ownFolderIn(place, command.runId)}/`
}

export function siteOf(line: Line, target: Target, agents: number): Site {
  const { kind, place } = target
  const uri = ownPlace(line, target)
  if (kind !== 'objects') return { kind, agents, uris: [uri] }

  if (hasRange(uri.split('/')[2] ?? '')) {
    throw badTarget(
      'load',
      place,
      "name several gateways with a flag, as in s3://bucket --endpoint 'http://gw[1-4]:9000'",
    )
  }
  const fault = bucketFault(uri)
  if (fault !== null) throw badTarget('load', place, fault)

  const gateways = line.endpoint ?? []
  return { kind, agents, uris: gateways.length > 1 ? throughEach(uri, gateways) : [uri] }
}

/** A URI only has the host and the port of its gateway. The agents take http or https from the first endpoint. */
function throughEach(uri: string, gateways: readonly string[]): string[] {
  if (!supports(uri, 'hosts') || /^s3:\/\/([^/]*:|(\d+\.){3}\d+\/)/.test(uri)) {
    throw usageError('--endpoint: several gateways need a target such as s3://bucket, without a host')
  }

  const urls = gateways.map((one) => new URL(one))
  if (urls.some(({ protocol, origin, href }) => protocol !== urls[0]?.protocol || href !== `${origin}/`)) {
    throw usageError('--endpoint: several gateways must all use http or all https, and have only a host and a port')
  }
  return urls.map(({ protocol, hostname, port }) =>
    uri.replace('://', `://${hostname}:${port || (protocol === 'https:' ? 443 : 80)}/`),
  )
}

/** Throws if a folder or a device of this machine can't be used. The agents check other storage themselves. */
export async function roomOf(line: Line, { kind, place, isHere }: Target): Promise<Room> {
  if (!isHere || kind === 'objects') return {}
  if (kind === 'device') return usableDevice(place, opsIn(...line.phases).every(changesNothing) ? [] : line.allow)

  if (!line.existing) {
    const disk = await writableDisk('load', place, 'Name a folder, or read this file with --existing')
    // If no file can be written, the validation says why.
    const trying = unsupportedOps(place, opsIn(...line.phases).map(plainOp)).catch(() => [])
    return { bytes: disk.freeBytes, files: disk.freeFiles, lacks: await whileAnswering(place, trying) }
  }

  const looking = stat(place).catch(({ code }: NodeJS.ErrnoException) => {
    throw badTarget('load', place, `this folder can't be found (${code}). Correct its name, or mount its file system`)
  })
  if ((await whileAnswering(place, looking)).isDirectory()) return {}

  const inFolder = { ...line, target: path.dirname(line.target), set: [...line.set, `path=${path.basename(place)}`] }
  throw badTarget('load', place, `it isn't a folder\nThis line would work:\n${lineText(inFolder)}`)
}
