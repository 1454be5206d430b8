/** Turns the flags of a command into the launcher for its hosts. */

import path from 'node:path'
import { localPath, readText } from '../../io/mod.ts'
import type { Options } from '../arguments/command-table.ts'
import { localPeerNames, type Plan } from '../plan/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import {
  KubernetesLauncher,
  type Launcher,
  type RunState,
  readHostList,
  SlurmLauncher,
  sshLauncher,
  USUAL_SSH,
  type Volume,
} from './remote/mod.ts'

const USUAL_IMAGE = 'docker.io/library/debian:12-slim'
const USUAL_MOUNT = '/mnt/bench'
const USUAL_USER = { uid: 1000, gid: 1000 }
const USUAL_VOLUME_SIZE = '20Gi'

/** `inputs`: files on this machine that pods need at the same path. */
export async function launcherFor(
  command: Options<'run'>,
  runId: string,
  plan: Plan,
  inputs: readonly string[],
): Promise<Launcher> {
  if (command.slurm) {
    const usualNodes = localPeerNames(plan, null).length
    return new SlurmLauncher({ runId, nodes: command.nodes, usualNodes, job: null })
  }
  if (command.kubernetes) {
    const names = localPeerNames(plan, command.agents)
    const pods = {
      agents: names.length,
      image: command.image ?? USUAL_IMAGE,
      user: command.runAs ?? USUAL_USER,
      volume: volumeOf(command, foldersOf(plan, names, inputs)),
      inputs,
    }
    return new KubernetesLauncher({ runId, pods, context: null, namespace: command.namespace })
  }
  const targets = (await listedHosts(command)) ?? plan.hosts
  if (command.ssh && targets.length === 0) {
    const text = 'The plan has no agents with an address: list the hosts with --hosts'
    throw new PacelineError('BAD_HOSTS', text, { exitCode: 2 })
  }
  return sshLauncher(targets, plan.ssh ?? USUAL_SSH)
}

/** For `--attach`: the flags count first, then what `--detach` has saved. */
export async function launcherOfRun(command: Options<'run'>, runId: string, state: RunState | null): Promise<Launcher> {
  const site = state?.site
  const listed = await listedHosts(command)
  if (listed !== null) return sshLauncher(listed, site?.kind === 'ssh' ? site : USUAL_SSH)
  if (command.slurm || site?.kind === 'slurm') {
    return new SlurmLauncher({ runId, nodes: null, usualNodes: 1, job: site?.kind === 'slurm' ? site.job : null })
  }
  if (site?.kind === 'kubernetes') return new KubernetesLauncher({ runId, pods: null, ...site })
  if (command.kubernetes)
    return new KubernetesLauncher({ runId, pods: null, context: null, namespace: command.namespace })
  // The saved run names the hosts.
  if (site?.kind === 'ssh') return sshLauncher([], site)
  const text = `This machine has not detached a run "${runId}": name its hosts with --hosts, or add --slurm or --kubernetes`
  throw new PacelineError('RUN_UNKNOWN', text, { exitCode: 4 })
}

/** Null if the command line lists none. */
export async function listedHosts({
  hosts,
  hostsFile,
}: Pick<Options<'run'>, 'hosts' | 'hostsFile'>): Promise<readonly string[] | null> {
  if (hosts !== null) return readHostList(hosts)
  if (hostsFile === null) return null
  const text = await readText(hostsFile).catch((error: Error) => {
    throw new PacelineError('BAD_HOSTS', `Cannot read the list of hosts: ${error.message}`, { exitCode: 2 })
  })
  return readHostList(text)
}

/** The local paths that a plan works in. */
function foldersOf(plan: Plan, agents: readonly string[], inputs: readonly string[]): string[] {
  const uris = agents.flatMap((agent) => {
    const targets = plan.targetsFor(agent)
    return targets.length > 0 ? targets : plan.placesFor(agent).map(({ uri }) => uri)
  })
  const paths = uris.flatMap((uri) => localPath(uri) ?? [])
  return [...new Set(paths.map((one) => path.resolve(one)))].filter((one) => !inputs.includes(one))
}

function volumeOf(
  { claim, storageClass, volumeSize, mount }: Options<'run'>,
  folders: readonly string[],
): Volume | null {
  const allBelow = (top: string) => folders.every((folder) => `${folder}/`.startsWith(`${top}/`))
  const source =
    claim !== null ? { claim } : storageClass !== null ? { storageClass, size: volumeSize ?? USUAL_VOLUME_SIZE } : null
  if (source === null) {
    if (allBelow('/tmp')) return null
    const text = `The plan uses ${folders[0]}, but the pods have no volume: add --claim NAME or --storage-class NAME`
    throw new PacelineError('USAGE', text, { exitCode: 2 })
  }
  let top = mount === null ? (allBelow(USUAL_MOUNT) ? USUAL_MOUNT : (folders[0] ?? '/')) : path.resolve(mount)
  while (mount === null && top !== '/' && !allBelow(top)) top = path.dirname(top)
  if (top !== '/') return { ...source, path: top }
  const text = "The plan's folders have no common parent: say where the pods mount the volume with --mount PATH"
  throw new PacelineError('USAGE', text, { exitCode: 2 })
}
