/** What peers say to each other. Data only. */

import type {
  AcceptedNote,
  Decision,
  PathFault,
  ReadyNote,
  ReadyStatus,
  ReleaseDecision,
  StageReport,
  StartDecision,
} from './decisions.ts'
import type { Ending, StopRequest } from './endings.ts'
import type { Ballot, Member, PeerId, PlanRef, PlanSpec, ProcessId } from './plans.ts'

/** Who is ready at the open sequence, as the leader sees it. `digestSequence` counts up within one ballot. */
export interface ReadinessDigest {
  readonly plan: PlanRef
  readonly sequence: number
  readonly digestSequence: number
  readonly ready: readonly PeerId[]
  readonly failed: readonly PeerId[]
  readonly waiting: readonly PeerId[]
  readonly dead: readonly PeerId[]
  /** Those of `dead` that the barrier waits for (`rejoin`), and for how much longer, ms. */
  readonly awaited?: readonly { readonly peer: PeerId; readonly name: string; readonly forMs: number }[] | undefined
  /** The members that don't answer the leader. Missing if there are none. */
  readonly silent?: readonly SilentMember[] | undefined
  /** Those of `dead` whose process is known to have ended. Missing if there are none. */
  readonly ended?: readonly PeerId[] | undefined
}

export interface SilentMember {
  readonly peer: PeerId
  /** The time since its last sign of life, ms. */
  readonly forMs: number
  /** Only while a barrier with `lostAfterMs` waits for it: how much longer, ms. */
  readonly lostInMs?: number | undefined
}

/** How a member stands, and its times in steps: since its last sign of life, of its silence, until it is lost, and for which it is awaited. */
export type PackedRow = readonly number[]

/** The digest and the signs of life of a large run (plan/packed-heartbeat.ts). */
export interface PackedDigest {
  readonly digestSequence: number
  readonly stepMs: number
  readonly rows: readonly PackedRow[]
  /** One character for each name of the start, which names its row. */
  readonly codes: string
}

/** One peer's measurement of another peer's clock. */
export interface ClockNote {
  readonly peer: PeerId
  /** That peer's clock minus the sender's, ms, and the largest possible error. */
  readonly offsetMs: number
  readonly errorMs: number
}

/** How far a member is in its running stage. */
export interface StageNote {
  readonly sequence: number
  /** Its load lacks nothing but the common start, or has started. */
  readonly isArmed: boolean
  /** The time since that start, ms; negative before it. Missing if the member doesn't know the start. */
  readonly sinceLoadMs?: number | undefined
  /** The time since it last showed work, ms. Missing if it has shown none. */
  readonly idleMs?: number | undefined
}

/** Names a pong. It proves to that leader that the member still followed it at `sentAt`, in the leader's own clock. */
export interface Echo {
  readonly ballot: Ballot
  readonly sentAt: number
}

/** How far a process is that wants to take a lost member's place. */
export interface ReturnNote {
  readonly plan: PlanRef
  /** The first decision that it lacks. */
  readonly sequence: number
  /** Its engine is ready for the plan. */
  readonly isArmed: boolean
  /** The member with its name, if it has proof that this process has ended. */
  readonly ended?: readonly ProcessId[] | undefined
}

/** The leader lacks the final report of this process for the stage of `sequence`. */
export interface WantedEdition extends Member {
  readonly sequence: number
  /** The highest serial that the leader has; -1 for none. */
  readonly after: number
}

/**
 * Everything peers say to each other about agreement. The mesh adds sender, incarnation and run. Readies, stops, deposits, digests and
 * starts of loads are about barriers. Any other `sequence` is a slot, which also counts the changes of members (slots.ts).
 */
