/** Peers, ballots, and submitted plans with their barriers. Data only. */

/** A libp2p peer ID in its text form. Opaque to the core. */
export type PeerId = string

/** One running `paceline node`. `incarnation` is new at each start; `name` is for people. */
export interface Member {
  readonly peer: PeerId
  readonly name: string
  readonly incarnation: string
}

export type Policy = 'all_or_nothing' | 'majority' | 'best_effort'

/** An election's number and its candidate: no two leaders ever share a ballot. Ordered by term, then peer. */
export interface Ballot {
  readonly term: number
  readonly peer: PeerId
}

/** `number` counts plans of a run for people; `uid` is unique even if two halves of a split mesh both start plan 1. */
export interface PlanRef {
  readonly number: number
  readonly uid: string
}

/**
 * When a time limit of a barrier applies. `unless_working`: only to a member that has shown no work for that long. With a grace of
 * 10 s, a member whose last operation takes five minutes is late 10 s after that operation.
 */
export type LimitRule = 'always' | 'unless_working' | 'never'

/** The barrier settings of one stage. Times in milliseconds. */
export interface BarrierSpec {
  readonly policy: Policy
  readonly heartbeatIntervalMs: number
  /** Heartbeats missed before a silent member is asked. */
  readonly missedThreshold: number
  readonly queryTimeoutMs: number
  readonly queryRetries: number
  /**
   * A member that is only silent isn't lost before this time has passed since its last sign of life. Until then, barriers
   * and common starts wait for it. Not for `majority` or groups. Default: it is lost when its queries have failed.
   */
  readonly lostAfterMs?: number | undefined
  /** `agent_barrier_timeout`, counted from the first ready member. */
  readonly barrierTimeoutMs: number
  /** How long to wait for the others after a majority is ready (policy `majority`). */
  readonly stragglerGraceMs: number
  /** When each of these two limits applies. Default: always. */
  readonly timeoutRule?: LimitRule | undefined
  readonly graceRule?: LimitRule | undefined
  /** Neither limit applies, whatever their rules say. */
  readonly untimed?: boolean | undefined
  /** `rejoin`: how long to wait for a lost member, or for a new process with its name. Not for `all_or_nothing`. */
  readonly rejoinMs?: number | undefined
}

export interface StageSpec {
  /** Barrier name, `stage-<i>-<name>`. */
  readonly barrierName: string
  readonly name: string
  /** A failure counts as ready and is marked degraded. */
  readonly optional: boolean
  readonly barrier: BarrierSpec
  /** Only under `majority`: the driver begins operations only while it has a lease. See the output `lease`. */
  readonly isLeased?: boolean | undefined
  /** Only under `majority`, for other work: every driver ends its load this long after the common start, ms. */
  readonly loadMs?: number | undefined
  /** Before its barrier is released, the others do the work of the members that it excludes. Only if the drivers keep editions. */
  readonly isMadeUp?: boolean | undefined
}

/** Who should take part: by name, by number, or everybody present. */
export type Wanted =
  | { readonly kind: 'names'; readonly names: readonly string[] }
  | { readonly kind: 'count'; readonly count: number }
  | { readonly kind: 'all' }

/** The parts of a submitted plan that the core needs. `yaml` is opaque and travels with the start decision. */
export interface PlanSpec {
  /** Unique ID of the submission. Submitting the same one twice starts one plan. */
  readonly submission: string
  readonly hash: string
  readonly yaml: string
  readonly stages: readonly StageSpec[]
  readonly wanted: Wanted
  /** The names on the roster, in order. Chosen peers with other names take the free ones. Default: the peers' own names. */
  readonly formerNames?: readonly string[] | undefined
  /** More that the submitter tells the members. It is opaque too. */
  readonly note?: string | undefined
  /** How long to wait for the requested peers. */
  readonly agentReadyTimeoutMs: number
  /** Makes the plan a group: its only stage repeats without an end, and peers join and leave. */
  readonly group?: GroupSpec | undefined
}

export interface GroupSpec {
  /** Peers that are needed to found the group. */
  readonly size: number
  /** False: it takes no newcomers. They wait for the next group. */
  readonly isOpen: boolean
}

/** Names one process. */
export type ProcessId = Pick<Member, 'peer' | 'incarnation'>
