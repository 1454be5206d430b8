/**
 * What peers say to each other about agreement. The mesh adds sender, incarnation and run.
 *
 * In readies, stops, deposits, digests and starts of loads, `sequence` is a barrier. Any other `sequence` is a slot, which also counts the
 * changes of members (slots.ts). `planMax` is the highest number of a started plan that the sender knows of.
 */

import { z } from 'zod'
import { limits } from '../limits.ts'
import { decision, readyStatus, release, reports, start } from './decisions.ts'
import { NO_EDITION } from './editions.ts'
import { ending, pathFault, stopRequest } from './endings.ts'
import { ballot, member, plan, processId, spec } from './plans.ts'
import {
  count,
  type Data,
  duration,
  id,
  mark,
  name,
  names,
  payload,
  peers,
  perMember,
  sequence,
  text,
  time,
} from './values.ts'

/** A set of members: see plan/packed-members.ts. */
const packedMembers = z.string().max(limits.membersMax)

/** A member finished the stage of `sequence`. */
export type ReadyNote = Data<typeof readyNote>
const readyNote = z.strictObject({
  sequence,
  status: readyStatus,
  payload,
  /** How long the member has been waiting. */
  waitedMs: duration,
  /** Only if the member was stopped for an abort, and does no more work: why. */
  stopped: ending.optional(),
  /** As in a report. */
  pass: count.optional(),
})

/** What a voter has accepted. `decision` may be large, so it is null unless the vote asked for it. */
export type AcceptedNote = Data<typeof acceptedNote>
const acceptedNote = z.strictObject({ ballot, decision: decision.nullable() })

const electionMessages = [
  z.strictObject({
    type: z.literal('prevote'),
    ballot,
    plan: plan.nullable(),
    sequence,
    /** Only in a large run, where few members stand: those that don't answer this candidate. */
    unanswered: packedMembers.optional(),
  }),
  z.strictObject({
    type: z.literal('prevote_reply'),
    ballot,
    granted: z.boolean(),
    leader: ballot.nullable(),
    promised: ballot,
    /** How many decisions of the candidate's plan the sender can provide. */
    known: count,
  }),
  /** `inFull`: the promise should include the accepted value itself, not only its ballot. */
  z.strictObject({ type: z.literal('vote'), ballot, plan: plan.nullable(), sequence, inFull: z.boolean() }),
  z.strictObject({
    type: z.literal('promise'),
    ballot,
    plan: plan.nullable(),
    sequence,
    accepted: acceptedNote.nullable(),
    /** The sender's own ready for its open sequence, so that a new leader starts warm. */
    ready: readyNote.nullable(),
    /** As in a StageNote. A leader that has missed the start of the load must not announce another one. */
    sinceLoadMs: time.optional(),
    planMax: count,
  }),
  /** Answer to a message with an outdated ballot: what the sender has promised. */
  z.strictObject({ type: z.literal('reject'), ballot, promised: ballot }),
  /** The leader is leaving or was excluded: the receiver should stand for election at once. */
  z.strictObject({ type: z.literal('handover'), ballot }),
  /** `stopped`: the sender has left its last plan alone, because it was asked to abort it for that reason. */
  z.strictObject({ type: z.literal('leave'), stopped: z.strictObject({ plan, ending: stopRequest }).optional() }),
] as const

