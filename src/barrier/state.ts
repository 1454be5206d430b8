/** Everything one peer's core knows. Only the modules of this folder change it, within one step. */

import type { Crowd } from './interface.ts'
import type { OffsetSample } from './leadership/offset.ts'
import { limits } from './limits.ts'
import { NO_BALLOT } from './protocol/ballot.ts'
import type {
  Accepted,
  Decision,
  Exclusion,
  GroupNote,
  ReadyStatus,
  ReleaseDecision,
  StageReport,
  StartDecision,
} from './protocol/decisions.ts'
import type { Ending, PathFault, StopRequest, StuckMessage } from './protocol/endings.ts'
import type { Echo, Message, ReadinessDigest, StageNote, SubmitOutcome, WantedEdition } from './protocol/messages.ts'
import type { Ballot, Member, PeerId, PlanRef, PlanSpec } from './protocol/plans.ts'
import type { PlanStatus } from './protocol/status.ts'

/** An open question whether a peer is alive. */
export interface Query {
  readonly nonce: number
  /** Queries without an answer, this one included. */
  readonly attempts: number
  /** When the first of them was sent, and this one. */
  readonly since: number
  readonly askedAt: number
  deadlineAt: number
}

/** A time in which a process was suspended, own clock. */
export interface Pause {
  readonly from: number
  readonly until: number
}

export interface PeerState {
  member: Member
  connected: boolean
  lastHeardAt: number
  /** Its silence counts from here: later than `lastHeardAt` if this peer couldn't have heard it. */
  silentSince: number
  /** When it was first heard again after a silence. */
  backAt: number
  /** When its last answer to a query came, which shows that messages also reach it. */
  answeredAt: number
  /** When its last ping came. */
  pingedAt: number
  /** Since when it has left this candidate's pre-votes unanswered; null if it was heard after the last one. */
  unansweredSince: number | null
  /** Other members have heard it during its present silence. */
  isHeardByOthers: boolean
  /** The result of the last trial of the path to it; null without one. */
  largePackets: 'passed' | 'lost' | null
  /** A message has come from it. In a large run, peers know of each other long before that. */
  hasSpoken: boolean
  /** `silent`: it didn't answer. `dead`: its process is gone, or its host refuses connections. `left`: it announced that it was leaving the run. */
  verdict: 'alive' | 'silent' | 'dead' | 'left'
  query: Query | null
  /** The plan it last said it takes part in; null when idle. */
  plan: PlanRef | null
  /** When it last told this candidate that it has no newer decision; null if it never did. */
  noNewsAt: number | null
  /** The last time in which it was suspended, by its own word; null if it has told of none. */
  pause: Pause | null
  /** Offsets to its clock, the best sample first. */
  offsets: readonly OffsetSample[]
  /** The date of its host minus that clock, by its last pong. */
  toDateMs: number
}

/** A message that a barrier needs, and that hasn't passed between a member and the leader yet. */
export interface Overdue {
  readonly message: StuckMessage
  /** The slot that the member was at. */
  readonly slot: number
  /** For how long it had made no progress at `at`, when the member was last heard. */
  readonly forMs: number
  readonly at: number
}

/** A ready that this peer holds: its own, the leader's, and on the leader everybody's. */
export interface HeldReport {
  readonly status: ReadyStatus
  readonly payload: string
  /** Own clock, when the member became ready. */
  readonly readyAt: number
  /** When this peer got the report of another member. */
  readonly heardAt?: number
}

/** The work of members that aren't ready. Both maps are by `workKey`. */
export interface EditionState {
  /** The driver keeps editions. */
  readonly areKept: boolean
  /** Collected editions and deposited reports, until a release carries them. */
  readonly held: Map<string, StageReport>
  /** The stages that were released without a member's final report (`best_effort`), with the serial that was carried. */
  readonly overdue: Map<string, WantedEdition>
}

