/** Turns the flags of a command into the launcher for its pods. */

import path from 'node:path'
import { hasRejoin, localPeerNames, type Plan, severalAgents } from '../../../plan/mod.ts'
import { usageError } from '../../../shared/errors.ts'
import { localPath } from '../../../shared/schemes.ts'
import type { Options } from '../../arguments/command-table.ts'
import type { LauncherMaker } from '../remote/launcher.ts'
import { KubernetesLauncher } from './kubernetes.ts'
import { peerOf, readPodTemplate } from './pod-template.ts'
import type { Volume } from './pods.ts'

const USUAL_MOUNT = '/mnt/bench'
const USUAL_VOLUME_SIZE = '20Gi'

export const kubernetes: LauncherMaker = {
  async forRun({ command, runId, plan, inputs }) {
    const names = localPeerNames(plan, command.agents ?? severalAgents(plan))
    const template = command.podTemplate === null ? {} : await readPodTemplate(command.podTemplate)
    const mounted = (peerOf(template).volumeMounts ?? []).map(({ mountPath }) => path.resolve(mountPath))
    const folders = foldersOf(plan, names, inputs).filter((folder) => !mounted.some((top) => isBelow(folder, top)))
    const pods = {
      agents: names.length,
      image: command.image,
      user: command.runAs,
      template,
      volume: volumeOf(command, folders),
      isReplaced: hasRejoin(plan),
    }
    const isCleanup = command.cleanupRun !== null
    return new KubernetesLauncher({ runId, pods, context: null, namespace: command.namespace, isCleanup })
  },
  async forAttach({ namespace }, runId, site) {
    const where = site?.kind === 'kubernetes' ? site : { context: null, namespace, pods: null }
    return new KubernetesLauncher({ runId, ...where, pods: where.pods ?? null })
  },
}

const isBelow = (folder: string, top: string): boolean => `${folder}/`.startsWith(`${top}/`)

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
  const allBelow = (top: string) => folders.every((folder) => isBelow(folder, top))
  const source =
    claim !== null ? { claim } : storageClass !== null ? { storageClass, size: volumeSize ?? USUAL_VOLUME_SIZE } : null
  if (source === null) {
    if (allBelow('/tmp')) return null
    const text = `The plan uses ${folders[0]}, but the pods have no volume: add --claim NAME or --storage-class NAME, or mount one with --pod-template FILE`
    throw usageError(text)
  }
  let top = mount === null ? (allBelow(USUAL_MOUNT) ? USUAL_MOUNT : (folders[0] ?? '/')) : path.resolve(mount)
  while (mount === null && top !== '/' && !allBelow(top)) top = path.dirname(top)
  if (top !== '/') return { ...source, path: top }
  const text = "The plan's folders have no common parent: say where the pods mount the volume with --mount PATH"
  throw usageError(text)
}
