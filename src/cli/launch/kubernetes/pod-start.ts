/** What pods that don't run yet are waiting for, how long that may take, and what the user can do about it. Pure. */

import { z } from 'zod'
import type { Pod } from './pod-status.ts'
import { claimOf } from './pods.ts'

/** Time for pulling an image and attaching volumes. */
const START_MS = 300_000
/** Time for new volumes to be bound, for other pods to make room, or for an autoscaler to react. */
const SCHEDULE_MS = 60_000
/** The cluster autoscaler gives a new node this long by default. */
const NEW_NODE_MS = 900_000

/** Reasons of the events with which the cluster autoscaler and Karpenter announce a node for a pod. */
const ADDS_NODE = ['TriggeredScaleUp', 'Nominated']

const eventSchema = z.object({
  involvedObject: z.object({ name: z.string().optional(), uid: z.string().optional() }),
  type: z.string().optional(),
  reason: z.string().default(''),
  message: z.string().default(''),
})

export type ClusterEvent = z.output<typeof eventSchema>

/** Reads the output of `kubectl get events -o json`. */
export function readEvents(json: string): ClusterEvent[] {
  return z.object({ items: z.array(eventSchema) }).parse(JSON.parse(json)).items
}

/**
 * Measures for how long no starting pod has made progress. A cluster may create 1,000 volumes one after another, so a pod is only late if
 * no pod gets any further.
 */
export class StartProgress {
  readonly #reached = new Set<string>()
  #lastAt = 0

  /** The time since a pod last reached a state for the first time. */
  stillMs(pods: readonly Pick<Pod, 'name' | 'state'>[], now: number): number {
    const before = this.#reached.size
    for (const { name, state } of pods) this.#reached.add(`${name} ${state}`)
    if (this.#reached.size > before) this.#lastAt = now
    return now - this.#lastAt
  }
}

export interface Wait {
  readonly reason: string
  /** How long the pod may stay in its state while no other pod gets further. */
  readonly limitMs: number
}

/** Returns why a pod isn't running yet, and how long to wait for it. `events`: the cluster's events, or null if they can't be read. */
export function waitOf({ name, uid, state, reason }: Pod, events: readonly ClusterEvent[] | null): Wait {
  if (state === 'failed' || state === 'running') return { reason, limitMs: 0 }
  // Events outlive their pod, and an earlier run may have had the same ID.
  const own = (events ?? []).filter(
    ({ involvedObject: of }) => (of.name === name && (of.uid ?? uid) === uid) || of.name === claimOf(name),
  )
  // Only events say why a volume can't be mounted or created, or why an autoscaler adds no node.
  const last = own.findLast((one) => one.type === 'Warning' || one.reason === 'NotTriggerScaleUp')
  const isNews = last !== undefined && !reason.endsWith(last.message.slice(-40))
  const whole = isNews ? `${reason}; ${last.reason}: ${last.message}` : reason
  if (state === 'starting') return { reason: whole, limitMs: START_MS }
  const patience = `(waiting up to ${NEW_NODE_MS / 60_000} minutes)`
  const scaling = own.findLast((one) => ADDS_NODE.includes(one.reason))
  if (scaling !== undefined) {
    return { reason: `the autoscaler is adding a node ${patience}: ${scaling.message}`, limitMs: NEW_NODE_MS }
  }
  if (events !== null) return { reason: whole, limitMs: SCHEDULE_MS }
  const unknown = `events can't be read, so an autoscaler may be adding a node ${patience}`
  return { reason: `${reason}; ${unknown}`, limitMs: NEW_NODE_MS }
}

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /quota|usage per (Container|Pod)|limit to request ratio|Insufficient /i,
    'Set "resources" that fit with --pod-template FILE, or use fewer --agents',
  ],
  [/taint/i, 'To use tainted nodes, add "tolerations" with --pod-template FILE'],
  [/node affinity|node selector/i, 'Check "nodeSelector" and "affinity" in --pod-template'],
  [/ImagePull/, 'Check --image. If its registry needs a login, add "imagePullSecrets" with --pod-template FILE'],
  [/Multi-Attach/, 'Another node has this ReadWriteOnce volume. End the pod that uses it, or use another claim'],
  [/admission webhook|AdmissionPolicy|PodSecurity|service ?account/i, 'Change the pods with --pod-template FILE'],
]

/** What to do about the problems that Kubernetes names in `text`, one sentence or two for each. */
export function adviceOn(text: string): string[] {
  return ADVICE.filter(([problem]) => problem.test(text)).map(([, advice]) => advice)
}

const claimSchema = z.object({ spec: z.object({ accessModes: z.array(z.string()) }) })

/**
 * Returns which pods can mount a volume claim at the same time, by its access modes: those on all nodes, those on one node, or one pod.
 * `json`: the output of `kubectl get pvc NAME -o json`.
 */
export function accessOfClaim(json: string): 'all nodes' | 'one node' | 'one pod' {
  const modes = claimSchema.safeParse(JSON.parse(json)).data?.spec.accessModes ?? []
  if (modes.includes('ReadWriteOncePod')) return 'one pod'
  return modes.includes('ReadWriteOnce') && !modes.includes('ReadWriteMany') ? 'one node' : 'all nodes'
}
