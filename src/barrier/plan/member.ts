/** How every peer deals with its leader: pings, ready messages, catching up, and what to do without one. */

import { askDecisions, giveDecisions } from '../agreement/catchup.ts'
import { farewellMs } from '../agreement/last-decision.ts'
import type { AbsenceReason, Leaderless } from '../interface.ts'
import { hasEnded } from '../leadership/ended.ts'
import { firstInLine, follow, pingPeer, rejectBallot } from '../leadership/following.ts'
import { isUnanswering, noteHeard, querySilent } from '../leadership/hearsay.ts'
import { inviteToPlan } from '../leadership/liveness.ts'
import { addRelayed, addSample, bestSample, offsetSample } from '../leadership/offset.ts'
import { keepSilences, lostAfterMsOf, noteWatched } from '../leadership/silence.ts'
import { noteMoved } from '../leadership/stuck.ts'
import { ownReady } from '../leadership/voting.ts'
import { limits } from '../limits.ts'
import {
  attendees,
  countsFor,
  groupOf,
  isMember,
  mayRejoin,
  nameOf,
  openPlan,
  plannedHeartbeats,
  planUnderWay,
  samePlan,
  showPlan,
  silenceMs,
  stageAt,
  stoppedNote,
} from '../membership.ts'
import { isLarge, quickPingMs } from '../pace.ts'
import { sameBallot, showBallot } from '../protocol/ballot.ts'
import type { Message } from '../protocol/messages.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import { isOfLastPass, passOf } from '../protocol/slots.ts'
import type { CoreState, PeerState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { askAbort, noteStopped } from './aborting.ts'
import { noteAwaited, noteSigns } from './absence.ts'
import { finish, releaseAlone } from './course.ts'
import { digestSoon, greet } from './leader.ts'
import { needsLease, renewSendersLease, takeRenewal } from './lease.ts'
import { noteStage, startLoad } from './load-start.ts'
import { unpackHeartbeat } from './packed-heartbeat.ts'
import { limitRules, majorityOf } from './policy.ts'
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
  reports.set(from, { status: note.status, payload: note.payload, readyAt: step.now - note.waitedMs })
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

/** Pings the leader when that is due. If this peer has waited too long without a majority, it ends the plan or continues alone. */
export function tickMember(step: Step): void {
  const { state, now } = step
  if (state.leader !== null && state.lead === null && now >= state.pingAt) {
    const quick = state.quickPings > 0
    if (quick) state.quickPings -= 1
    state.pingAt = now + pingPauseMs(step, state.leader.peer, quick)
    pingPeer(step, state.leader.peer)
  }
  const lostAt = quorumLostAt(state)
  if (lostAt !== null && now >= lostAt) loseQuorum(step)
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

/** Returns when this peer next pings its leader, or gives up waiting for a majority; null if neither is ahead. */
export function memberWakeAt(step: Step): number | null {
  const { state } = step
  const pingAt = state.leader !== null && state.lead === null ? state.pingAt : null
  const lostAt = quorumLostAt(state)
  if (pingAt === null || lostAt === null) return pingAt ?? lostAt
  return Math.min(pingAt, lostAt)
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

/** When this peer gives up on the others, or null. It doesn't while a slow message arrives: that may be the decision that it lacks. */
function quorumLostAt(state: CoreState): number | null {
  const lostAt = patienceEndsAt(state)
  return lostAt === null || state.received === null ? lostAt : Math.max(lostAt, state.received.at + limits.receivingMs)
}

/**
 * When this peer has waited long enough for the others: after `agent_barrier_timeout`, and after an election had time to finish. Null
 * while it has a leader or waits for nobody.
 */
function patienceEndsAt(state: CoreState): number | null {
  const { plan } = state
  if (plan !== null && groupOf(plan) !== null) return groupLostAt(state, plan)
  if (plan === null) return null
  if (plan.running && (plan.load !== 'armed' || plan.unilateral)) return workLostAt(state, plan)
  const stage = stageAt(plan, plan.position)
  const timeoutMs = stage?.barrier.barrierTimeoutMs ?? plan.spec.agentReadyTimeoutMs
  // A peer that continues alone doesn't need a leader.
  if (plan.unilateral) return plan.waitingSince + timeoutMs
  if (state.lead !== null || state.leader !== null || plan.decisions[plan.position] !== undefined) return null
  // A wait that may take hours must survive an outage in its last minute as it would in its first.
  const mayWaitLong = plan.running || (stage !== undefined && limitRules(stage.barrier).timeout !== 'always')
  const leaderlessMs = mayWaitLong ? timeoutMs : Math.min(timeoutMs, silenceMs(state))
  const awaitedMs = awaitedByOthersMs(state, plan)
  const lostAt = Math.max(plan.waitingSince + timeoutMs, state.leaderlessSince + Math.max(leaderlessMs, awaitedMs))
  if (stage === undefined || !mayRejoin(stage) || isHopeless(state, plan)) return lostAt
  // It may be this peer that is cut off, and the others wait for it.
  return Math.max(lostAt, state.leaderlessSince + (stage.barrier.rejoinMs ?? 0) + farewellMs(state))
}

/** For how long the others wait for this peer, if it is the one that is cut off. They may be at the next barrier by now. */
function awaitedByOthersMs(state: CoreState, plan: PlanState): number {
  const stage = stageAt(plan, plan.position)
  if (stage === undefined || limitRules(stage.barrier).timeout === 'always' || isHopeless(state, plan)) return 0
  return Math.max(lostAfterMsOf(stage), lostAfterMsOf(stageAt(plan, plan.position + 1)))
}

/** When this peer gives up while its stage runs: if the plan is doomed, or its work gets no lease. Null if it works on. */
function workLostAt(state: CoreState, plan: PlanState): number | null {
  const barrier = stageAt(plan, plan.position)?.barrier
  if (barrier === undefined || barrier.policy === 'best_effort') return null

  const { barrierTimeoutMs, rejoinMs } = barrier
  // Nobody gives a lease to a peer that continues alone.
  if (plan.unilateral) return needsLease(plan) || isHopeless(state, plan) ? plan.runningSince + barrierTimeoutMs : null
  if (state.leader !== null) return null

  const aloneSince = Math.max(plan.runningSince, state.leaderlessSince)
  if (isHopeless(state, plan)) return aloneSince + barrierTimeoutMs
  if (plan.lease === null || !needsLease(plan)) return null

  const patienceMs = limitRules(barrier).timeout === 'always' ? barrierTimeoutMs : limits.leaselessMs
  const returnMs = rejoinMs === undefined ? 0 : rejoinMs + farewellMs(state)
  return Math.max(Math.max(aloneSince, plan.lease.until) + patienceMs, aloneSince + returnMs)
}

/** The processes of so many members have ended that no majority is left. */
function isHopeless(state: CoreState, plan: PlanState): boolean {
  const ended = plan.members.filter((one) => one.peer !== state.self.peer && isOut(absence(state, plan, one)))
  return plan.members.length - ended.length < majorityOf(plan.members.length)
}

/** A group gives up soon if the processes of most members have ended, and else after a meeting has waited without a leader. */
function groupLostAt(state: CoreState, plan: PlanState): number | null {
  if (state.leader !== null) return null
  if (isHopeless(state, plan))
    return state.leaderlessSince + (mayLackDecision(state, plan) ? farewellMs(state) : limits.hopelessMs)
  const patienceMs = stageAt(plan, plan.position)?.barrier.barrierTimeoutMs ?? 0
  return plan.running ? null : Math.max(plan.waitingSince, state.leaderlessSince) + patienceMs
}

/** The members that have ended may have left in order. Then one that is still there has the decision, and waits for this peer. */
function mayLackDecision(state: CoreState, plan: PlanState): boolean {
  return plan.members.some((member) => {
    if (member.peer === state.self.peer || isOut(absence(state, plan, member))) return false
    return (state.peers.get(member.peer)?.noNewsAt ?? Number.NEGATIVE_INFINITY) < state.leaderlessSince
  })
}

function isOut(reason: AbsenceReason | null): boolean {
  return reason !== null && reason !== 'not connected' && reason !== 'not answering'
}

/**
 * Describes a plan without a leader: which members are missing, and how long this peer keeps waiting. Null if it has a leader or needs
 * none.
 */
export function leaderless(state: CoreState, now: number): Leaderless | null {
  const plan = openPlan(state)
  if (plan === null || state.leader !== null || state.lead !== null) return null
  const lostAt = quorumLostAt(state)
  const policy = stageAt(plan, Math.max(1, plan.position))?.barrier.policy
  const sinceMs = Math.max(0, now - state.leaderlessSince)
  return {
    plan: plan.ref,
    sinceMs,
    members: plan.members.length,
    missing: missingMembers({ state, now }, plan),
    givesUpInMs: lostAt === null ? null : Math.max(0, lostAt - now),
    next: policy === 'best_effort' && plan.position > 0 ? 'unilateral' : 'quorum_lost',
  }
}

/** Returns the members against which this peer has evidence. One that it has neither asked nor heard of isn't among them. */
function missingMembers(moment: Pick<Step, 'state' | 'now'>, plan: PlanState): Leaderless['missing'] {
  const { state } = moment
  return plan.members.flatMap((member) => {
    if (member.peer === state.self.peer) return []
    const reason = absence(state, plan, member) ?? (isUnanswering(moment, plan, member.peer) ? 'not answering' : null)
    return reason === null ? [] : [{ name: member.name, reason }]
  })
}

/** Null if the member seems to be present. */
function absence(state: CoreState, plan: PlanState, { peer, incarnation }: Member): AbsenceReason | null {
  const known = state.peers.get(peer)
  if (known === undefined) return 'not connected'
  if (known.verdict === 'left') return 'left'
  if (known.member.incarnation !== incarnation) return 'restarted'
  if (plan.gone.has(peer)) return 'left the plan'
  if (hasEnded(state, { peer, incarnation })) return 'dead'
  if (!known.connected) return 'not connected'
  return known.verdict === 'silent' ? 'not answering' : null
}

function loseQuorum(step: Step): void {
  const { state } = step
  const { plan } = state
  if (plan === null) return
  const stage = stageAt(plan, plan.position)
  const ending = { code: 'too_few', members: plan.members.length, agents: missingMembers(step, plan), more: 0 } as const
  if (state.leader === null) {
    state.campaign = null
    state.electionAt = step.now + limits.campaignRetryMaxMs
  }
  // A stopped peer must not continue alone with the next stage.
  if (plan.isStopped) return finish(step, 'quorum_lost', ending, true)
  if (stage?.barrier.policy !== 'best_effort') finish(step, 'quorum_lost', ending, true)
  else if (plan.running) startLoad(step, plan, step.now)
  else releaseAlone(step)
}
