/** The pods of a run on Kubernetes: their manifests, and what their status means. Pure. */

import { createHash } from 'node:crypto'
import path from 'node:path'
import { z } from 'zod'

export const RUN_LABEL = 'paceline/run'
/** Holds the program and the peer's results. */
const CACHE = '/paceline'

/**
 * The first process of a pod; the peer is started beside it. On SIGTERM it lets the peer leave the run first. It ends after a day
 * without a peer, so that forgotten pods free their nodes.
 */
const WAIT = `
has_peer() { for file in ${CACHE}/paceline/runs/*/pid; do kill -0 "$(head -n 1 "$file" 2> /dev/null)" 2> /dev/null && return 0; done; return 1; }
trap 'for file in ${CACHE}/paceline/runs/*/pid; do kill "$(head -n 1 "$file")"; done 2> /dev/null; while has_peer; do sleep 0.1; done; exit 0' TERM
minutes=0
while [ $minutes -lt 1440 ]; do
  sleep 60 & wait $!
  if has_peer; then minutes=0; else minutes=$((minutes + 1)); fi
done
`

export type Volume =
  | { readonly claim: string; readonly path: string }
  | { readonly storageClass: string; readonly size: string; readonly path: string }

export interface PodOptions {
  readonly agents: number
  readonly image: string
  readonly user: { readonly uid: number; readonly gid: number }
  /** Null for object storage. */
  readonly volume: Volume | null
  /** Absolute paths of files or folders on this machine that are copied to the same place in each pod. */
  readonly inputs: readonly string[]
}

/** A run ID as Kubernetes allows it in names and labels. Different IDs stay different. */
export function runLabel(runId: string): string {
  if (/^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$/.test(runId)) return runId
  const plain = runId.toLowerCase().replaceAll(/[^a-z0-9]/g, '-')
  return `${plain.slice(0, 31)}-${createHash('sha256').update(runId).digest('hex').slice(0, 8)}`
}

/** Inputs below the volume are expected to be there: a run doesn't write what it didn't announce. */
export function inputsToCopy({ inputs, volume }: PodOptions): string[] {
  return inputs.filter((input) => volume === null || !input.startsWith(`${volume.path}/`))
}

/** A list for `kubectl create`. The pods pass the `restricted` level of Pod Security. */
export function podList(runId: string, options: PodOptions): object {
  const { agents, image, user, volume } = options
  const run = runLabel(runId)
  const writable = new Set(['/tmp', ...inputsToCopy(options).map((input) => path.dirname(input))])
  writable.delete(volume?.path ?? '')
  const labels = { 'app.kubernetes.io/name': 'paceline', [RUN_LABEL]: run }
  const otherPods = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } }
  const mounts = [
    { name: 'cache', mountPath: CACHE, source: { emptyDir: {} } },
    ...[...writable].map((mountPath, at) => ({ name: `files-${at}`, mountPath, source: { emptyDir: {} } })),
    ...(volume === null ? [] : [{ name: 'storage', mountPath: volume.path, source: sourceOf(volume, labels) }]),
  ]
  const spec = {
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 10,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: user.uid,
      runAsGroup: user.gid,
      seccompProfile: { type: 'RuntimeDefault' },
      // fsGroup changes the owner of every file on a volume, so only new volumes get it.
      ...(volume !== null && 'storageClass' in volume ? { fsGroup: user.gid } : {}),
    },
    affinity: {
      podAntiAffinity: {
        preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: otherPods }],
      },
    },
    containers: [
      {
        name: 'peer',
        image,
        // Kubernetes reads `$$` as an escaped `$`.
        command: ['sh', '-c', WAIT.replaceAll('$', () => '$$')],
        env: [{ name: 'XDG_CACHE_HOME', value: CACHE }],
        // No limits: a throttled agent would measure its CPU quota.
        resources: { requests: { cpu: '500m', memory: '512Mi' } },
        securityContext: {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ['ALL'] },
        },
        volumeMounts: mounts.map(({ name, mountPath }) => ({ name, mountPath })),
      },
    ],
    volumes: mounts.map(({ name, source }) => ({ name, ...source })),
  }
  const items = Array.from({ length: agents }, (_, at) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `paceline-${run}-${at + 1}`, labels },
    spec,
  }))
  return { apiVersion: 'v1', kind: 'List', items }
}

/** Kubernetes deletes an ephemeral volume with its pod. */
function sourceOf(volume: Volume, labels: Readonly<Record<string, string>>): object {
  if ('claim' in volume) return { persistentVolumeClaim: { claimName: volume.claim } }
  const spec = {
    accessModes: ['ReadWriteOnce'],
    storageClassName: volume.storageClass,
    resources: { requests: { storage: volume.size } },
  }
  return { ephemeral: { volumeClaimTemplate: { metadata: { labels }, spec } } }
}

const why = z.object({ reason: z.string().optional(), message: z.string().optional() })
const podSchema = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ nodeName: z.string().optional() }),
  status: why.extend({
    phase: z.string(),
    podIP: z.string().optional(),
    conditions: z.array(why.extend({ type: z.string(), status: z.string() })).default([]),
    containerStatuses: z
      .array(z.object({ state: z.object({ waiting: why.optional(), terminated: why.optional() }) }))
      .default([]),
  }),
})

export interface Pod {
  readonly name: string
  readonly node: string | null
  readonly address: string | null
  readonly state: 'running' | 'starting' | 'unschedulable' | 'failed'
  /** Why it isn't running, in Kubernetes' words. */
  readonly reason: string
}

/** Reasons of a waiting container that only the user can remove. */
const HOPELESS = /ImagePull|NeverPull|InvalidImageName|ContainerConfigError|ContainerError/

/** Reads the output of `kubectl get pods -o json`. */
export function readPods(json: string): Pod[] {
  const { items } = z.object({ items: z.array(podSchema) }).parse(JSON.parse(json))
  const pods = items.map(({ metadata, spec, status }): Pod => {
    const { waiting, terminated } = status.containerStatuses[0]?.state ?? {}
    const unscheduled = status.conditions.find((one) => one.type === 'PodScheduled' && one.status === 'False')
    const { reason, message } = waiting ?? terminated ?? unscheduled ?? status
    const hasFailed = status.phase === 'Failed' || status.phase === 'Succeeded' || HOPELESS.test(reason ?? '')
    const waits = unscheduled === undefined ? 'starting' : 'unschedulable'
    return {
      name: metadata.name,
      node: spec.nodeName ?? null,
      address: status.podIP ?? null,
      state: hasFailed ? 'failed' : status.phase === 'Running' && status.podIP !== undefined ? 'running' : waits,
      reason: [reason ?? status.phase, message].filter(Boolean).join(': '),
    }
  })
  return pods.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
}
