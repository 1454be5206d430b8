/** Members' reports, and the decisions about them. Data only. */

import type { Ending } from './endings.ts'
import type { Ballot, Member, PeerId, PlanRef, PlanSpec, Policy } from './plans.ts'

/**
 * `dead`: it was lost, so the members continued without it. `unreachable`: only the peer that continues alone can't reach it, or
 * can't form a majority with it.
 */
export type ExclusionReason = 'dead' | 'failed' | 'straggler' | 'left' | 'unreachable'

/**
 * A message that doesn't arrive: a member's `report` or `ping`, or a `decision` for it. `any`: messages between a leader and so many
 * members that it had no majority left.
 */
export type StuckMessage = 'report' | 'ping' | 'decision' | 'any'

/** Evidence that the network has failed between a member and the leader, while the member was running. */
export interface PathFault {
  /** The name of the leader. */
  readonly leader: string
  /** Only if the two were still in contact: the message that made no progress, and for how long, ms. */
  readonly stuck?: { readonly message: StuckMessage; readonly forMs: number } | undefined
  /** Other members heard it while the leader didn't. */
  readonly isHeardByOthers?: true | undefined
  /** The result of the leader's last trial of this path with large packets. */
  readonly largePackets?: 'passed' | 'lost' | undefined
}

/** What the leader knew about a member when it was lost. What it didn't know is missing. */
export interface Loss {
  readonly hasEnded?: true | undefined
  /** It hadn't answered for this long, ms. */
  readonly silentMs?: number | undefined
  /** Its host refused connections. Its process may have ended, or a firewall rejects them. */
  readonly isRefusing?: true | undefined
  readonly path?: PathFault | undefined
}

/** A time in which a member didn't answer the leader. In the clock of the decision's `ballot.peer`, ms. */
export interface Silence {
  readonly peer: PeerId
  readonly name: string
  readonly from: number
  readonly until: number
}

export interface Exclusion extends Loss {
  readonly peer: PeerId
  readonly name: string
  readonly reason: ExclusionReason
  /** Only if the drivers keep editions: it was lost without timely proof that its process had ended, so it may have worked on. */
  readonly isSilent?: true | undefined
  /** For each lost member, if the drivers keep editions: from the start of the stage's load to its last sign of life, ms. */
  readonly heardForMs?: number | undefined
  /** With `rejoin`: its last sign of life. In the clock of `ballot.peer`, ms. */
  readonly lostAt?: number | undefined
  /** Only if a change has replaced it: when the new process was admitted, and when `rejoin` was over. In the same clock. */
  readonly backAt?: number | undefined
  readonly dueAt?: number | undefined
}

/** A process that has taken the name of a lost member. */
export interface Returned extends Member {
  /** When it was admitted, in the clock of `ballot.peer`, ms. */
  readonly at: number
}

export type ReadyStatus = 'ok' | 'failed'

/** A member finished the stage of `sequence`. */
export interface ReadyNote {
  readonly sequence: number
  readonly status: ReadyStatus
  readonly payload: string
  /** How long the member has been waiting, ms. */
  readonly waitedMs: number
  /** Only if the member was stopped for an abort, and does no more work: why. */
  readonly stopped?: Ending | undefined
  /** As in a report. */
  readonly pass?: number | undefined
}

/** One member's results of one stage, as part of a decision. `payload` is opaque text, at most `limits.payloadCharsMax` long. */
export interface StageReport {
  readonly peer: PeerId
  readonly name: string
  /** The stage that it reports: that of the decision, or an earlier one if a straggler reported late. */
  readonly sequence: number
  readonly status: ReadyStatus
  readonly payload: string
  /** The process that did the work. Only if the drivers keep editions. */
  readonly incarnation?: string | undefined
  /** Only in an edition: a report of the work so far. A higher serial replaces it, and so does the final report, which has none. */
  readonly serial?: number | undefined
  /** Only from a helper: the `pass` of its make-up. The report has all its work in the stage, and replaces those of earlier passes. */
  readonly pass?: number | undefined
}

/** Members that have finished their own share of a stage go back to work, for those that were excluded. */
export interface MakeUp {
  /** Counts the make-ups of one stage from 1. */
  readonly pass: number
  readonly helpers: readonly Member[]
}

/** How the times of a decision become dates. Outside the core they are dates already: `dated` in plan/dating.ts lists every time. */
export interface Dating {
  /** The name of the agent on whose clock the dates are. Missing if that is the decision's leader. */
  readonly clock?: string | undefined
  /** Add it to a time in the clock of `ballot.peer` to get a date, ms. Missing for 0. */
  readonly toDateMs?: number | undefined
}

interface DecisionBase extends Dating {
  readonly plan: PlanRef
  readonly sequence: number
  /** Ballot and name of the leader that first proposed this decision. */
  readonly ballot: Ballot
  readonly leader: string
}