/** A leader's open question for editions. */
export interface Collection {
  readonly nonce: number
  /** The `workKey` of each report that it has asked for. */
  readonly keys: ReadonlySet<string>
  readonly answered: Set<PeerId>
  askAt: number
  until: number
}

/** The abort that a leader proposes once it has the members' work. */
export interface Aborting {
  readonly ending: Ending
  readonly excluded: readonly Exclusion[]
  readonly since: number
  /** The members that were already silent then. */
  readonly silent: ReadonlySet<PeerId>
  /** When the wait for final reports ends. */
  until: number
  /** When to send `stop` (again). */
  stopAt: number
}

/** This member's lease. Times are by the own clock. */
export interface Lease {
  until: number
  /** The end that the driver knows; null while its work needs no lease. */
  told: number | null
  /** The longest time by which the leases of this plan's leaders may outlast an election, ms. */
  outlastMs: number
}

/** What a leader knows about the members' leases, by its own clock. */
export interface Leases {
  /** The newest pong that each member has echoed. */
  readonly echoes: Map<PeerId, number>
  readonly ends: Map<PeerId, number>
  /** The number of promises, and when the last one came. */
  promises: number
  promisedAt: number
  /** It takes a walk over all members, so it is kept from one ping to the next. Any other input clears it. */
  basis: LeaseBasis | null
}

export interface LeaseBasis {
  /** A majority still followed this leader then, so any successor was elected later. */
  readonly followedAt: number
  /** The members that no value can drop which may have been chosen already. */
  readonly staying: readonly Member[]
}

/** A group keeps two decisions. All members were ready at the last meeting, so they have all meetings before it. */
export interface GroupState {
  readonly foundedAt: number
  note: GroupNote
  lastMeeting: ReleaseDecision | null
  latest: ReleaseDecision | null
  /** Peers of the roster that have asked to leave. */
  readonly leavers: Set<PeerId>
}

/** This peer wants to be in a group. */
export interface Seeking {
  readonly spec: PlanSpec
  /** The last heartbeat of a running group. */
  heard: { readonly from: PeerId; readonly at: number } | null
  /** Its last `join`, and when to repeat it. */
  asked: { readonly to: PeerId | null; readonly isFree: boolean } | null
  askAt: number
}

/** This idle peer wants to take the place of a lost member. */
export interface Returning {
  readonly start: StartDecision
  /** The releases and changes that it has fetched. */
  readonly releases: ReleaseDecision[]
  /** Only a change from this slot on admits it. Earlier ones concern its former time as a member. */
  readonly since: number
  isArmed: boolean
  /** The peer that it asks, and the number of decisions that are known to exist. */
  source: PeerId
  known: number
  /** When the plan last showed that it wants this peer. */
  heardAt: number
  askAt: number
  /** Requests for the next decision that got no answer. */
  tries: number
}

/** The time that the open barrier gives a lost member. */
export interface Wait {
  /** What was left when the time last began or stopped to run. */
  leftMs: number
  /** Null while it doesn't run. */
  until: number | null
  endedAt: number
}

/** A peer that has sent `join` to this leader, first at `since` and last at `at`. */
export interface Applicant {
  readonly member: Member
  readonly since: number
  readonly at: number
  readonly isFree: boolean
}

/** What a peer knows of the clock on which a plan's dates are: see plan/dating.ts. */
export interface PlanClock {
  /** The name of the agent whose clock it is. */
  readonly of: string
  /** That clock minus the own one, ms. */
  readonly aheadMs: number
}