export type Message =
  /** Member to leader, each heartbeat interval. `sentAt` is t1 of the four timestamps. */
  | {
      readonly type: 'ping'
      readonly sentAt: number
      readonly plan: PlanRef | null
      /** Open sequence of the sender, 0 when idle. */
      readonly sequence: number
      /** Highest number of a started plan that the sender knows of. */
      readonly planMax: number
      readonly stage?: StageNote | undefined
      /** Only in a plan with leases. */
      readonly echo?: Echo | undefined
      /** As in a ready. Only once the sender's stage has ended. */
      readonly stopped?: ReadyNote['stopped']
      /** The sender has a report for its open sequence. */
      readonly isReady?: true | undefined
      /** The time since it last got a piece of a slow message, ms. Missing if that was long ago. */
      readonly receivedMs?: number | undefined
      /** Members that don't answer the leader, but that the sender hears. */
      readonly hears?: readonly PeerId[] | undefined
    }
  /** Leader to members: all are armed for the load that ends at the barrier `sequence`. `startAt` is in the leader's clock. */
  | {
      readonly type: 'load_start'
      readonly ballot: Ballot
      readonly plan: PlanRef
      readonly sequence: number
      readonly startAt: number
    }
  | {
      readonly type: 'pong'
      readonly ballot: Ballot
      readonly pingSentAt: number
      readonly receivedAt: number
      readonly sentAt: number
      /** Add this to the leader's times to get the dates of its host. Only `status` uses it. Missing if it is 0. */
      readonly toDateMs?: number | undefined
      readonly plan: PlanRef | null
      readonly sequence: number
      readonly planMax: number
      /** False: the leader lacks the receiver's ready for `sequence`, so the receiver sends it again. */
      readonly readyKnown: boolean
      /** Earlier sequences whose late report from the receiver the leader holds, waiting for the next decision. */
      readonly lateKnown: readonly number[]
      /** `forMs` counts from `pingSentAt`. `outlastMs`: how long this leader's leases may outlast the election of the next one. */
      readonly lease?: { readonly forMs: number; readonly outlastMs: number } | undefined
    }
  /** Leader to everyone by gossip, each heartbeat interval and soon after readiness changes. */
  | {
      readonly type: 'heartbeat'
      readonly ballot: Ballot
      readonly plan: PlanRef | null
      readonly sequence: number
      readonly planMax: number
      readonly digest: ReadinessDigest | null
      /** For new followers: they have measured this clock too (the previous leader's, say), so they can derive this leader's. */
      readonly clock: ClockNote | null
      /** Only in a running group: when it was founded, in the founder's clock. */
      readonly foundedAt?: number | undefined
      /** Only with `rejoin`: the names of lost members, which a new process may take. */
      readonly vacant?: readonly string[] | undefined
      /** With `rejoin`, `lostAfterMs` or editions: the changes so far, and for each name of the start how long ago its member was last heard, ms. */
      readonly changes?: number | undefined
      readonly silentMs?: readonly number[] | undefined
      /** With more than 16 members, it takes the place of `digest` and `silentMs`. */
      readonly packed?: PackedDigest | undefined
    }
  | {
      readonly type: 'prevote'
      readonly ballot: Ballot
      readonly plan: PlanRef | null
      readonly sequence: number
      /** Only in a large run, where few members stand: those that don't answer this candidate (plan/packed-members.ts). */
      readonly unanswered?: string | undefined
    }
  | {
      readonly type: 'prevote_reply'
      readonly ballot: Ballot
      readonly granted: boolean
      readonly leader: Ballot | null
      readonly promised: Ballot
      /** How many decisions of the candidate's plan the sender can provide. */
      readonly known: number
    }
  /** `inFull`: the promise should include the accepted value itself, not only its ballot. */
  | {
      readonly type: 'vote'
      readonly ballot: Ballot
      readonly plan: PlanRef | null
      readonly sequence: number
      readonly inFull: boolean
    }
  | {
      readonly type: 'promise'
      readonly ballot: Ballot
      readonly plan: PlanRef | null
      readonly sequence: number
      readonly accepted: AcceptedNote | null
      /** The sender's own ready for its open sequence, so that a new leader starts warm. */
      readonly ready: ReadyNote | null
      /** As in a StageNote. A leader that has missed the start of the load must not announce another one. */
      readonly sinceLoadMs?: number | undefined
      readonly planMax: number
    }
  /** Answer to a message with an outdated ballot: what the sender has promised. */
  | { readonly type: 'reject'; readonly ballot: Ballot; readonly promised: Ballot }
  | { readonly type: 'propose'; readonly ballot: Ballot; readonly decision: Decision }
  /**
   * A proposal without its value: the receiver uses the value it saw proposed at `ballot` or earlier at `origin`, as each
   * ballot proposes only one value per sequence. If it has neither, it asks with `catchup`.
   */
  | {
      readonly type: 'remind'
      readonly ballot: Ballot
      readonly plan: PlanRef
      readonly sequence: number
      readonly origin: Ballot
    }
  /** Leader to a member that has accepted the value of `ballot`: send it to these members. */
  | {
      readonly type: 'pass'
      readonly ballot: Ballot
      readonly plan: PlanRef
      readonly sequence: number
      readonly to: readonly PeerId[]
    }
  /** A proposal that a member passes on. The receiver answers the leader, `ballot.peer`. */
  | { readonly type: 'relay'; readonly ballot: Ballot; readonly decision: Decision }
  | { readonly type: 'accept'; readonly ballot: Ballot; readonly plan: PlanRef; readonly sequence: number }
  /** The sender isn't taking part in this plan (any more): it is busy, or the start is outdated. */
  | {
      readonly type: 'refuse'
      readonly ballot: Ballot
      readonly plan: PlanRef
      readonly reason: string
      /** It had accepted the start earlier, so the start may have been chosen. */
      readonly accepted: boolean
      /** Only if it may return: the slot that was open when it left. A change from that slot on overrides this refusal. */
      readonly leftAt?: number | undefined
      /** Only if it has left the plan because its messages were stuck while it led. */
      readonly path?: PathFault | undefined
      /** Only if it has stopped alone: the reason of the abort that it was asked for. */
      readonly stopped?: Ending | undefined
      /** The plan that the sender is running; null when idle. */
      readonly busyWith: PlanRef | null
      readonly planMax: number
    }
  /**
   * The value proposed at `ballot` was chosen; a receiver that lacks it asks with `catchup`. `startAt` isn't part of the
   * value. It replaces the value's start time, in the same clock, if that has passed (members prepared slowly, or a new
   * leader took over). Null: the value's own start time holds.
   */
  | {
      readonly type: 'decided'
      readonly ballot: Ballot
      readonly plan: PlanRef
      readonly sequence: number
      readonly startAt: number | null
    }
  | { readonly type: 'catchup'; readonly plan: PlanRef; readonly sequence: number }
  /** A complete decided value, in answer to `catchup`. `startAt` as in `decided`, if the sender still knows it. */
  | { readonly type: 'decision'; readonly decision: Decision; readonly startAt: number | null }
  | {
      readonly type: 'ready'
      readonly plan: PlanRef
      readonly sequence: number
      readonly status: ReadyStatus
      readonly payload: string
      /** How long the sender has been waiting, ms. */
      readonly waitedMs: number
      readonly stopped?: ReadyNote['stopped']
      readonly pass?: ReadyNote['pass']
    }
  /** Leader to members, about once a second: it will abort the plan at `sequence`, and is collecting their work. */
  | {
      readonly type: 'stop'
      readonly ballot: Ballot
      readonly plan: PlanRef
      readonly sequence: number
      readonly ending: Ending
    }
  /** Leader to members. Each answers with `editions`, also if it has no newer ones. */
  | {
      readonly type: 'collect'
      readonly ballot: Ballot
      readonly plan: PlanRef
      readonly nonce: number
      readonly wanted: readonly WantedEdition[]
      /** More wanted editions, of any serial: for each stage, a set of members (plan/packed-members.ts). */
      readonly packed?: readonly { readonly sequence: number; readonly members: string }[] | undefined
    }
  | {
      readonly type: 'editions'
      readonly plan: PlanRef
      readonly nonce: number
      readonly reports: readonly StageReport[]
      /** The members that the sender knows to have ended. */
      readonly ended?: readonly ProcessId[] | undefined
    }
  /** The last report of a member that is about to end without being ready. A member that holds it answers with `deposited`. */
  | {
      readonly type: 'deposit'
      readonly pass?: ReadyNote['pass']
      readonly plan: PlanRef
      readonly sequence: number
      readonly serial?: StageReport['serial']
      readonly status: ReadyStatus
      readonly payload: string
    }
  | { readonly type: 'deposited'; readonly plan: PlanRef; readonly sequence: number }
  /** The sender was suspended: how long ago that began and ended. It only explains a time without a leader. */
  | { readonly type: 'paused'; readonly fromMs: number; readonly untilMs: number }
  | { readonly type: 'query'; readonly nonce: number }
  | { readonly type: 'answer'; readonly nonce: number; readonly plan: PlanRef | null }
  /** `stopped`: the sender has left its last plan alone, because it was asked to abort it for that reason. */
  | { readonly type: 'leave'; readonly stopped?: { readonly plan: PlanRef; readonly ending: StopRequest } | undefined }
  /** The sender made the decision of `sequence`, and is about to leave. The receiver replies if it needs nothing more. */
  | { readonly type: 'farewell'; readonly plan: PlanRef; readonly sequence: number }
  | { readonly type: 'farewell_reply'; readonly plan: PlanRef; readonly sequence: number }
  /** The leader is leaving or was excluded: the receiver should stand for election at once. */
  | { readonly type: 'handover'; readonly ballot: Ballot }
  | { readonly type: 'submit'; readonly spec: PlanSpec }
  /** Cancels a submission. Sent in its place until it is answered. */
  | { readonly type: 'withdraw'; readonly submission: string; readonly ending: StopRequest }
  | { readonly type: 'submit_reply'; readonly submission: string; readonly outcome: SubmitOutcome }
  | { readonly type: 'abort_request'; readonly plan: PlanRef; readonly ending: Ending }
  /**
   * To a leader: the sender wants to be in a group or, with `returning`, in a plan. `isFree`: it sees no sign of a running group,
   * so one may be founded.
   */
  | { readonly type: 'join'; readonly isFree: boolean; readonly returning?: ReturnNote | undefined }
  /** Answers to `join`. `latest` is a group's newest decision; null if that is the start, and in a plan. */
  | { readonly type: 'welcome'; readonly start: StartDecision; readonly latest: ReleaseDecision | null }
  | { readonly type: 'name_taken' }
  /** To the leader: the sender wants to leave the group. It votes until a decision drops it. */
  | { readonly type: 'depart'; readonly plan: PlanRef }
  /** The sender has found an older group, so this one ends. */
  | { readonly type: 'dissolve'; readonly plan: PlanRef }

export type MessageType = Message['type']

export type SubmitOutcome =
  | { readonly status: 'accepted'; readonly plan: PlanRef }
  | { readonly status: 'busy'; readonly plan: PlanRef | null; readonly detail: string }
  /** The wanted peers didn't connect in time, or the plan can't start. */
  | {
      readonly status: 'refused'
      readonly detail: string
      /** Only if agents were missing: the leader, and all peers that it was connected to, itself included. */
      readonly gathered?: { readonly leader: Member; readonly peers: readonly PeerId[] }
    }
