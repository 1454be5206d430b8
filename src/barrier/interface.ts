/** What goes into the core and what comes out of it. Data only. */

import type {
  Decision,
  MakeUp,
  ReadyStatus,
  ReleaseDecision,
  StageReport,
  StartDecision,
  Unreported,
} from './protocol/decisions.ts'
import type { Ending, StopRequest } from './protocol/endings.ts'
import type { Message, MessageType, ReadinessDigest, SubmitOutcome, WantedEdition } from './protocol/messages.ts'
import type { Ballot, Member, PeerId, PlanRef, PlanSpec, ProcessId } from './protocol/plans.ts'
import type { PlanStatus } from './protocol/status.ts'

/** Many peers on this host, which wait for the same processors. */
export interface Crowd {
  readonly peers: readonly PeerId[]
  /** How long one of them needs to connect to all others; 0 if they are few. */
  readonly connectMs: number
}

/** A leader's question for editions. */
export interface EditionRequest {
  readonly plan: PlanRef
  readonly asker: PeerId
  readonly nonce: number
  readonly wanted: readonly WantedEdition[]
}

/** What the driver tells the core. Each input comes with the time (own clock, ms) and a random number in [0, 1). */
export type Input =
  | { readonly type: 'tick' }
  | { readonly type: 'message'; readonly from: PeerId; readonly incarnation: string; readonly message: Message }
  /** A peer of this run is there: it has connected and identified itself, or a message for it opens a connection. */
  | { readonly type: 'peer_up'; readonly member: Member }
  /** The last connection to it broke, or none could be opened. */
  | { readonly type: 'peer_down'; readonly peer: PeerId }
  /**
   * The connection that `probe` asked for was refused. `isProven`: no firewall can be the cause, because another process answers at its
   * address, or it ran on this host and is gone.
   */
  | { readonly type: 'unreachable'; readonly peer: PeerId; readonly isProven?: boolean }
  | ({ readonly type: 'evidence'; readonly evidence: Evidence } & ProcessId)
  /** More of a message from this peer has come, but not all of it yet. Send it about once a second while a slow message arrives. */
  | { readonly type: 'receiving'; readonly peer: PeerId }
  /** The path to this peer was tried with large packets. The result only explains a loss, and never causes one. */
  | { readonly type: 'path_tried'; readonly peer: PeerId; readonly largePackets: 'passed' | 'lost' }
  | { readonly type: 'crowd'; readonly crowd: Crowd }
  /** This peer's own plan submission, or one handed to it by a client. */
  | { readonly type: 'submit'; readonly spec: PlanSpec }
  /**
   * `stop_stage` follows at once. After 3 s without a decision or a leader that is collecting, the plan ends for this peer alone: `aborted`
   * and `unilateral`.
   */
  | { readonly type: 'abort'; readonly ending: StopRequest }
  /** The submitter cancels its plan. If the plan has begun, it is aborted. */
  | { readonly type: 'withdraw'; readonly submission: string; readonly ending: StopRequest }
  /** This peer finished the stage of `sequence`. If it was admitted during the stage and only waits, its payload is empty. */
  | {
      readonly type: 'ready'
      readonly plan: PlanRef
      readonly sequence: number
      readonly status: ReadyStatus
      readonly payload: string
    }
  /** In later plans, the driver answers `editions_wanted` and `stop_stage`. Without this input it gets neither. */
  | { readonly type: 'keeps_editions' }
  /** The answer to `editions_wanted`: its request, and the newest edition that the driver has of each wanted report. */
  | ({ readonly type: 'editions'; readonly reports: readonly StageReport[] } & EditionRequest)
  /** This process is about to end. Other members keep its last report, but it doesn't become ready. `deposited` may follow. */
  | {
      readonly type: 'deposit'
      readonly plan: PlanRef
      readonly sequence: number
      /** Only if its work is unfinished. The report then counts as an edition, so a successor goes on with the stage. */
      readonly serial?: number | undefined
      readonly status: ReadyStatus
      readonly payload: string
    }
  /** This peer is ready for the plan of a `plan_proposed`. */
  | { readonly type: 'armed'; readonly plan: PlanRef }
  /**
   * The running stage has all that its load needs, and waits for `start_load`. In one stage, all members send this or none does: the
   * others wait until a member has sent it, is ready, or is lost.
   */
  | { readonly type: 'load_armed'; readonly plan: PlanRef; readonly sequence: number }
  /** The running stage is getting on. Send it about once a second, if a limit of its barrier has the rule `unless_working`. */
  | { readonly type: 'working'; readonly plan: PlanRef; readonly sequence: number }
  /** Join the run's group, or found one with this plan. `plan_started` follows, or `submit_outcome` if the name is taken. */
  | { readonly type: 'join'; readonly spec: PlanSpec }
  /** Whether a peer has accepted a connection but hasn't identified itself yet. It may be a busy member of a group. */
  | { readonly type: 'connecting'; readonly isConnecting: boolean }
  /**
   * Leave the run cleanly. A member of a group first waits for the decision that drops it. In a group, or with `isPatient`, the leader
   * of the last decision then waits until the members have it. Outside a group, a second `leave` without `isPatient` ends that wait.
   */
  | { readonly type: 'leave'; readonly isPatient?: boolean }