/** The plan that this peer takes part in, from the proposal of its start until it ends. */
export interface PlanState {
  readonly ref: PlanRef
  readonly spec: PlanSpec
  /** The members of the start, and those that have returned since. In a group: the members and newcomers of the open sequence. */
  roster: readonly Member[]
  /** Decided values, indexed by sequence. A group keeps only its start here. */
  decisions: Decision[]
  /** The same with the changes of members, indexed by slot. */
  readonly log: Decision[]
  readonly group: GroupState | null
  openSequence: number
  openSlot: number
  /** Null until this peer has measured the clock of a leader that made one of the decisions. */
  clock: PlanClock | null
  /** When the stage of the open sequence began, own clock. */
  openedAt: number
  /** The common start of that stage's load, own clock. Null until it is announced, and in a stage that has none. */
  loadAt: number | null
  /** Leader: what the last ping of each member said about that stage. */
  readonly stageNotes: Map<PeerId, StageNote>
  /** With `rejoin`, `lostAfterMs` or editions, by name: the last sign of life of the member that has or had it, own clock. */
  readonly signs: Map<string, number>
  /** A packed heartbeat has made these signs older than they are, by up to this time. */
  signErrorMs: number
  /** When a heartbeat last carried these signs, and since when heartbeats have done so without a long gap. */
  watchedAt: number
  watchedSince: number
  /** When members didn't answer a leader during the open stage, own clock. */
  readonly silences: Map<PeerId, { readonly from: number; until: number }[]>
  /** Members of the open slot. */
  members: readonly Member[]
  accepted: Accepted | null
  /** A value of the open slot that this peer proposed or asked for, and may not have accepted. */
  known: Accepted | null
  /** This peer is preparing for the plan, at most until then. It accepts `proposal` afterwards. */
  arming: { readonly until: number; proposal: Accepted | null } | null
  /** The stage that this peer is running or finished last (0: none yet). */
  position: number
  /** The stage at `position` is still running. */
  running: boolean
  /** When this peer began that stage. */
  runningSince: number
  /** Null if no stage of the plan needs one. */
  readonly lease: Lease | null
  /** The load of that stage. `armed`: it waits for the common start. */
  load: 'unarmed' | 'armed' | 'started'
  /** When that stage last showed work; null if it has shown none. */
  workedAt: number | null
  /** Reports by sequence, then peer. Dropped once a decision carries them. */
  reports: Map<number, Map<PeerId, HeldReport>>
  readonly editions: EditionState
  /** When this peer last reported each sequence to its leader. */
  reportedAt: Map<number, number>
  /** Decisions up to `until` were requested, and none has arrived since `at`. They may be large and still on their way. */
  catchup: { readonly until: number; readonly at: number; readonly waitMs: number } | null
  /** The value proposed at `ballot` was decided, but hasn't arrived yet. */
  announced: { readonly ballot: Ballot; readonly startAt: number | null } | null
  /** Start time announced with the newest decision, in the clock of the peer that made it. Null: the decision's own. */
  announcedStart: number | null
  /** When this peer began to wait at the barrier of `position`, for the start of its load, or for the start to be decided. */
  waitingSince: number
  unilateral: boolean
  /** When this peer, without a majority, may next probe the members that refuse connections. */
  probeAt: number
  /** This peer is about to go on alone, and waits until then for the editions that its driver keeps. */
  lastQuestion: { readonly nonce: number; until: number } | null
  abortReason: Ending | null
  /** This peer does no more work, because of `abortReason`. It was asked to abort, or a leader has stopped it. */
  isStopped: boolean
  /** The members that have told this peer the same of themselves, after their stage had ended. */
  readonly stopped: Set<PeerId>
  /** This peer itself was asked to abort. It leaves the plan at `dueAt`, which is null before the plan's start. */
  wantedStop: { readonly ending: StopRequest; dueAt: number | null } | null
  /** Members that are alive but have left this plan. */
  gone: Set<PeerId>
  /** Why some of them have left, this peer included. */
  readonly pathFaults: Map<PeerId, PathFault>
  /** Leader: by member. They outlast its term, because stuck messages may cause many elections. */
  readonly overdue: Map<PeerId, Overdue>
  /** In a large run without a leader: the members that don't answer the last candidate. */
  unanswered: ReadonlySet<PeerId>
  readonly waits: Map<PeerId, Wait>
  /** Members that will never accept the start, with their reasons. */
  refusals: Map<PeerId, string>
  /** The newest readiness digest, and the leader that sent it. */
  digest: { readonly ballot: Ballot; readonly digest: ReadinessDigest } | null
}

