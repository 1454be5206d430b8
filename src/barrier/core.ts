/**
 * The barrier core of one peer: agreement, elections, policies. It is deterministic: time and a random number come in with
 * each input, and effects go out.
 */

import { armingWakeAt, onArmed, tickArming } from './agreement/accepting.ts'
import { refuse } from './agreement/catchup.ts'
import { needsEverybody, onAccept, onCatchup, onRefuse, remind } from './agreement/consensus.ts'
import {
  awaitsFarewell,
  farewellWakeAt,
  onFarewell,
  onFarewellReply,
  probeAwaited,
  stopAwaiting,
} from './agreement/farewell.ts'
import { onDecided, onDecision, onPass, onPropose, onRelay, onRemind } from './agreement/proposals.ts'
import { assert } from './assert.ts'
import { onNameTaken } from './group/admission.ts'
import {
  joiningWakeAt,
  noteGroup,
  onDepart,
  onDissolve,
  onJoin,
  onWelcome,
  seekGroup,
  tickJoining,
} from './group/joining.ts'
import { noteVacancy, onArmedToReturn, rejoinIfCutOff } from './group/returning.ts'
import type { Input, Output } from './interface.ts'
import { assertInvariants } from './invariants.ts'
import {
  awaitGreeting,
  electionWakeAt,
  onHandover,
  onPrevoteReply,
  onPromise,
  onReject,
  tickElection,
} from './leadership/election.ts'
import { firstInLine, loseLeader, scheduleElection, stepDown } from './leadership/following.ts'
import { noteUnanswered } from './leadership/hearsay.ts'
import {
  endQuery,
  extendSilenceLimits,
  forgiveSilence,
  livenessWakeAt,
  noteSignOfLife,
  onAnswer,
  onPeerDown,
  onPeerUp,
  onProof,
  onQuery,
  onUnreachable,
  tellPause,
  tickLiveness,
} from './leadership/liveness.ts'
import { onReceiving, watchProgress } from './leadership/stuck.ts'
import { answerAgain, onPrevote, onVote } from './leadership/voting.ts'
import { limits } from './limits.ts'
import { electorate, isMember, openPlan, samePlan } from './membership.ts'
import { paced } from './pace.ts'
import { askAbort, onAbortRequest } from './plan/aborting.ts'
import { finishStage, onCrowd } from './plan/course.ts'
import { dropHopelessLeader, givingUpWakeAt, tickGivingUp } from './plan/giving-up.ts'
import { advance, digestSoon, greet, leaderWakeAt, tickLeader } from './plan/leader.ts'
import { forgetLeaseBasis, settleLease } from './plan/lease.ts'
import { onLoadStart, onOwnStage, startLoadIfDue } from './plan/load-start.ts'
import {
  keepReport,
  memberWakeAt,
  onHeartbeat,
  onPing,
  onPong,
  onReady,
  reportToNewLeader,
  sendLateReport,
  sendReady,
  tickMember,
} from './plan/member.ts'
import { extendAbort, noteStoppedAlone, stopIfUndecided, stoppedAloneNote, wantStop } from './plan/stopping-alone.ts'
import {
  onSubmit,
  onSubmitReply,
  onWithdraw,
  resubmit,
  settleGathering,
  submit,
  submitsWakeAt,
  tickSubmits,
  withdraw,
} from './plan/submission.ts'
import { answerWithEditions, deposit, onEditionMessage } from './plan/witnessing.ts'
import type { Decision } from './protocol/decisions.ts'
import type { Message } from './protocol/messages.ts'
import type { Ballot, Member, PeerId } from './protocol/plans.ts'
import type { CoreStatus } from './protocol/status.ts'
import { type CoreState, initialState, type PeerState } from './state.ts'
import { describe } from './status.ts'
import { Step } from './step.ts'
import { completesCount, walkDelayMs } from './walks.ts'

/** More rounds than this in one step mean an endless loop. */
const ROUNDS_MAX = 2048

/**
 * Runs the barrier protocol for one peer: it elects a leader with the others, and agrees with them when each stage starts and ends. It is a
 * state machine without I/O: a driver gives it inputs with `step`, and carries out the outputs.
 */
export class BarrierCore {
  readonly #state: CoreState

