/** A validated plan. */

import type { StageSpec, Wanted } from '../barrier/mod.ts'
import type { Outline } from '../criteria/mod.ts'
import type { Inventory } from '../work/inventory/inventory.ts'
import type { Claim } from '../work/objects/ownership.ts'
import type { Safeguards } from '../work/safeguards.ts'
import type { StoreOptions } from '../work/store-options.ts'
import type { TimedCommand } from '../work/timed-command.ts'
import type { CleanupWork, StageWork, ValidationWork } from '../work/types.ts'
import type { StageType } from './kinds/mod.ts'
import type { Path } from './language/schema-walk.ts'
import type { Notice } from './language/source.ts'
import type { StopRule } from './stages/iterations.ts'

export type { AgentOverride } from './language/places.ts'

export interface PlannedCommand extends TimedCommand {
  /** The agent that runs it; null: the process that submitted the plan. */
  readonly on: string | null
}

/** One iteration of a stage: what the agents do between two barriers. */
export interface PlanStage {
  /** Counts from 1; also the sequence of the barrier at its end. */
  readonly position: number
  readonly type: StageType
  readonly name: string
  /** What the barrier core needs to know. */
  readonly spec: StageSpec
  /** An agent that works for longer than this has failed; null: no limit. */
  readonly timeoutMs: number | null
  /** The work of an agent with its own settings. `members`: all agents that take part, which may share the work. `rate`: in a
   * search, the rate that the members have derived for this step; without it, the work has no fixed rate. */
  readonly workFor: (agentName: string, members?: readonly string[], rate?: number) => StageWork
  /** Before it starts, it drops cached pages, which takes time if many were written. */
  readonly dropsCache: boolean
  /** It checks the other stages, and that all agents run the same version. */
  readonly validates?: boolean
  /** Its work is a command of the user. */
  readonly isCommand?: true
  /** They run in order after the barrier before it, and before it is armed. Missing if there are none. */
  readonly before?: readonly PlannedCommand[]
  readonly during?: readonly PlannedCommand[]
  /** Its load begins later than the stage, so commands wait until an agent reports progress. */
  readonly isDelayed?: boolean
  /** Its load starts when all agents are armed, which may be long after the barrier before it. */
  readonly waitsUntilArmed?: boolean
  /** Default: 0. */
  readonly warmupSeconds?: number
  /** It deletes what the other stages create. */
  readonly cleans?: boolean
  /** Only this many members work, the first ones. The others wait at the barrier. Default: all. */
  readonly agents?: number
  /** Only the agent with this name works. With `choice`, this is a place such as "suspect1" instead. */
  readonly turn?: string
  /** The agent is chosen at iteration `from`, by its rates in the iterations `among`. `needsSuspect`: without one, nobody works. */
  readonly choice?: { readonly from: number; readonly among: readonly number[]; readonly needsSuspect: boolean }
  /** For "time left"; null if the stage has no duration. */
  readonly expectedSeconds: number | null
  /** It may go on for this long after that. */
  readonly extraSeconds?: number
  /** What ends the steps of its stage early. Default: nothing. */
  readonly stopWhen?: StopRule | null
}

export type { Notice }

/** An entry or a prepare that can't work with the objects that exist at its time. */
export interface ObjectFault {
  readonly path: Path
  readonly message: string
  /** False if it may work all the same, or if its stage is optional. */
  readonly isCertain: boolean
}

/** What a plan knows about its objects. */
export interface PlanObjects {
  /** The inventory of an agent before the first stage. */
  beforeRun(agentName: string, members: readonly string[]): Inventory
  /** What a cleanup stage without keys would do. */
  cleanupFor(agentName: string, members: readonly string[]): CleanupWork
  faultsWith(members: readonly string[]): readonly ObjectFault[]
  /** Throws PlanError for certain faults, with the lines of the text that the user has written. */
  report(faults: readonly ObjectFault[]): readonly Notice[]
}

/** The number of agents that a command starts for a plan without `--agents`. */
export interface NeededAgents {
  readonly count: number
  /** Continues "because". */
  readonly why: string
  /** False if it is only the least number that the plan needs. */
  readonly isExact: boolean
}

export interface Plan {
  readonly yaml: string
  /** SHA-256 of the YAML text, hex, by which a node knows the plan that its user has allowed. */
  readonly hash: string
  /** The same of the plan without its private texts. Results and logs only get this one, because the other would confirm a guessed password. */
  readonly shownHash: string
  /** What it says about requests to object storage. */
  readonly store: StoreOptions
  /** Its keys `keep_free` and `require_mount`. */
  readonly safeguards: Safeguards
  /** All iterations, in order. */
  readonly stages: readonly PlanStage[]
  /** The stages as the user wrote them, with their iterations. Result folders store it. */
  readonly outline: Outline
  /** URIs at which an agent's paths begin; none if each path of the plan is absolute. */
  readonly targetsFor: (agentName: string) => readonly string[]
  /** The agent's folders that are written as paths. Their URIs begin with direct://, except in loads that can't use it. */
  readonly pathsFor: (agentName: string) => readonly string[]
  /** All places that the plan names for an agent, and the logs that it repeats. */
  readonly placesFor: (agentName: string) => ValidationWork['targets']
  /** The data that the plan owns on an agent, which a cleanup deletes. */
  readonly claimFor: (agentName: string) => Claim
  readonly objects: PlanObjects
  readonly wanted: Wanted
  /** Null if one agent is enough. */
  readonly neededAgents: NeededAgents | null
  /** Its iterations depend on names that it doesn't have in `distributed.agents`: see `withAgents`. */
  readonly needsNames?: boolean
  /** Groups these members by equal work: `workFor` needs asking once for each group. */
  readonly alike: (members: readonly string[]) => readonly (readonly string[])[]
  readonly agentReadyTimeoutMs: number
  /** File name of the operation log; null: no log. */
  readonly opLog: string | null
  /** Only if the plan writes `perf_log.interval`. Each agent then keeps a row for every interval, however long the stage is. */
  readonly keptIntervalMs?: number
  /** The plan only deletes what the run with this ID has left. */
  readonly cleanupRun?: string
  /** It leaves out all that `--prepare-only` does, so its objects are its result. */
  readonly onlyPrepares?: boolean
  /** For `--resume`: the position of the first iteration that is left. */
  readonly resumesAt?: number
  /** For `--resume`: sentences about what it restores first, and about the best verdict that is still possible. */
  readonly aboutResume?: readonly string[]
  /** Hosts of the agents, for `run --ssh`. */
  readonly hosts: readonly string[]
  /** How to reach them; null: as the user's own SSH configuration says. */
  readonly ssh: {
    readonly user: string | null
    readonly keyFile: string | null
    readonly knownHosts: string | null
  } | null
  readonly notices: readonly Notice[]
}