/** Whether a process stopped with its newest edition. `late`: perhaps not. */
export type EndProof = 'late' | 'in_time'

/** A plan that ended for this peer. It still sends the decisions to members that ask. */
export interface ArchivedPlan {
  readonly ref: PlanRef
  readonly submission: string
  readonly roster: readonly Member[]
  /** Indexed by slot. */
  readonly decisions: readonly Decision[]
  readonly status: PlanStatus
  /** This peer was only cut off, and may ask to be admitted again. */
  mayReturn: boolean
  /** Only if this peer has left because its messages were stuck. */
  readonly path: PathFault | undefined
  /** Only if this peer has stopped alone: the reason of the abort that it was asked for. */
  readonly stopped: StopRequest | undefined
}

/** The newest decision, if this peer made it or it ends a plan. */
export interface Farewell {
  readonly plan: PlanRef
  readonly sequence: number
  /** In a group: this decision and those that a member needs before it. Plans have the archive for that. */
  readonly decisions: readonly Decision[]
  /** The members and newcomers that may lack it, and until when each is awaited. */
  awaited: readonly (Member & { readonly until: number })[]
  /** This peer waits for them before it leaves: always in a group, and after a plan if `leave` asks for it. */
  readonly isInGroup: boolean
  isPatient: boolean
  /** The leader that made the decision, if that is another peer. This peer only waits for the members if that one is lost. */
  maker: PeerId | null
  /** How often it has asked, and the time between two questions. */
  asks: number
  readonly againMs: number
  askAt: number
}

export interface Gathering {
  readonly spec: PlanSpec
  /** The peers that wait for the outcome. */
  readonly replyTo: Set<PeerId>
  readonly deadlineAt: number
}

/** The sequence and ballot at which a voter had accepted a value. */
export interface AcceptedAt {
  readonly sequence: number
  readonly ballot: Ballot
}

/** The leader lacks a value and asks its holders for it one by one, waiting twice as long for each. */
export interface Recall {
  readonly ballot: Ballot
  readonly asked: ReadonlySet<PeerId>
  readonly from: PeerId
  readonly until: number
  readonly waitMs: number
}

/** How far a large proposal has spread. */
export interface Spread {
  readonly decision: Decision
  readonly chars: number
  /** The leader sends all further copies itself. */
  isDirect: boolean
  /** In a large run, a member may first have to connect to those that it sends copies to. */
  readonly connectMs: number
  /** The members that each one passes the value on to, once it has accepted. */
  tree: Map<PeerId, readonly PeerId[]>
  /** By receiver: its last copy, and how many were sent to it. */
  readonly deliveries: Map<PeerId, { readonly from: PeerId; readonly at: number; readonly tries: number }>
  /** Receivers whose accept is due. */
  readonly underWay: Set<PeerId>
  /** Number of copies, by sender. */
  readonly copies: Map<PeerId, number>
  /** Copies that arrived at the first try, and the sum of their times. */
  hops: { readonly count: number; readonly ms: number }
  /** When the last accept arrived, or the tree was planned. */
  movedAt: number
  stalls: number
  /** A factor for the time that the leader waits for a copy. */
  patience: number
  isOver: boolean
}

