/** Turns the flags of a command into the launcher for its pods. */

import path from 'node:path'
import { localPath } from '../../../io/mod.ts'
import type { Options } from '../../arguments/command-table.ts'
import { localPeerNames, type Plan } from '../../plan/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import type { LauncherMaker } from '../remote/launcher.ts'
import { KubernetesLauncher } from './kubernetes.ts'
import type { Volume } from './pods.ts'

const USUAL_IMAGE = 'docker.io/library/debian:12-slim'
const USUAL_MOUNT = '/mnt/bench'
const USUAL_USER = { uid: 1000, gid: 1000 }
const USUAL_VOLUME_SIZE = '20Gi'

export const kubernetes: LauncherMaker = {
  async forRun({ command, runId, plan, inputs }) {
    const names = localPeerNames(plan, command.agents)
    const pods = {
      agents: names.length,
      image: command.image ?? USUAL_IMAGE,
      user: command.runAs ?? USUAL_USER,
      volume: volumeOf(command, foldersOf(plan, names, inputs)),
      inputs,
    }
    return new KubernetesLauncher({ runId, pods, context: null, namespace: command.namespace })
  },
  async forAttach({ namespace }, runId, site) {
    const where = site?.kind === 'kubernetes' ? site : { context: null, namespace }
    return new KubernetesLauncher({ runId, pods: null, ...where })
  },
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