const consensusMessages = [
  z.strictObject({ type: z.literal('propose'), ballot, decision }),
  /**
   * A proposal without its value: the receiver uses the value it saw proposed at `ballot` or earlier at `origin`, as each
   * ballot proposes only one value per sequence. If it has neither, it asks with `catchup`.
   */
  z.strictObject({ type: z.literal('remind'), ballot, plan, sequence, origin: ballot }),
  /** Leader to a member that has accepted the value of `ballot`: send it to these members. */
  z.strictObject({ type: z.literal('pass'), ballot, plan, sequence, to: z.array(id).max(limits.spreadCopies) }),
  /** A proposal that a member passes on. The receiver answers the leader, `ballot.peer`. */
  z.strictObject({ type: z.literal('relay'), ballot, decision }),
  z.strictObject({ type: z.literal('accept'), ballot, plan, sequence }),
  /** The sender isn't taking part in this plan (any more): it is busy, or the start is outdated. */
  z.strictObject({
    type: z.literal('refuse'),
    ballot,
    plan,
    reason: text,
    /** It had accepted the start earlier, so the start may have been chosen. */
    accepted: z.boolean(),
    /** Only if it may return: the slot that was open when it left. A change from that slot on overrides this refusal. */
    leftAt: sequence.optional(),
    /** Only if it has left the plan because its messages were stuck while it led. */
    path: pathFault.optional(),
    /** Only if it has stopped alone: the reason of the abort that it was asked for. */
    stopped: ending.optional(),
    /** The plan that the sender is running; null when idle. */
    busyWith: plan.nullable(),
    planMax: count,
  }),
  /**
   * The value proposed at `ballot` was chosen; a receiver that lacks it asks with `catchup`. `startAt` isn't part of the
   * value. It replaces the value's start time, in the same clock, if that has passed (members prepared slowly, or a new
   * leader took over). Null: the value's own start time holds.
   */
  z.strictObject({ type: z.literal('decided'), ballot, plan, sequence, startAt: time.nullable() }),
  z.strictObject({ type: z.literal('catchup'), plan, sequence }),
  /** A complete decided value, in answer to `catchup`. `startAt` as in `decided`, if the sender still knows it. */
  z.strictObject({ type: z.literal('decision'), decision, startAt: time.nullable() }),
  /** The sender made the decision of `sequence`, and is about to leave. The receiver replies if it needs nothing more. */
  z.strictObject({ type: z.literal('farewell'), plan, sequence }),
  z.strictObject({ type: z.literal('farewell_reply'), plan, sequence }),
] as const

export type SilentMember = Data<typeof silentMember>
const silentMember = z.strictObject({
  peer: id,
  /** The time since its last sign of life. */
  forMs: duration,
  /** Only while a barrier with `lostAfterMs` waits for it: how much longer. */
  lostInMs: duration.optional(),
})

/** Who is ready at the open sequence, as the leader sees it. */
export type ReadinessDigest = Data<typeof digest>
export const digest = z.strictObject({
  plan,
  sequence,
  /** Counts up within one ballot. */
  digestSequence: count,
  ready: peers,
  failed: peers,
  waiting: peers,
  dead: peers,
  /** Those of `dead` that the barrier waits for (`rejoin`), and for how much longer. */
  awaited: perMember(z.strictObject({ peer: id, name, forMs: duration })).optional(),
  /** The members that don't answer the leader. Missing if there are none. */
  silent: perMember(silentMember).optional(),
  /** Those of `dead` whose process is known to have ended. Missing if there are none. */
  ended: peers.optional(),
})

/** How a member stands, and its times in steps: since its last sign of life, of its silence, until it is lost, and for which it is awaited. */
export type PackedRow = Data<typeof packedRow>
const packedRow = z.array(z.number().int().min(-1)).max(5)

/** The digest and the signs of life of a large run (plan/packed-heartbeat.ts). */
export type PackedDigest = Data<typeof packedDigest>
const packedDigest = z.strictObject({
  digestSequence: count,
  stepMs: duration,
  rows: perMember(packedRow),
  /** One character for each name of the start, which names its row. */
  codes: z.string().max(limits.membersMax),
})

/** One peer's measurement of another peer's clock: that clock minus the sender's, and the largest possible error. */
export type ClockNote = Data<typeof clockNote>
const clockNote = z.strictObject({ peer: id, offsetMs: time, errorMs: duration })

