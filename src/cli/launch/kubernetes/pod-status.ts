/** What the status of a pod means. Pure. */

import { z } from 'zod'
import { CONTAINER } from './pod-template.ts'

const why = z.object({ reason: z.string().optional(), message: z.string().optional() })
const podSchema = z.object({
  metadata: z.object({ name: z.string(), uid: z.string().optional(), deletionTimestamp: z.string().optional() }),
  spec: z.object({ nodeName: z.string().optional() }),
  status: why.extend({
    phase: z.string(),
    podIP: z.string().optional(),
    conditions: z.array(why.extend({ type: z.string(), status: z.string() })).default([]),
    containerStatuses: z
      .array(
        z.object({
          name: z.string().optional(),
          state: z.object({ waiting: why.optional(), terminated: why.optional() }),
        }),
      )
      .default([]),
  }),
})

export interface Pod {
  readonly name: string
  readonly uid: string | null
  readonly node: string | null
  readonly address: string | null
  readonly state: 'running' | 'starting' | 'unschedulable' | 'failed'
  /** Its container has ended for good, so nobody can read its files any more. */
  readonly hasEnded: boolean
  /** It is being deleted. On a node that doesn't answer, its peer may still run. */
  readonly isTerminating?: boolean
  /** It ran, but its node no longer says that it is ready. */
  readonly isSilent?: boolean
  /** Why it isn't running, in Kubernetes' words. */
  readonly reason: string
}

/** Reasons of a waiting container that only the user can remove. */
const HOPELESS = /ImagePull|NeverPull|InvalidImageName|ContainerConfigError|ContainerError/

/** Reads the output of `kubectl get pods -o json`. */
export function readPods(json: string): Pod[] {
  const { items } = z.object({ items: z.array(podSchema) }).parse(JSON.parse(json))
  const pods = items.map(({ metadata, spec, status }): Pod => {
    // The template may add containers, and any of them makes the pod's phase Running.
    const { waiting, terminated } =
      status.containerStatuses.find(({ name = CONTAINER }) => name === CONTAINER)?.state ?? {}
    const isRunning = status.phase === 'Running' && status.podIP !== undefined && waiting === undefined
    const unscheduled = status.conditions.find((one) => one.type === 'PodScheduled' && one.status === 'False')
    const { reason, message } = status.reason === 'Evicted' ? status : (waiting ?? terminated ?? unscheduled ?? status)
    const hasEnded = ['Failed', 'Succeeded'].includes(status.phase) || terminated !== undefined
    const hasFailed = hasEnded || HOPELESS.test(reason ?? '')
    const waits = unscheduled === undefined ? 'starting' : 'unschedulable'
    return {
      name: metadata.name,
      uid: metadata.uid ?? null,
      hasEnded,
      isTerminating: metadata.deletionTimestamp !== undefined,
      isSilent: isRunning && status.conditions.some((one) => one.type === 'Ready' && one.status !== 'True'),
      node: spec.nodeName ?? null,
      address: status.podIP ?? null,
      state: hasFailed ? 'failed' : isRunning ? 'running' : waits,
      reason: [reason ?? status.phase, message].filter(Boolean).join(': '),
    }
  })
  return pods.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
}