export type RejectReason =
  | 'stale_term'
  | 'stale_plan'
  | 'stale_sequence'
  | 'stale_digest'
  | 'stale_incarnation'
  | 'stranger'
  | 'not_member'
  | 'not_leader'
  | 'duplicate'
  | 'no_plan'
  | 'conflict'
  | 'malformed'

/** What the driver must do, in this order. It may drop a `send` to a peer that isn't connected. */
export type Output =
  | { readonly type: 'send'; readonly to: PeerId; readonly message: Message }
  | { readonly type: 'broadcast'; readonly message: Message }
  /** Try to (re)connect. Report `peer_up` or `unreachable`, or nothing if the attempt times out. */
  | { readonly type: 'probe'; readonly peer: PeerId }
  /**
   * A plan may begin. Prepare its first stage without doing any of its work, then send `armed`. `plan_started` or
   * `plan_withdrawn` follows, possibly before `armed`. If the start doesn't name this peer, it returns to a running plan (`rejoin`).
   */
  | { readonly type: 'plan_proposed'; readonly decision: StartDecision; readonly plan: PlanRef }
  /** A plan is running without this idle peer. Once per plan, and once more if the peer later asks to be admitted (`isReturning`). */
  | {
      readonly type: 'plan_elsewhere'
      readonly plan: PlanRef
      readonly sequence: number
      readonly isReturning: boolean
    }
  /** The plan won't start here: release what was prepared for it. */
  | { readonly type: 'plan_withdrawn'; readonly plan: PlanRef }
  /**
   * The plan begins. A peer that learns of it late gets no `plan_proposed` first. A `run_stage` for sequence 1 follows; a returned
   * peer first gets all decisions and changes up to the one that admits it, and joins the running stage.
   */
  | { readonly type: 'plan_started'; readonly decision: StartDecision; readonly plan: PlanRef }
  /**
   * Start the stage that ends at `sequence` at `startAt` (own clock, ms; immediately if it has passed). `offsetMs` is the
   * plan's clock minus the own one, by the measurement that gave `startAt`; 0 if there is none.
   */
  | {
      readonly type: 'run_stage'
      readonly plan: PlanRef
      readonly sequence: number
      readonly startAt: number
      readonly offsetMs: number
      /** The most by which that offset can be wrong, ms. Missing if it wasn't measured, and for a helper. */
      readonly offsetErrorMs?: number
      /** Those that began the stage. */
      readonly members: readonly Member[]
      /**
       * Only for a peer that is admitted during the stage. `byMs`: for how long the stage has run at `startAt`. `mayWork`: false if
       * the stage began without its name, or the member with that name has reported. `hasLoadBegun`: its load has a common start.
       */
      readonly late?: { readonly byMs: number; readonly mayWork: boolean; readonly hasLoadBegun?: boolean }
      /** Only for a helper, which has been ready at `sequence` before. `lost`: the names of `members` whose shares are to be done. */
      readonly makeUp?: MakeUp & { readonly lost: readonly string[] }
    }
  /**
   * The answer to `load_armed`. It replaces the time of `run_stage`, and has passed if the others have begun without this peer.
   * `offsetMs`: the newest measurement of that stage's clock offset; null if there is none.
   */
  | {
      readonly type: 'start_load'
      readonly plan: PlanRef
      readonly sequence: number
      readonly startAt: number
      readonly offsetMs: number | null
      /** As in `run_stage`. */
      readonly offsetErrorMs?: number
    }
  /**
   * Only in a stage with `isLeased`: begin no operation from `until` on (own clock, ms), unless this comes again with a later time. The
   * first one comes in the same step as `run_stage`, and its time may have passed.
   */
  | { readonly type: 'lease'; readonly plan: PlanRef; readonly sequence: number; readonly until: number }
  /** The members have admitted the processes in `returned` (`rejoin`), or begun a make-up. The barrier of `sequence` stays open. */
  | { readonly type: 'members_changed'; readonly change: ReleaseDecision }
  | ({ readonly type: 'editions_wanted' } & EditionRequest)
  /** Another member holds the report of a `deposit`. */
  | { readonly type: 'deposited'; readonly plan: PlanRef; readonly sequence: number }
  /** The plan is about to be aborted. Stop the running stage and send `ready`, with an empty payload if its work hasn't begun. */
  | { readonly type: 'stop_stage'; readonly plan: PlanRef; readonly sequence: number; readonly ending: Ending }
  /** Stop the running stage: the plan ended for this peer. `plan_finished` comes next. */
  | { readonly type: 'cancel_stage'; readonly plan: PlanRef; readonly sequence: number; readonly ending: Ending }
  /** Record it (decisions.jsonl, results). `unilateral`: this peer continued alone; the members didn't agree on it. */
  | { readonly type: 'decided'; readonly decision: Decision; readonly unilateral: boolean; readonly waitedMs: number }
  | {
      readonly type: 'plan_finished'
      readonly plan: PlanRef
      readonly status: PlanStatus
      /** Null if it has completed. */
      readonly ending: Ending | null
      readonly unilateral: boolean
      /** Reports that no decision carried: this peer's own, and those it collected as leader. */
      readonly reports: readonly StageReport[]
      /** Only if the plan was aborted or has lost its quorum. Without a decision it has all other members, because they may go on. */
      readonly unreported?: readonly Unreported[] | undefined
    }
  | { readonly type: 'submit_outcome'; readonly submission: string; readonly outcome: SubmitOutcome }
  | { readonly type: 'leader_elected'; readonly ballot: Ballot; readonly name: string }
  | { readonly type: 'leader_lost'; readonly ballot: Ballot; readonly name: string; readonly reason: string }
  | { readonly type: 'waiting'; readonly plan: PlanRef; readonly sequence: number }
  | { readonly type: 'progress'; readonly digest: ReadinessDigest }
  /** A message was ignored. Counted, and logged as `message.rejected`. */
  | {
      readonly type: 'rejected'
      readonly reason: RejectReason
      readonly from: PeerId
      readonly message: MessageType
      readonly expected: string
      readonly got: string
    }
  /** The core has left the run; the driver may stop. */
  | { readonly type: 'left' }

/** What a driver has learned about the end of another process. */
export type Evidence =
  /** Its launcher or host has seen it end, or a successor listens at its address and port. `msAgo`: it had ended by then. */
  | { readonly kind: 'gone'; readonly msAgo?: number | undefined }
  /** This process has taken over its result folder, and with that its last editions. */
  | { readonly kind: 'folder' }