export interface LeaderState {
  readonly ballot: Ballot
  readonly electedAt: number
  /** The peers that promised this ballot, and what each had accepted by then. */
  promises: Map<PeerId, AcceptedAt | null>
  recall: Recall | null
  /** The value that this leader proposed for the open sequence. */
  proposal: Decision | null
  /** Null if the leader sends the proposal to everybody itself. */
  spread: Spread | null
  /** The earlier ballot at which others may have seen that value. */
  proposalOf: Ballot
  proposedAt: number
  /** The last proposed sequence, and the time that its slowest accept took so far, ms. */
  proposedSequence: number
  slowestAcceptMs: number
  /** When to remind the members that haven't accepted the open proposal, and the current interval between reminders. */
  repeatAt: number
  repeatMs: number
  accepts: Set<PeerId>
  heartbeatAt: number
  digestSequence: number
  digestAt: number | null
  /** When the policy's verdict may change merely because time has passed. */
  recheckAt: number | null
  collection: Collection | null
  aborting: Aborting | null
  /** When a message that a barrier needs last made progress, to or from any member. */
  movedAt: number
  /** The members that are lost because a message is stuck. */
  readonly stuck: Set<PeerId>
  gathering: Gathering | null
  readonly applicants: Map<PeerId, Applicant>
  readonly leases: Leases
  /** When it found all members armed for the load of the open sequence. */
  allArmedAt: number | null
  /** Since when this leader hears less than a majority of the members: until it does again, it judges nobody. */
  deafSince: number | null
  /** This leader was excluded and hands over to this member. */
  successor: PeerId | null
}

export interface Campaign {
  readonly ballot: Ballot
  phase: 'prevote' | 'vote'
  /** This peer was the leader until now and only needs a new ballot. */
  readonly isRenewal: boolean
  granted: Set<PeerId>
  /** Somebody said no, so an idle candidate needs a majority after all. */
  denied: boolean
  /** The peers that promised this ballot, and what each had accepted by then. */
  promises: Map<PeerId, AcceptedAt | null>
  retryAt: number
  /** It ends by then, however late this process gets its processor time. */
  readonly latestAt: number
}

export interface PendingSubmit {
  readonly spec: PlanSpec
  readonly deadlineAt: number
  /** When to send it (again) to the leader. */
  sendAt: number
  /**
   * The submitter cancelled it, so the leader gets a `withdraw` in its place, as long as a leader may be gathering agents
   * for it. The submitter waits for an answer until `ownerWaitsUntil`; null: it has been answered.
   */
  withdrawn: { readonly ending: StopRequest; ownerWaitsUntil: number | null } | null
}