  /** Creates the core of the peer `self`. `now` is the own clock in ms, `dice` a random number in [0, 1). */
  constructor(options: { self: Member; now: number; dice: number }) {
    this.#state = initialState(options.self, options.now, options.dice)
  }

  /**
   * Handles one input, and returns the outputs that the driver must carry out in order. Nothing else changes the core. `now` must never
   * decrease. `send` and `broadcast` may be lost, delayed, duplicated or reordered; everything else must happen exactly once. Throws only
   * InvariantError. `wallAheadMs`: the wall clock minus `now`. It only dates decisions, see plan/dating.ts.
   */
  step(input: Input, now: number, dice: number, wallAheadMs = 0): Output[] {
    const state = this.#state
    if (state.left) return []
    const step = new Step(state, now, dice, wallAheadMs)
    const promised = state.promised
    const { leader, plan } = state
    const lateMs = state.expectedWakeAt === null ? 0 : now - state.expectedWakeAt
    if (state.expectedWakeAt === null) beginListening(step)
    if (lateMs > limits.lateMs) discountLateness(step, lateMs)

    const walkAt = Math.min(state.expectedWakeAt ?? now, now + walkDelayMs(step, input))
    if (walkAt <= now || input.type !== 'message' || input.message.type !== 'ping') forgetLeaseBasis(state)
    take(step, input)
    if (walkAt > now && state.leader === leader && state.plan === plan && !completesCount(state, input)) {
      assertInvariants(state, promised)
      state.expectedWakeAt = walkAt
      return step.outputs
    }

    tick(step)
    settle(step)
    if (state.leader !== null && state.leader !== leader) {
      if (state.lead !== null) greet(step, [...electorate(state), ...newcomersOf(state)])
      reportToNewLeader(step)
      resubmit(step)
      tickSubmits(step)
      tickJoining(step)
      settle(step)
    }
    stopIfUndecided(step)
    if (plan !== null && state.plan === null) rejoinIfCutOff(step, plan)
    settleLease(step)
    startLoadIfDue(step)
    leaveInOrder(step)
    assertInvariants(state, promised)
    state.expectedWakeAt = wakeAt(step)
    return step.outputs
  }

  /** Returns when to send a `tick` if nothing else happens before then; own clock, ms. Null: never. */
  nextWakeAt(): number | null {
    return this.#state.left ? null : this.#state.expectedWakeAt
  }

