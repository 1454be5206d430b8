/** How every peer deals with its leader: pings, ready messages, and catching up. */

import { askDecisions, giveDecisions } from '../agreement/catchup.ts'
import { firstInLine, follow, pingPeer, rejectBallot } from '../leadership/following.ts'
import { noteHeard, querySilent } from '../leadership/hearsay.ts'
import { inviteToPlan } from '../leadership/liveness.ts'
import { addRelayed, addSample, bestSample, offsetSample } from '../leadership/offset.ts'
import { keepSilences, noteWatched } from '../leadership/silence.ts'
import { noteMoved } from '../leadership/stuck.ts'
import { ownReady } from '../leadership/voting.ts'
import { limits } from '../limits.ts'
import {
  attendees,
  countsFor,
  isMember,
  nameOf,
  openPlan,
  plannedHeartbeats,
  planUnderWay,
  samePlan,
  showPlan,
  stoppedNote,
} from '../membership.ts'
import { isLarge, quickPingMs } from '../pace.ts'
import { sameBallot, showBallot } from '../protocol/ballot.ts'
import type { Message } from '../protocol/messages.ts'
import type { PeerId } from '../protocol/plans.ts'
import { isOfLastPass, passOf } from '../protocol/slots.ts'
import type { CoreState, PeerState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { askAbort, noteStopped } from './aborting.ts'
import { noteAwaited, noteSigns } from './absence.ts'
import { digestSoon, greet } from './leader.ts'
import { renewSendersLease, takeRenewal } from './lease.ts'
import { noteStage } from './load-start.ts'
import { unpackHeartbeat } from './packed-heartbeat.ts'
import { carriedFinals, reportsOf } from './reports.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>

/**
 * Notes which plan the sender of a ping is in. A leader also answers with a pong, which has the timestamps for the clock offset, says which
 * of the sender's reports it has, and renews the lease.
 */
export function onPing(step: Step, known: PeerState, message: Of<'ping'>): void {
  const { state, now } = step
  const from = known.member.peer
  known.plan = planUnderWay(state, from, message.plan)
  state.planMax = Math.max(state.planMax, message.planMax)
  const { lead, planMax } = state
  const open = openPlan(state)
  const isAhead = open !== null && samePlan(open.ref, message.plan) && message.sequence > open.openSlot
  if (isAhead) askDecisions(step, open, from, message.sequence)
  // The sender pings a former leader. It will hear of the new one by its heartbeat.
  if (lead === null) return
  inviteToPlan(step, known)
  const plan = openPlan(state)
  // Once a proposal is made, no more results can join it.
  const isHeld = plan?.reports.get(plan.openSequence)?.has(from) ?? false
  const readyKnown = plan === null || lead.proposal !== null || isHeld
  step.send(from, {
    type: 'pong',
    ballot: lead.ballot,
    pingSentAt: message.sentAt,
    receivedAt: now,
    sentAt: now,
    ...(step.wallAheadMs !== 0 && { toDateMs: step.wallAheadMs }),
    plan: plan?.ref ?? null,
    sequence: plan?.openSlot ?? 0,
    planMax,
    readyKnown,
    lateKnown: plan === null ? [] : lateReports(plan, from),
    ...renewSendersLease(step, lead, from, message),
  })
  // After the pong, from which a new member learns this leader's clock.
  if (plan !== null) noteStage(step, plan, from, message)
  if (message.stopped === undefined && message.hears === undefined) return
  const isOfPlan = plan !== null && samePlan(plan.ref, message.plan) && isMember(state, plan.members, from)
  if (!isOfPlan) return
  noteStopped(plan, from, message.stopped)
  noteHeard(step, message)
}

/**
 * Handles the leader's answer to a ping, which proves that the leader hears this peer: measures its clock, follows it, renews the lease,
 * and sends again the reports that it lacks.
 */
export function onPong(step: Step, known: PeerState, message: Of<'pong'>): void {
  const { state, now } = step
  const { leader } = state
  const sample = offsetSample(message.pingSentAt, message.receivedAt, message.sentAt, now)
  if (sample !== undefined) known.offsets = addSample(known.offsets, sample)
  known.toDateMs = message.toDateMs ?? 0
  if (!followFor(step, known.member.peer, message, 'pong')) return
  takeRenewal(state, message)
  state.leaderPlan = message.plan
  const plan = openPlan(state)
  // Only a leader of this peer's own plan counts.
  if (plan === null || samePlan(plan.ref, message.plan)) state.leaderHeardAt = now
  if (plan === null || !samePlan(plan.ref, message.plan) || plan.openSlot !== message.sequence) return
  // A new leader gets the reports anyway.
  if (state.leader !== leader) return
  if (!message.readyKnown && isLost(plan, plan.openSequence, message)) sendReady(step)
  for (const sequence of lateReports(plan, state.self.peer)) {
    if (!message.lateKnown.includes(sequence) && isLost(plan, sequence, message)) sendLateReport(step, sequence)
  }
}

/** The report was sent before the ping, but the leader doesn't have it. A report sent later may still be on its way. */
function isLost(plan: PlanState, sequence: number, { pingSentAt }: Of<'pong'>): boolean {
  const sentAt = plan.reportedAt.get(sequence)
  return sentAt === undefined || pingSentAt > sentAt
}

/** Handles a leader's heartbeat: follows that leader, asks for missing decisions, and passes the digest of who is ready to the driver. */
export function onHeartbeat(step: Step, known: PeerState, message: Of<'heartbeat'>): void {
  const { state } = step
  const from = known.member.peer
  if (!followFor(step, from, message, 'heartbeat')) return
  const { clock } = message
  if (clock !== null) {
    const measured = bestSample(state.peers.get(clock.peer)?.offsets ?? [])
    known.offsets = addRelayed(known.offsets, measured, clock, step.now)
  }
  state.leaderPlan = message.plan
  const plan = openPlan(state)
  const { digest, silentMs } = plan === null ? message : unpackHeartbeat(plan, message)
  // Without a plan the leader needn't hear this peer, so its heartbeat is proof enough.
  if (plan === null) state.leaderHeardAt = step.now
  if (digest === null || plan === null || !samePlan(plan.ref, digest.plan)) return
  if (digest.sequence !== plan.openSequence) return
  const held = plan.digest
  const same = held !== null && sameBallot(held.ballot, message.ballot) && held.digest.sequence === digest.sequence
  if (same && digest.digestSequence <= held.digest.digestSequence) {
    step.reject('stale_digest', from, 'heartbeat', `${held.digest.digestSequence}`, `${digest.digestSequence}`)
    return
  }
  plan.digest = { ballot: message.ballot, digest }
  noteAwaited(plan, digest, step.now)
  keepSilences(plan, digest, step.now)
  querySilent(step, plan, () => firstInLine(state))
  if (message.sequence === plan.openSlot) {
    noteSigns(plan, { silentMs }, step.now)
    plan.signErrorMs = message.packed?.stepMs ?? 0
    noteWatched(step, plan)
  }
  step.emit({ type: 'progress', digest })
}

/**
 * Keeps the report of a member that has finished a stage. The leader counts it; the others keep the leader's own report in case it dies.
 * Outdated reports and those of non-members are rejected.
 */
export function onReady(step: Step, from: PeerId, message: Of<'ready'>): void {
  const { state } = step
  const plan = openPlan(state)
  if (plan === null || !samePlan(plan.ref, message.plan)) {
    giveDecisions(step, from, message.plan, message.sequence)
    step.reject(
      plan === null ? 'no_plan' : 'stale_plan',
      from,
      'ready',
      showPlan(plan?.ref ?? null),
      showPlan(message.plan),
    )
    return
  }
  if (!isMember(state, attendees(plan), from)) {
    giveDecisions(step, from, plan.ref, message.sequence)
    step.reject('not_member', from, 'ready', `a member of sequence ${plan.openSequence}`, nameOf(state, from))
    return
  }
  if (message.sequence > plan.openSequence) {
    askDecisions(step, plan, from, plan.openSlot + message.sequence - plan.openSequence)
    return
  }
  const sequence = countsFor(plan, message.sequence)
  if (sequence < plan.openSequence && !isLateReport(plan, from, message.sequence)) {
    // It was probably just slow to arrive. If its sender is behind, our message makes it ask for what it lacks.
    if (state.lead === null) pingPeer(step, from)
    else greet(step, [from])
    step.reject('stale_sequence', from, 'ready', `${plan.openSequence}`, `${message.sequence}`)
    return
  }
  keepReport(step, plan, from, { ...message, sequence })
}

/**
 * Stores a member's report of a finished stage. It ignores a repeat, and a report of another pass through the stage (`isOfLastPass`). If a
 * leader had stopped the member, it also notes the reason to abort.
 */
export function keepReport(
  step: Step,
  plan: PlanState,
  from: PeerId,
  note: Pick<Of<'ready'>, 'sequence' | 'status' | 'payload' | 'waitedMs' | 'stopped' | 'pass'>,
): void {
  noteStopped(plan, from, note.stopped)
  if (!isOfLastPass(plan.log, { ...note, peer: from })) return
  const reports = reportsOf(plan, note.sequence)
  if (reports.has(from)) return
  reports.set(from, {
    status: note.status,
    payload: note.payload,
    readyAt: step.now - note.waitedMs,
    heardAt: step.now,
  })
  noteMoved(step, from)
  digestSoon(step)
}

/** Tells the leader that this peer is ready. A leader tells its successors, who need its report if it dies. */
export function sendReady(step: Step): void {
  const { state } = step
  const plan = openPlan(state)
  const note = ownReady(step)
  if (plan === null || note === null) return
  const message = { type: 'ready', plan: plan.ref, ...note } as const
  plan.reportedAt.set(note.sequence, step.now)
  if (state.lead !== null) step.sendEach(successors(state, plan), message)
  else if (state.leader !== null) step.send(state.leader.peer, message)
}

/** Returns the other members that stand first for election, and so get a copy of this peer's report. Empty in a group. */
export function successors(state: CoreState, plan: PlanState): PeerId[] {
  // A meeting doesn't need the data of a leader that has died.
  if (plan.group !== null) return []
  const others = plan.members.filter(({ peer }) => peer !== state.self.peer)
  if (others.length <= limits.successors) return others.map(({ peer }) => peer)
  return firstInLine(state).filter((peer) => peer !== state.self.peer)
}

/** Released sequences whose report by `peer` this peer holds and no decision has carried yet. */
function lateReports(plan: PlanState, peer: PeerId): number[] {
  const late: number[] = []
  for (const [sequence, reports] of plan.reports)
    if (sequence < plan.openSequence && reports.has(peer)) late.push(sequence)
  return late
}

/** Reports a stage that this peer finished after the barrier was released. */
export function sendLateReport(step: Step, sequence: number): void {
  const { state } = step
  const { plan } = state
  const report = plan?.reports.get(sequence)?.get(state.self.peer)
  if (plan === null || report === undefined || state.leader === null) return
  const { status, payload } = report
  plan.reportedAt.set(sequence, step.now)
  step.send(state.leader.peer, {
    type: 'ready',
    plan: plan.ref,
    sequence,
    status,
    payload,
    waitedMs: 0,
    ...passOf(plan.log, { ...state.self, sequence }),
    ...stoppedNote(plan),
  })
}

/** Pings the leader when that is due. */
export function tickMember(step: Step): void {
  const { state, now } = step
  if (state.leader !== null && state.lead === null && now >= state.pingAt) {
    const quick = state.quickPings > 0
    if (quick) state.quickPings -= 1
    state.pingAt = now + pingPauseMs(step, state.leader.peer, quick)
    pingPeer(step, state.leader.peer)
  }
}

/** A leader on another host doesn't know that this one is crowded, and expects the usual pings. */
function pingPauseMs({ state, dice }: Step, leader: PeerId, isQuick: boolean): number {
  const { connectMs, peers } = state.crowd
  const crowdMs = peers.includes(leader) ? connectMs : 0
  const intervalMs = plannedHeartbeats(state).heartbeatIntervalMs
  // The members of a large run drift apart, or their pings would wait for each other at the leader.
  const share = isLarge(state) ? 0.5 + dice : 1
  const quickMs = Math.max(limits.quickPingMs, Math.min(share * quickPingMs(state), intervalMs))
  if (isQuick && crowdMs < limits.quickPingsCrowdMsMax) return quickMs
  return Math.max(intervalMs, crowdMs)
}

/** Returns when this peer next pings its leader; null if it follows none. */
export function memberWakeAt({ state }: Step): number | null {
  return state.leader !== null && state.lead === null ? state.pingAt : null
}

/** Sends a new leader what only the old one may have known: this peer's report, and a request to abort. */
export function reportToNewLeader(step: Step): void {
  const { state } = step
  const plan = openPlan(state)
  // An accepted value already contains the results. If the new leader needs them anyway, its pong asks for them.
  if (plan !== null && plan.accepted === null) sendReady(step)
  if (plan !== null && plan.abortReason !== null) askAbort(step, plan.abortReason)
}

/** Follows a leader of the same plan or, without a plan, any leader. Asks for missing decisions. */
function followFor(
  step: Step,
  from: PeerId,
  message: Of<'pong'> | Of<'heartbeat'>,
  type: 'pong' | 'heartbeat',
): boolean {
  const { state } = step
  if (message.ballot.peer !== from) {
    step.reject('not_leader', from, type, from, message.ballot.peer)
    return false
  }
  state.planMax = Math.max(state.planMax, message.planMax)
  const plan = openPlan(state)
  const foreign = plan !== null && !samePlan(plan.ref, message.plan)
  if (foreign) askOtherLeader(step, plan, from)
  else if (plan !== null && message.sequence > plan.openSlot) askDecisions(step, plan, from, message.sequence)
  const same = state.leader !== null && sameBallot(state.leader, message.ballot)
  // A pong that arrives after its connection has closed doesn't show that the leader is back.
  if (type === 'pong' && state.peers.get(from)?.connected === true) state.silentLeader = null
  if (foreign && !same) return false
  if (state.leader === null || !same) {
    const before = state.leader
    if (!follow(step, message.ballot)) {
      // Only a voter of the same plan may depose the sender.
      if (samePlan(plan?.ref ?? null, message.plan)) rejectBallot(step, from, message.ballot, type)
      else step.reject('stale_term', from, type, showBallot(state.promised), showBallot(message.ballot))
      return false
    }
    if (before === null || !sameBallot(before, message.ballot)) pingPeer(step, from)
  }
  return true
}

/** The leader of another plan may know how ours ended. Asks it directly, so that askDecisions can still ask others. */
function askOtherLeader(step: Step, plan: PlanState, from: PeerId): void {
  const { state } = step
  // All members of a large run would connect to an idle node that has elected itself.
  if (isLarge(state) && state.leader !== null && state.leader.peer !== from) return
  step.send(from, { type: 'catchup', plan: plan.ref, sequence: plan.openSlot })
}

/** True if `from` wasn't ready when the barrier was released, and its report is still missing. */
function isLateReport(plan: PlanState, from: PeerId, sequence: number): boolean {
  const decision = plan.decisions[sequence]
  if (decision?.kind !== 'release' || decision.policy !== 'best_effort') return false
  return !carriedFinals(plan, sequence).some((report) => report.peer === from)
}