export interface CoreState {
  readonly self: Member
  peers: Map<PeerId, PeerState>
  /** How many of them are connected. */
  connectedCount: number
  /** The processes that are known to have ended, and when this peer learned that (leadership/ended.ts). */
  readonly ended: Map<string, { readonly proof: EndProof; readonly at: number }>
  /** The processes whose host refuses connections: the first and the latest refusal (leadership/refusals.ts). */
  readonly refusals: Map<string, { readonly since: number; readonly lastAt: number }>
  /** Peers with an open query. */
  asked: Set<PeerId>
  promised: Ballot
  /** Highest term heard of. The next candidacy uses a higher one. */
  termSeen: number
  leader: Ballot | null
  /** The leader that fell silent or disconnected. Late gossip from it doesn't count: it is followed again once it answers. */
  silentLeader: Ballot | null
  /** The plan that the leader said it is running. */
  leaderPlan: PlanRef | null
  /** When the leader last proved that it hears this peer. */
  leaderHeardAt: number
  leaderlessSince: number
  electionAt: number | null
  failedCampaigns: number
  campaign: Campaign | null
  /** While idle: the candidate that this peer encouraged last. */
  favourite: { readonly ballot: Ballot; readonly until: number } | null
  /** A candidate that was turned down because its leader was still seen here. It gets another answer if that changes soon. */
  turnedDown: {
    readonly from: PeerId
    readonly message: Extract<Message, { type: 'prevote' }>
    readonly until: number
  } | null
  lead: LeaderState | null
  plan: PlanState | null
  archive: ArchivedPlan[]
  /** Plans whose start this peer will never accept. */
  refusedPlans: string[]
  /** Plans that this peer joined, and whether it accepted (or learned) the start of each. */
  joinedPlans: Map<string, boolean>
  /** Highest number of a started plan that this peer knows of. */
  planMax: number
  /** Number of starts that this peer has proposed, abandoned ones included. Makes their IDs unique. */
  startsMade: number
  submits: Map<string, PendingSubmit>
  /** Submissions that this peer turned down as leader. */
  closedSubmits: Map<string, SubmitOutcome>
  pingAt: number
  /** The last piece of a slow message that has come. */
  received: { readonly from: PeerId; readonly at: number } | null
  /** The last pong of a leader. */
  echo: Echo | null
  /** Quick pings left to measure the clock offset to a new leader. */
  quickPings: number
  nonce: number
  /**
   * Time from a proposal to the last accept, ms: a slowly fading maximum. It determines how far ahead starts are announced.
   */
  acceptSpreadMs: number
  seeking: Seeking | null
  returning: Returning | null
  /** What the last `plan_elsewhere` said. */
  elsewhere: { readonly plan: PlanRef; readonly isReturning: boolean } | null
  isConnecting: boolean
  keepsEditions: boolean
  /** It waits for the decision that drops it from its group. `to`: the leader that it last told. */
  departing: { readonly since: number; to: PeerId | null; askAt: number } | null
  leaving: { readonly since: number } | null
  farewell: Farewell | null
  left: boolean
  /** When this core asked to be woken. If it is called much later, the process had been suspended. */
  expectedWakeAt: number | null
  /** The process was late. If it is late again before this time, it lacks processor time. */
  starvedUntil: number
  /** The last time in which this process was suspended. */
  pause: Pause | null
  crowd: Crowd
  rejected: Map<string, number>
}

/** Returns the state of a new core, without peers, leader or plan. `dice`, in [0, 1), spreads the time of its first election. */
export function initialState(self: Member, now: number, dice: number): CoreState {
  return {
    self,
    peers: new Map(),
    connectedCount: 0,
    ended: new Map(),
    refusals: new Map(),
    asked: new Set(),
    promised: NO_BALLOT,
    termSeen: 0,
    leader: null,
    silentLeader: null,
    leaderPlan: null,
    leaderHeardAt: now,
    leaderlessSince: now,
    electionAt: now + limits.firstElectionMs + dice * limits.firstElectionSpreadMs,
    failedCampaigns: 0,
    campaign: null,
    favourite: null,
    turnedDown: null,
    lead: null,
    plan: null,
    archive: [],
    refusedPlans: [],
    joinedPlans: new Map(),
    planMax: 0,
    startsMade: 0,
    submits: new Map(),
    closedSubmits: new Map(),
    pingAt: now,
    received: null,
    echo: null,
    quickPings: 0,
    nonce: 0,
    acceptSpreadMs: 1,
    seeking: null,
    returning: null,
    elsewhere: null,
    isConnecting: false,
    keepsEditions: false,
    departing: null,
    leaving: null,
    farewell: null,
    left: false,
    expectedWakeAt: null,
    starvedUntil: now,
    pause: null,
    crowd: { peers: [], connectMs: 0 },
    rejected: new Map(),
  }
}

/** Returns the state of a peer that has just connected. */
export function newPeer(member: Member, now: number): PeerState {
  return {
    member,
    connected: true,
    lastHeardAt: now,
    silentSince: now,
    backAt: now,
    answeredAt: Number.NEGATIVE_INFINITY,
    pingedAt: Number.NEGATIVE_INFINITY,
    unansweredSince: null,
    isHeardByOthers: false,
    largePackets: null,
    hasSpoken: false,
    verdict: 'alive',
    query: null,
    plan: null,
    noNewsAt: null,
    pause: null,
    offsets: [],
    toDateMs: 0,
  }
}
