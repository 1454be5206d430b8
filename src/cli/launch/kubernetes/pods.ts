/** The names and manifests of a run's pods on Kubernetes. Pure. */

import { sha256 } from '../../../shared/sha256.ts'
import { CONTAINER, mergeManifests, type PodTemplate, peerOf, RUN_LABEL } from './pod-template.ts'

const USUAL_IMAGE = 'docker.io/library/debian:12-slim'
const USUAL_USER = 1000
/** No limits: a throttled agent would measure its CPU quota. */
const USUAL_REQUESTS = { cpu: '500m', memory: '512Mi' }
/** Holds the program and the peer's results. */
const CACHE = '/paceline'
/** Marks the claims that Paceline has to delete. */
export const OWN_CLAIM_LABEL = 'paceline/outlives-pod'

/**
 * The first process of a pod; the peer is started beside it. On SIGTERM it lets the peer leave the run first. It ends after a day
 * without a peer, so that forgotten pods free their nodes.
 */
const FIRST_PROCESS = `
has_peer() { for file in ${CACHE}/paceline/runs/*/pid; do kill -0 "$(head -n 1 "$file" 2> /dev/null)" 2> /dev/null && return 0; done; return 1; }
trap 'for file in ${CACHE}/paceline/runs/*/pid; do kill "$(head -n 1 "$file")"; done 2> /dev/null; while has_peer; do sleep 0.1; done; exit 0' TERM
minutes=0
while [ $minutes -lt 1440 ]; do
  sleep 60 & wait $!
  if has_peer; then minutes=0; else minutes=$((minutes + 1)); fi
done
`

/** An existing claim that all pods share, or a new volume for each pod. `path`: where the pods mount it. */
export type Volume =
  | { readonly claim: string; readonly path: string }
  | { readonly storageClass: string; readonly size: string; readonly path: string }

export interface PodOptions {
  readonly agents: number
  /** The image and the user override those of the template. Null: the command line names none. */
  readonly image: string | null
  readonly user: { readonly uid: number; readonly gid: number } | null
  readonly template: PodTemplate
  /** Null for object storage. */
  readonly volume: Volume | null
  /** A lost pod is replaced, so a volume of its own must outlive it. */
  readonly isReplaced?: boolean
  /** The claim can only be attached to one node. */
  readonly isOnOneNode?: boolean
}

/** A run ID as Kubernetes allows it in names and labels. Different IDs stay different. */
export function runLabel(runId: string): string {
  if (/^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$/.test(runId)) return runId
  const plain = runId.toLowerCase().replaceAll(/[^a-z0-9]/g, '-')
  return `${plain.slice(0, 31)}-${sha256(runId).slice(0, 8)}`
}

/** Whether Paceline creates and deletes a claim for each pod, so that the volume outlives a lost pod. Other new claims are ephemeral. */
export function hasOwnClaims({ volume, isReplaced }: PodOptions): boolean {
  return isReplaced === true && volume !== null && 'storageClass' in volume
}

/** Returns the name of a pod's own volume claim. Kubernetes gives the same name to an ephemeral claim. */
export const claimOf = (pod: string): string => `${pod}-storage`

export function podNames(runId: string, agents: number): string[] {
  return Array.from({ length: agents }, (_, at) => `paceline-${runLabel(runId)}-${at + 1}`)
}

/** A list for `kubectl create`: the pods of a run, and their own claims. */
export function podList(runId: string, options: PodOptions, names = podNames(runId, options.agents)): object {
  const { volume } = options
  const labels = { ...labelsOf(runId), [OWN_CLAIM_LABEL]: 'true' }
  const claims = (hasOwnClaims(options) ? names : []).map((pod) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: claimOf(pod), labels },
    spec: volume !== null && 'storageClass' in volume ? claimSpec(volume) : {},
  }))
  return { apiVersion: 'v1', kind: 'List', items: [...claims, ...names.map((name) => podNamed(name, runId, options))] }
}

function labelsOf(runId: string): Record<string, string> {
  return { 'app.kubernetes.io/name': 'paceline', [RUN_LABEL]: runLabel(runId) }
}

/** Returns the manifest of one agent's pod. Unless the template changes that, it passes the `restricted` level of Pod Security. */
export function podNamed(name: string, runId: string, options: PodOptions): object {
  const { image, user, volume, template, isOnOneNode } = options
  const limits = peerOf(template).resources?.limits ?? {}
  // Our request could be above the template's limit. Without a request, Kubernetes requests the limit.
  const requests = Object.fromEntries(Object.entries(USUAL_REQUESTS).filter(([name]) => !(name in limits)))
  const labels = labelsOf(runId)
  const otherPods = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } }
  const mounts: { name: string; mountPath: string; source: object }[] = [
    { name: 'cache', mountPath: CACHE, source: { emptyDir: {} } },
  ]
  if (volume?.path !== '/tmp') mounts.push({ name: 'files-0', mountPath: '/tmp', source: { emptyDir: {} } })
  const ownClaim = hasOwnClaims(options) ? claimOf(name) : null
  if (volume !== null)
    mounts.push({ name: 'storage', mountPath: volume.path, source: volumeSource(volume, ownClaim, labels) })

  const spec = {
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 10,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: USUAL_USER,
      runAsGroup: USUAL_USER,
      seccompProfile: { type: 'RuntimeDefault' },
      // fsGroup changes the owner of every file on a volume, so only new volumes get it.
      ...(volume !== null && 'storageClass' in volume ? { fsGroup: user?.gid ?? USUAL_USER } : {}),
    },
    affinity: isOnOneNode
      ? { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [otherPods] } }
      : {
          podAntiAffinity: {
            preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: otherPods }],
          },
        },
    containers: [
      {
        name: CONTAINER,
        image: USUAL_IMAGE,
        // Kubernetes reads `$$` as an escaped `$`.
        command: ['sh', '-c', FIRST_PROCESS.replaceAll('$', () => '$$')],
        env: [{ name: 'XDG_CACHE_HOME', value: CACHE }],
        resources: { requests },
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
  const ofFlags = {
    securityContext: { runAsUser: user?.uid, runAsGroup: user?.gid },
    containers: [{ name: CONTAINER, image: image ?? undefined }],
  }
  // The template overrides our defaults, the flags override the template, and the name and labels override all.
  const withTemplate = mergeManifests({ apiVersion: 'v1', kind: 'Pod', spec }, template)
  const withFlags = mergeManifests(withTemplate, { spec: ofFlags })
  return mergeManifests(withFlags, { metadata: { name, labels } })
}

function volumeSource(volume: Volume, ownClaim: string | null, labels: Readonly<Record<string, string>>): object {
  if ('claim' in volume) return { persistentVolumeClaim: { claimName: volume.claim } }
  if (ownClaim !== null) return { persistentVolumeClaim: { claimName: ownClaim } }
  return { ephemeral: { volumeClaimTemplate: { metadata: { labels }, spec: claimSpec(volume) } } }
}

function claimSpec({ storageClass, size }: Extract<Volume, { size: string }>): object {
  return { accessModes: ['ReadWriteOnce'], storageClassName: storageClass, resources: { requests: { storage: size } } }
}
