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

/** The agents that a command has started on its own machine. They end with it. */
export interface ChildAgents {
  /** The plan has no other agents. Under srun it has. */
  readonly areAll: boolean
  isAnyAlive(): boolean
}

/** Asks the hosts of a run about their agents, while none is heard. */
export interface HostWatch {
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
  /** Only if the command is the parent of agents. It waits for them while they live; for others, as long as the plan can run. */
  readonly children?: ChildAgents
  /** Ctrl-C before the plan is accepted quits at once (the peers are our own). */
  readonly quitBeforeStart: boolean
  /** Fires if a peer has failed to start. The session then rejects with its reason. */
  readonly failed?: AbortSignal
  /** Only if the agents are on hosts. They judge a silence too: only `gaveUp` ends the wait for a plan that was accepted. */
  readonly hosts?: HostWatch
  readonly onStarted: () => void
}
