/** What a command tells the session that submits or follows its plan. */

import type { NodeDocument } from '../../agent/control/client-protocol.ts'
import type { PlanView } from '../../agent/control/progress.ts'
import type { Mesh, PeerInfo } from '../../mesh/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import type { Past, PlanNote } from '../../results/mod.ts'
import type { ServerReading, ServerWatcher } from './server-reading.ts'
import type { Stop } from './stop.ts'

/** Gets what the followed agents tell, as `followPlan` passes it on. Must not throw. */
export interface Watcher extends ServerWatcher {
  take(document: NodeDocument, from: PeerInfo): void
  overruled(sequence: number): void
}

/** Where the agents of a plan come from. That decides how long a session waits for silent ones. */
export type Peers = Nodes | Children | OnHosts

/** The user has started them. The session waits as long as the plan can run. */
interface Nodes {
  readonly are: 'nodes'
}

/** The command has started them on its own machine, and they end with it. The session waits while they live. */
interface Children {
  readonly are: 'children'
  /** The plan has no other agents. Under srun it has. */
  readonly areAll: boolean
  isAnyAlive(): boolean
}

/** A launcher asks their hosts about them while none is heard. The session waits until that launcher gives up. */
export interface OnHosts {
  readonly are: 'on_hosts'
  /** Call it for each document of an agent. */
  heard(): void
  /** Its reason is `ended` if all agents have ended and none knew more than the command, and otherwise `unreachable`. */
  readonly gaveUp: AbortSignal
}

export interface SessionOptions {
  readonly mesh: Mesh
  readonly runId: string
  readonly plan: Plan
  /** What the agents are told beside the plan, and for a resumed plan its whole past. Default: this version. */
  readonly noted?: { readonly note: PlanNote; readonly past?: Past } | undefined
  readonly peers: Peers
  /** The number of agents in place of the plan's own; null to keep that. */
  readonly agents: number | null
  /** Names of the agents that were started for this plan. */
  readonly names?: readonly string[]
  /** The submission of a plan that was submitted before, and is only followed; null: submit this one. */
  readonly attachedTo: string | null
  readonly detach: boolean
  /** Parent of the result folder. Unused with `detach`. */
  readonly out: string
  /** Show no progress: the caller prints one document at the end. */
  readonly quiet: boolean
  /** `orderly` aborts the plan, and `atOnce` ends the session. */
  readonly stop: Stop
  readonly onView?: (view: PlanView) => void
  readonly watcher?: Watcher | undefined
  /** The machines of `--servers`. The session finishes their reading. */
  readonly servers?: ServerReading | null | undefined
  /** Fires if a peer has failed to start. The session then rejects with its reason. */
  readonly failed?: AbortSignal
  /** Called when the plan is accepted. */
  readonly onStarted?: () => void
}

/** Tells whether all agents of the plan end with the command. */
export function areAllChildren({ peers }: SessionOptions): boolean {
  return peers.are === 'children' && peers.areAll
}

/** A stage whose duration nobody knows is given this long. */
const UNTIMED_STAGE_MS = 60 * 60 * 1000

/**
 * Returns the longest time that a plan should take: the sum of each iteration's expected time, barrier timeout and rejoin time. An
 * iteration without an expected time counts with its timeout, or else with an hour.
 */
export function longestRunMs({ stages }: Plan): number {
  return stages.reduce((sum, { expectedSeconds, extraSeconds = 0, timeoutMs, spec }) => {
    const workMs = expectedSeconds === null ? (timeoutMs ?? UNTIMED_STAGE_MS) : (expectedSeconds + extraSeconds) * 1000
    return sum + workMs + spec.barrier.barrierTimeoutMs + (spec.barrier.rejoinMs ?? 0)
  }, 0)
}