/** How far a member is in its running stage. */
export type StageNote = Data<typeof stageNote>
const stageNote = z.strictObject({
  sequence,
  /** Its load lacks nothing but the common start, or has started. */
  isArmed: z.boolean(),
  /** The time since that start; negative before it. Missing if the member doesn't know the start. */
  sinceLoadMs: time.optional(),
  /** The time since it last showed work. Missing if it has shown none. */
  idleMs: duration.optional(),
})

/** Names a pong. It proves to that leader that the member still followed it at `sentAt`, in the leader's own clock. */
export type Echo = Data<typeof echo>
const echo = z.strictObject({ ballot, sentAt: time })

const livenessMessages = [
  /** Member to leader, each heartbeat interval. */
  z.strictObject({
    type: z.literal('ping'),
    /** The first of the four timestamps that measure the offset of the clocks. The pong has the next two. */
    sentAt: time,
    plan: plan.nullable(),
    /** Open sequence of the sender, 0 when idle. */
    sequence,
    planMax: count,
    stage: stageNote.optional(),
    /** Only in a plan with leases. */
    echo: echo.optional(),
    /** As in a ready. Only once the sender's stage has ended. */
    stopped: ending.optional(),
    /** The sender has a report for its open sequence. */
    isReady: mark,
    /** The time since it last got a piece of a slow message. Missing if that was long ago. */
    receivedMs: duration.optional(),
    /** Members that don't answer the leader, but that the sender hears. */
    hears: peers.optional(),
  }),
  z.strictObject({
    type: z.literal('pong'),
    ballot,
    pingSentAt: time,
    receivedAt: time,
    sentAt: time,
    /** Add this to the leader's times to get the dates of its host. Only `status` uses it. Missing if it is 0. */
    toDateMs: time.optional(),
    plan: plan.nullable(),
    sequence,
    planMax: count,
    /** False: the leader lacks the receiver's ready for `sequence`, so the receiver sends it again. */
    readyKnown: z.boolean(),
    /** Earlier sequences whose late report from the receiver the leader holds, waiting for the next decision. */
    lateKnown: z.array(sequence).max(limits.stagesMax),
    /** `forMs` counts from `pingSentAt`. `outlastMs`: how long this leader's leases may outlast the election of the next one. */
    lease: z.strictObject({ forMs: duration, outlastMs: duration }).optional(),
  }),
  /** Leader to everyone by gossip, each heartbeat interval and soon after readiness changes. */
  z.strictObject({
    type: z.literal('heartbeat'),
    ballot,
    plan: plan.nullable(),
    sequence,
    planMax: count,
    digest: digest.nullable(),
    /** For new followers: they have measured this clock too (the previous leader's, say), so they can derive this leader's. */
    clock: clockNote.nullable(),
    /** Only in a running group: when it was founded, in the founder's clock. */
    foundedAt: time.optional(),
    /** Only with `rejoin`: the names of lost members, which a new process may take. */
    vacant: names.optional(),
    /** With `rejoin`, `lostAfterMs` or editions: the changes so far, and for each name of the start how long ago its member was last heard. */
    changes: sequence.optional(),
    silentMs: perMember(duration).optional(),
    /** With more than 16 members, it takes the place of `digest` and `silentMs`. */
    packed: packedDigest.optional(),
  }),
  /** The sender was suspended: how long ago that began and ended. It only explains a time without a leader. */
  z.strictObject({ type: z.literal('paused'), fromMs: duration, untilMs: duration }),
  z.strictObject({ type: z.literal('query'), nonce: count }),
  z.strictObject({ type: z.literal('answer'), nonce: count, plan: plan.nullable() }),
] as const

export type SubmitOutcome = Data<typeof outcome>
export const outcome = z.discriminatedUnion('status', [
  z.strictObject({ status: z.literal('accepted'), plan }),
  z.strictObject({ status: z.literal('busy'), plan: plan.nullable(), detail: text }),
  /** The wanted peers didn't connect in time, or the plan can't start. */
  z.strictObject({
    status: z.literal('refused'),
    detail: text,
    /** Only if agents were missing: the leader, and all peers that it was connected to, itself included. */
    gathered: z.strictObject({ leader: member, peers }).exactOptional(),
  }),
])