  /** Returns a snapshot of this peer's role, leader, plan and known peers. */
  status(now: number): CoreStatus {
    return describe(this.#state, now)
  }

  /** Returns the peers that would replace the leader, in their order. All peers name the same ones, and should keep a link to them. */
  successors(): PeerId[] {
    return firstInLine(this.#state)
  }

  /** Returns the factor by which a large run has stretched its timers; 1 in a small run. */
  slowness(): number {
    return paced(this.#state, 1)
  }
}

/** Returns the peers that a group has admitted, but that don't vote yet. */
function newcomersOf({ plan }: CoreState): PeerId[] {
  return plan?.group?.note.newcomers.map(({ peer }) => peer) ?? []
}

/** Passes an input to its handler. */
function take(step: Step, input: Input): void {
  switch (input.type) {
    case 'tick':
      return
    case 'message':
      takeMessage(step, input.from, input.incarnation, input.message)
      return
    case 'peer_up':
      if (onPeerUp(step, input.member) && step.state.leader?.peer === input.member.peer) {
        leaderGone(step, 'it was restarted', 0)
      }
      tellPause(step, input.member.peer)
      greet(step, [input.member.peer])
      remind(step, input.member.peer)
      awaitGreeting(step)
      withPeer(step, input.member.peer, (known) => watchProgress(step, known, null))
      return
    case 'peer_down':
      onPeerDown(step, input.peer)
      probeAwaited(step, input.peer)
      if (step.state.leader?.peer === input.peer) leaderGone(step, 'its connection closed', 0)
      return
    case 'unreachable':
      onUnreachable(step, input)
      if (step.state.peers.get(input.peer)?.connected === false) stopAwaiting(step, input.peer)
      return
    case 'evidence':
      onProof(step, input)
      return dropHopelessLeader(step)
    case 'receiving':
      withPeer(step, input.peer, (known) => noteSignOfLife(step, known))
      return onReceiving(step, input.peer)
    case 'path_tried':
      return withPeer(step, input.peer, (known) => {
        known.largePackets = input.largePackets
      })
    case 'crowd':
      return onCrowd(step, input.crowd)
    case 'submit':
      submit(step, input.spec)
      return
    case 'abort':
      askAbort(step, input.ending)
      wantStop(step, input.ending)
      return
    case 'withdraw':
      withdraw(step, input.submission, input.ending)
      if (step.state.plan?.spec.submission === input.submission) wantStop(step, input.ending)
      return
    case 'ready':
      takeOwnReady(step, input)
      return
    case 'keeps_editions':
      step.state.keepsEditions = true
      return
    case 'editions':
      answerWithEditions(step, input)
      return
    case 'deposit':
      deposit(step, input)
      return
    case 'armed':
      onArmed(step, input.plan)
      onArmedToReturn(step, input.plan)
      return
    case 'load_armed':
    case 'working':
      onOwnStage(step, input)
      return
    case 'join':
      seekGroup(step, input.spec)
      return
    case 'connecting':
      step.state.isConnecting = input.isConnecting
      return
    case 'leave':
      beginLeaving(step, input.isPatient === true)
      return
  }
}

function withPeer({ state }: Step, peer: PeerId, use: (known: PeerState) => void): void {
  const known = state.peers.get(peer)
  if (known !== undefined) use(known)
}

/** Starts to leave the run. A member of a group first asks to be dropped. `isPatient`: wait until members have the last decision. */
function beginLeaving({ state, now }: Step, isPatient: boolean): void {
  if (state.plan?.group != null) state.departing ??= { since: now, to: null, askAt: now }
  else state.leaving ??= { since: now }
  if (state.farewell !== null) state.farewell.isPatient = isPatient
}

/** Handles the end of this peer's stage, and sends its report to the leader. */
function takeOwnReady(step: Step, input: Extract<Input, { type: 'ready' }>): void {
  const { plan } = step.state
  if (!finishStage(step, input)) return
  if (plan === null || step.state.plan !== plan) return
  if (plan.decisions[input.sequence] === undefined) sendReady(step)
  else sendLateReport(step, input.sequence)
  digestSoon(step)
}

/** Notes that the sender is alive, and handles its message. Rejects messages of unknown peers and of other incarnations. */
function takeMessage(step: Step, from: PeerId, incarnation: string, message: Message): void {
  const known = step.state.peers.get(from)
  if (known === undefined) {
    step.reject('stranger', from, message.type, 'a peer of this run', from)
    return
  }
  if (known.member.incarnation !== incarnation) {
    step.reject('stale_incarnation', from, message.type, known.member.incarnation, incarnation)
    return
  }
  if (message.type === 'answer') onAnswer(step, known, message)
  known.hasSpoken = true
  noteSignOfLife(step, known)
  dispatch(step, known, message)
  watchProgress(step, known, message.type === 'ping' ? message : null)
}

/** Passes a message to its handler. */
function dispatch(step: Step, known: PeerState, message: Message): void {
  const from = known.member.peer
  switch (message.type) {
    case 'ping':
      return onPing(step, known, message)
    case 'pong':
      return onPong(step, known, message)
    case 'heartbeat':
      noteGroup(step, known, message)
      noteVacancy(step, known, message)
      return onHeartbeat(step, known, message)
    case 'prevote':
      noteUnanswered(step.state, message)
      return onPrevote(step, from, message)
    case 'prevote_reply':
      return onPrevoteReply(step, from, message)
    case 'vote':
      return onVote(step, from, message)
    case 'promise':
      return takePromise(step, from, message)
    case 'reject':
      return onReject(step, from, message)
    case 'propose':
      return onPropose(step, from, message)
    case 'remind':
      return onRemind(step, from, message)
    case 'pass':
      return onPass(step, from, message)
    case 'relay':
      return onRelay(step, from, message)
    case 'accept':
      return onAccept(step, from, message)
    case 'refuse':
      return onRefuse(step, known, message)
    case 'decided':
      return onDecided(step, from, message)
    case 'catchup':
      return onCatchup(step, from, message)
    case 'decision':
      return onDecision(step, from, message)
    case 'ready':
      return onReady(step, from, message)
    case 'stop':
    case 'collect':
    case 'editions':
    case 'deposit':
    case 'deposited':
      return onEditionMessage(step, known.member, message)
    case 'load_start':
      return onLoadStart(step, from, message)
    case 'query':
      return onQuery(step, from, message)
    case 'answer':
      return
    case 'paused':
      known.pause = { from: step.now - message.fromMs, until: step.now - message.untilMs }
      return
    case 'leave':
      noteStoppedAlone(step, from, message)
      return onLeave(step, known)
    case 'farewell':
      return onFarewell(step, from, message)
    case 'farewell_reply':
      return onFarewellReply(step, from, message)
    case 'handover':
      return onHandover(step, from, message)
    case 'submit':
      return onSubmit(step, from, message.spec)
    case 'withdraw':
      return onWithdraw(step, from, message)
    case 'submit_reply':
      return onSubmitReply(step, message)
    case 'abort_request':
      return onAbortRequest(step, from, message)
    case 'join':
      return onJoin(step, known, message)
    case 'welcome':
      return onWelcome(step, from, message)
    case 'name_taken':
      return onNameTaken(step)
    case 'depart':
      return onDepart(step, from, message)
    case 'dissolve':
      return onDissolve(step, from, message)
  }
}

/** Counts a promise, and keeps the voter's report if the promise carries one for the open barrier. */
function takePromise(step: Step, from: PeerId, message: Extract<Message, { type: 'promise' }>): void {
  if (!onPromise(step, from, message)) return
  const plan = openPlan(step.state)
  const { ready } = message
  if (plan === null || ready === null || !samePlan(plan.ref, message.plan)) return
  if (ready.sequence === plan.openSequence && isMember(step.state, plan.members, from)) {
    keepReport(step, plan, from, ready)
  }
}

/** Notes that a peer has left the run, and schedules an election if it was the leader. */
function onLeave(step: Step, known: PeerState): void {
  known.verdict = 'left'
  endQuery(step.state, known)
  // The peer that it handed over to stands first.
  if (step.state.leader?.peer === known.member.peer) leaderGone(step, 'it left', limits.campaignRetryMs)
}

/** Stops following a leader that is gone, and schedules an election. Another candidate gets a head start of `headStartMs`. */
function leaderGone(step: Step, reason: string, headStartMs: number): void {
  // Gossip may deliver its last messages after it is gone.
  step.state.silentLeader = step.state.leader
  loseLeader(step, reason)
  scheduleElection(step, headStartMs)
  answerAgain(step)
}

/** Runs the timers that are due, except those of a leader. */
function tick(step: Step): void {
  tickElection(step)
  tickLiveness(step)
  tickMember(step)
  tickGivingUp(step)
  tickArming(step)
  tickSubmits(step)
  tickJoining(step)
}

/** Lets a leader act until there is nothing left to do. */
function settle(step: Step): void {
  let rounds = 0
  for (let changed = true; changed; rounds += 1) {
    assert(rounds < ROUNDS_MAX, 'a step ends')
    changed = advance(step)
    settleGathering(step)
  }
  resignIfExcluded(step)
  tickLeader(step)
}

/** Hands the lead to a member, if this leader isn't a member of the open sequence any more. */
function resignIfExcluded(step: Step): void {
  const { lead } = step.state
  if (lead === null || lead.successor === null) return
  step.send(lead.successor, { type: 'handover', ballot: lead.ballot })
  stepDown(step, 'excluded from the plan')
  scheduleElection(step, limits.candidateGraceMs)
}

/** Starts the wait for a leader at the first step, which may come long after the core was created. */
function beginListening({ state, now }: Step): void {
  const idleMs = now - state.leaderlessSince
  if (state.electionAt !== null) state.electionAt += idleMs
  state.leaderlessSince = now
}

/**
 * Extends the timers that judge other peers, because this process was `lateMs` late itself, which says nothing about them. The delay counts
 * twice, because reading what arrived in that time takes about as long again. A process that is late again soon lacks processor time: for
 * members it counts that delay once, or it would wait for a dead one for ever.
 */
function discountLateness(step: Step, lateMs: number): void {
  const { state, now } = step
  const { campaign } = state
  const isStarved = now - lateMs < state.starvedUntil
  state.starvedUntil = Math.max(state.starvedUntil, now + 2 * lateMs)
  extendSilenceLimits(step, isStarved ? lateMs : 2 * lateMs)
  state.leaderHeardAt = Math.min(now, state.leaderHeardAt + 2 * lateMs)
  const spread = state.lead?.spread ?? null
  if (spread !== null && !isStarved) spread.movedAt = Math.min(now, spread.movedAt + 2 * lateMs)
  const collection = state.lead?.collection ?? null
  if (collection !== null && !isStarved)
    collection.until = Math.min(now + paced(state, limits.collectMs), collection.until + 2 * lateMs)
  if (state.plan !== null) extendAbort(step, state.plan, lateMs)
  if (campaign !== null) campaign.retryAt = Math.min(campaign.retryAt + 2 * lateMs, campaign.latestAt)
  if (lateMs > limits.pauseMs && !isStarved) afterPause(step, lateMs)
}

/**
 * Restarts the timers after this process was suspended: the others weren't silent, it just didn't hear them. Drops its outdated campaign.
 */
function afterPause(step: Step, pausedMs: number): void {
  const { state, now } = step
  state.pause = { from: now - pausedMs, until: now }
  tellPause(step)
  forgiveSilence(step)
  state.leaderHeardAt = Math.max(state.leaderHeardAt, now)
  state.campaign = null
  // The answers that wait for it are old, and a lost member may have spoken after them.
  if (state.lead !== null) state.lead.collection = null
  if (state.leader === null) scheduleElection(step, limits.campaignRetryMs)
  state.pingAt = now
}

/** Completes a requested leave once nothing holds this peer back: tells the other peers, hands over the lead, and emits `left`. */
function leaveInOrder(step: Step): void {
  const { state, now } = step
  const { leaving, lead } = state
  if (leaving === null || state.left || awaitsFarewell(step)) return
  if (isCollecting(state) && now < leavesBy(state, leaving)) return
  const proposal = lead?.proposal ?? null
  if (lead !== null && proposal !== null) {
    // Don't start a plan that would lose this member at once: another peer may take its place.
    if (needsEverybody(lead, proposal)) giveUpOwnStart(step, lead.ballot, proposal)
    else if (now < leaving.since + paced(state, limits.leaveWaitMs)) return
  }
  const connected = [...state.peers.values()].filter((peer) => peer.connected)
  const next = firstInLine(state)[0] ?? connected[0]?.member.peer
  sendReady(step)
  step.sendEach(
    connected.map(({ member }) => member.peer),
    { type: 'leave', ...stoppedAloneNote(state) },
  )
  if (lead !== null) {
    if (next !== undefined) step.send(next, { type: 'handover', ballot: lead.ballot })
    stepDown(step, 'leaving the run')
  }
  state.left = true
  step.emit({ type: 'left' })
}

/** Tells whether a decision waits for editions. If the leader, or most members of an aborted plan, left now, it might never be made. */
function isCollecting(state: CoreState): boolean {
  const plan = openPlan(state)
  if (plan === null || !plan.editions.areKept || plan.openSequence === 0) return false
  const { lead } = state
  if (lead === null) return plan.abortReason !== null
  return lead.aborting !== null || lead.collection !== null
}

/** Returns when a leaving peer stops waiting for an open proposal or for editions. */
function leavesBy(state: CoreState, { since }: { readonly since: number }): number {
  return since + paced(state, limits.leaveWaitMs + (isCollecting(state) ? limits.collectMs : 0))
}

/**
 * Tells the members that this leader refuses its own start. A leader accepts its own start last, so it hasn't accepted this one, and the
 * next leader doesn't need to carry it over.
 */
function giveUpOwnStart(step: Step, ballot: Ballot, { plan, members }: Decision): void {
  for (const { peer } of members) refuse(step, peer, ballot, plan, 'leaving the run')
}

/** Returns when the earliest timer is due, but no time before now; null if no timer runs. */
function wakeAt(step: Step): number | null {
  const { state } = step
  const leaveAt = state.leaving === null ? null : leavesBy(state, state.leaving)
  const times = [
    electionWakeAt(step),
    livenessWakeAt(step),
    memberWakeAt(step),
    givingUpWakeAt(step),
    armingWakeAt(step),
    leaderWakeAt(step),
    submitsWakeAt(step),
    joiningWakeAt(step),
    state.plan?.wantedStop?.dueAt ?? null,
    farewellWakeAt(step) ?? leaveAt,
  ]
  let earliest: number | null = null
  for (const at of times) if (at !== null && (earliest === null || at < earliest)) earliest = at
  return earliest === null ? null : Math.max(earliest, step.now)
}