/** Sequence 0. Fixes the plan and its roster. */
export interface StartDecision extends DecisionBase {
  readonly kind: 'start'
  readonly spec: PlanSpec
  readonly members: readonly Member[]
  /** When stage 1 starts, in the clock of `ballot.peer`, ms. The message `decided` may announce a later time. */
  readonly startAt: number
  /** How long a member may prepare for the plan before it accepts, ms. */
  readonly armMs: number
}

export interface ReleaseDecision extends DecisionBase {
  readonly kind: 'release'
  readonly policy: Policy
  /** Members of the next sequence. */
  readonly members: readonly Member[]
  /** Members that were ready. Contains all of `members` under `all_or_nothing` and `majority`. */
  readonly ready: readonly PeerId[]
  readonly excluded: readonly Exclusion[]
  readonly reports: readonly StageReport[]
  /** The silences of over 5 s in this stage. Missing if there were none. */
  readonly silences?: readonly Silence[] | undefined
  /** From the first ready to the proposal, ms. */
  readonly waitedMs: number
  /** The name of the member that came last, if most of that wait was for it. */
  readonly waitedFor?: string | undefined
  /** When the next stage starts, in the clock of `ballot.peer`, ms. The message `decided` may announce a later time. */
  readonly startAt: number
  /** A member didn't answer the question for editions in time, so later decisions may carry more work of dropped processes. */
  readonly lacksWitness?: true | undefined
  /** The number of changes that the plan had before this decision; missing for none. */
  readonly changes?: number | undefined
  /**
   * Only in a change: for how long the stage of `sequence` had run at `startAt`, ms. A change releases nothing. It admits `returned`,
   * drops `excluded`, and keeps the reports that these had given, and the editions of all lost members.
   */
  readonly lateByMs?: number | undefined
  /** Only in a change that takes the place of a release. It admits nobody, and its policy has chosen `ready` and `excluded`. */
  readonly makeUp?: MakeUp | undefined
  /** Only in a change, if the stage's load has its common start: how long after the stage it began, ms. */
  readonly loadAfterMs?: number | undefined
  /** In a barrier's release: the members that changes have admitted during its stage. It also repeats their `excluded` and `reports`. */
  readonly returned?: readonly Returned[] | undefined
  /** With these: when the stage began, in the same clock. */
  readonly openedAt?: number | undefined
  /** If the leader was elected during the stage: when, in the same clock. */
  readonly electedAt?: number | undefined
  /** Only in a group. */
  readonly group?: GroupNote | undefined
}

/** The state of a group after a decision. With the decision's `members` it is complete, so earlier decisions can be forgotten. */
export interface GroupNote {
  /** Meetings so far. */
  readonly meetings: number
  /** The first sequence after the last meeting. A ready for it, or for a later one, counts for the next meeting. */
  readonly since: number
  /** The next meeting waits for them, and makes them members. Until then they don't vote. */
  readonly newcomers: readonly Member[]
  /** Members that were in step at the last meeting, sorted by name, and the names of those that have left since. */
  readonly attended: readonly Pick<Member, 'peer' | 'name'>[]
  readonly left: readonly string[]
  /** Null if the decision only changes the members. */
  readonly meeting: MeetingNote | null
}

export interface MeetingNote {
  /** The label that counts; null if the members don't agree on one, so that none is in step. */
  readonly label: string | null
  readonly joined: readonly string[]
  readonly lost: readonly { readonly name: string; readonly reason: 'left' | 'lost' | 'late' | 'out of step' }[]
}

/** A member that hasn't ended its part in an aborted plan with a final report. */
export interface Unreported {
  readonly peer: PeerId
  readonly name: string
  /** `stopped`: it has confirmed that its work is over, or its process has ended. `unknown`: it may still be working. */
  readonly state: 'stopped' | 'unknown'
  /** Only if a lease or the common end limits the load of an unknown member: it ends this long after the decision's `at`, ms. */
  readonly forMs?: number | undefined
  /** `best_effort` has excluded it before the running stage, and it may have gone on alone. */
  readonly wasExcluded?: true | undefined
}

export interface AbortDecision extends DecisionBase {
  readonly kind: 'abort'
  readonly policy: Policy
  readonly members: readonly Member[]
  readonly ending: Ending
  /** As in a release. */
  readonly electedAt?: number | undefined
  readonly excluded: readonly Exclusion[]
  readonly reports: readonly StageReport[]
  /** When it was proposed, in the clock of `ballot.peer`, ms. Missing in older result folders. */
  readonly at?: number | undefined
  /** All other members have reported. Missing in the decisions of older result folders. */
  readonly unreported?: readonly Unreported[] | undefined
  /** These two as in a release. */
  readonly silences?: readonly Silence[] | undefined
  readonly changes?: number | undefined
}

export type Decision = StartDecision | ReleaseDecision | AbortDecision

export interface Accepted {
  readonly ballot: Ballot
  readonly decision: Decision
}

/** What a voter has accepted. `decision` may be large, so it is null unless the vote asked for it. */
export interface AcceptedNote {
  readonly ballot: Ballot
  readonly decision: Decision | null
}