const planMessages = [
  z.strictObject({ type: z.literal('submit'), spec }),
  /** Cancels a submission. Sent in its place until it is answered. */
  z.strictObject({ type: z.literal('withdraw'), submission: id, ending: stopRequest }),
  z.strictObject({ type: z.literal('submit_reply'), submission: id, outcome }),
  /** Leader to members: all are armed for the load that ends at the barrier `sequence`. `startAt` is in the leader's clock. */
  z.strictObject({ type: z.literal('load_start'), ballot, plan, sequence, startAt: time }),
  z.strictObject({ type: z.literal('ready'), plan, ...readyNote.shape }),
  z.strictObject({ type: z.literal('abort_request'), plan, ending }),
  /** Leader to members, about once a second: it will abort the plan at `sequence`, and is collecting their work. */
  z.strictObject({ type: z.literal('stop'), ballot, plan, sequence, ending }),
] as const

/** The leader lacks the final report of this process for the stage of `sequence`. `after`: the highest serial that it has. */
export type WantedEdition = Data<typeof wantedEdition>
const wantedEdition = member.extend({ sequence, after: count.or(z.literal(NO_EDITION)) })

const editionMessages = [
  /** Leader to members. Each answers with `editions`, also if it has no newer ones. */
  z.strictObject({
    type: z.literal('collect'),
    ballot,
    plan,
    nonce: count,
    wanted: z.array(wantedEdition).max(limits.reportsMax),
    /** More wanted editions, of any serial: a set of members for each stage. */
    packed: z
      .array(z.strictObject({ sequence, members: packedMembers }))
      .max(limits.stagesMax)
      .optional(),
  }),
  /** `ended`: the members that the sender knows to have ended. */
  z.strictObject({ type: z.literal('editions'), plan, nonce: count, reports, ended: perMember(processId).optional() }),
  /** The last report of a member that is about to end without being ready. A member that holds it answers with `deposited`. */
  z.strictObject({
    type: z.literal('deposit'),
    plan,
    sequence,
    serial: count.optional(),
    pass: count.optional(),
    status: readyStatus,
    payload,
  }),
  z.strictObject({ type: z.literal('deposited'), plan, sequence }),
] as const

/** How far a process is that wants to take a lost member's place. */
export type ReturnNote = Data<typeof returnNote>
const returnNote = z.strictObject({
  plan,
  /** The first decision that it lacks. */
  sequence,
  /** Its engine is ready for the plan. */
  isArmed: z.boolean(),
  /** The member with its name, if it has proof that this process has ended. */
  ended: perMember(processId).optional(),
})

const groupMessages = [
  /**
   * To a leader: the sender wants to be in a group or, with `returning`, in a plan. `isFree`: it sees no sign of a running group,
   * so one may be founded.
   */
  z.strictObject({ type: z.literal('join'), isFree: z.boolean(), returning: returnNote.optional() }),
  /** Answers to `join`. `latest` is a group's newest decision; null if that is the start, and in a plan. */
  z.strictObject({ type: z.literal('welcome'), start, latest: release.nullable() }),
  z.strictObject({ type: z.literal('name_taken') }),
  /** To the leader: the sender wants to leave the group. It votes until a decision drops it. */
  z.strictObject({ type: z.literal('depart'), plan }),
  /** The sender has found an older group, so this one ends. */
  z.strictObject({ type: z.literal('dissolve'), plan }),
] as const

export type Message = Data<typeof message>
export const message = z.discriminatedUnion('type', [
  ...electionMessages,
  ...consensusMessages,
  ...livenessMessages,
  ...planMessages,
  ...editionMessages,
  ...groupMessages,
])

export type MessageType = Message['type']
