/** The voter's side of an election. A vote is the promise of phase 1 and says what the voter has accepted. */

import { askDecisions, knownUntil, NOT_IN_PLAN, refuse } from '../agreement/catchup.ts'
import { limits } from '../limits.ts'
import { isMember, nameOf, openPlan, samePlan, showPlan, stoppedNote } from '../membership.ts'
import { turnMs } from '../pace.ts'
import { compareBallots, sameBallot } from '../protocol/ballot.ts'
import type { Message, ReadyNote } from '../protocol/messages.ts'
import type { Ballot, PeerId, PlanRef } from '../protocol/plans.ts'
import { passOf } from '../protocol/slots.ts'
import type { AcceptedAt } from '../state.ts'
import type { Step } from '../step.ts'
import { hasLiveLeader, loseLeader, promise, rejectBallot, sawTerm, stepDown } from './following.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>

/**
 * Tells a candidate whether this peer would vote for it. It would if the candidate has the same plan, isn't behind and has a higher ballot,
 * and no other leader seems to be alive.
 */
export function onPrevote(step: Step, from: PeerId, message: Of<'prevote'>): void {
  const { state } = step
  // A leader that stands for election has stepped down: don't wait until it has been silent for long.
  const isLed = hasLiveLeader(step) && state.leader?.peer !== from
  const mayLead = compareBallots(message.ballot, state.promised) > 0 && !isLed && !hasRival(step, message.ballot)
  const granted = voteIsForUs(step, from, message) && mayLead
  state.turnedDown = isLed ? { from, message, until: step.now + limits.prevoteGraceMs + turnMs(state) } : null
  const { leader, promised } = state
  if (granted) yieldTo(step, message.ballot)
  const known = message.plan === null ? 0 : knownUntil(state, from, message.plan)
  step.send(from, { type: 'prevote_reply', ballot: message.ballot, granted, leader, promised, known })
}

/** Answers again the pre-vote that this peer has just turned down because it had a leader. Call it when that leader is lost. */
export function answerAgain(step: Step): void {
  const { turnedDown } = step.state
  step.state.turnedDown = null
  if (turnedDown !== null && step.now < turnedDown.until) onPrevote(step, turnedDown.from, turnedDown.message)
}

/** Without a plan, peers only support the candidate with the highest ballot, so that candidates don't replace each other. */
function hasRival({ state, now }: Step, ballot: Ballot): boolean {
  if (openPlan(state) !== null) return false
  const { campaign, favourite } = state
  if (campaign !== null && compareBallots(campaign.ballot, ballot) > 0) return true
  return favourite !== null && now < favourite.until && compareBallots(favourite.ballot, ballot) > 0
}

/** The candidate will ask for a vote next, so this peer doesn't stand itself for now. */
function yieldTo(step: Step, ballot: Ballot): void {
  const { state, now } = step
  if (openPlan(state) === null) {
    state.favourite = { ballot, until: now + limits.idleGraceMs }
    if (state.campaign?.phase === 'prevote') state.campaign = null
    state.electionAt = now + graceMs(step)
  } else if (state.electionAt !== null)
    state.electionAt = Math.max(state.electionAt, now + limits.prevoteGraceMs + turnMs(state))
}

/** How long this peer gives a candidate to win before it stands itself. */
function graceMs({ state, dice }: Step): number {
  return (openPlan(state) === null ? limits.idleGraceMs : limits.candidateGraceMs) * (1 + dice) + 2 * turnMs(state)
}

/**
 * Handles a request for a vote: promises the candidate's ballot, and says what this peer has accepted. Rejects an outdated ballot, and a
 * candidate that has another plan or is behind.
 */
export function onVote(step: Step, from: PeerId, message: Of<'vote'>): void {
  const { state } = step
  sawTerm(step, message.ballot)
  if (!voteIsForUs(step, from, message)) return
  if (compareBallots(message.ballot, state.promised) < 0) {
    rejectBallot(step, from, message.ballot, 'vote')
    return
  }
  const lead = state.leader
  if (!sameBallot(message.ballot, state.promised)) {
    if (state.lead !== null) stepDown(step, `${nameOf(state, from)} was elected`)
    else if (lead !== null) loseLeader(step, `${nameOf(state, from)} stands for election`)
    state.campaign = null
    promise(step, message.ballot)
    state.electionAt = step.now + graceMs(step)
  }
  step.send(from, { type: 'promise', ballot: message.ballot, ...ownPromiseMessage(step, message) })
}

/** True if the candidate has the same plan as this voter and isn't behind. A candidate that is behind gets help. */
function voteIsForUs(step: Step, from: PeerId, message: Of<'prevote'> | Of<'vote'>): boolean {
  const { state } = step
  if (message.ballot.peer !== from) {
    step.reject('not_leader', from, message.type, from, message.ballot.peer)
    return false
  }
  const plan = openPlan(state)
  const mine = plan?.ref ?? null
  if (!samePlan(message.plan, mine)) {
    if (message.plan !== null && helpOn(step, from, message.plan, message)) return false
    // We haven't accepted this plan and from now on never will. Say so even to a pre-vote: a leader that was deposed before
    // its start was accepted stays bound to that plan until it hears this.
    if (message.plan !== null) {
      refuse(step, from, message.ballot, message.plan, NOT_IN_PLAN)
    }
    step.reject(
      message.plan === null ? 'no_plan' : 'stale_plan',
      from,
      message.type,
      showPlan(mine),
      showPlan(message.plan),
    )
    return false
  }
  if (plan === null) return state.leaving === null
  if (!isMember(state, plan.members, from)) {
    // The candidate may have become a member by a decision that this peer lacks.
    if (message.sequence > plan.openSlot) askDecisions(step, plan, from, message.sequence)
    helpOn(step, from, plan.ref, message)
    step.reject('not_member', from, message.type, `a member of sequence ${plan.openSlot}`, nameOf(state, from))
    return false
  }
  if (message.sequence < plan.openSlot) {
    helpOn(step, from, plan.ref, message)
    step.reject('stale_sequence', from, message.type, `${plan.openSlot}`, `${message.sequence}`)
    return false
  }
  // A candidate that is ahead gets the vote: nothing can have been accepted here for a sequence not yet open.
  if (message.sequence > plan.openSlot) {
    askDecisions(step, plan, from, message.sequence)
  }
  return true
}

/**
 * Tells a candidate that this peer has decisions that it lacks. The decisions may be large and every voter answers, so the
 * candidate then requests them from one voter only.
 */
function helpOn(step: Step, from: PeerId, plan: PlanRef, message: Of<'prevote'> | Of<'vote'>): boolean {
  const { leader, promised } = step.state
  const known = knownUntil(step.state, from, plan)
  if (known <= message.sequence) return false
  // A pre-vote gets its answer from the caller.
  if (message.type === 'vote') {
    step.send(from, { type: 'prevote_reply', ballot: message.ballot, granted: false, leader, promised, known })
  }
  return true
}

/**
 * Returns the log position of the next decision, and the ballot at which this peer has accepted a proposal for it; null if it has accepted
 * none.
 */
export function ownAccepted(step: Step): AcceptedAt | null {
  const plan = openPlan(step.state)
  const accepted = plan?.accepted ?? null
  return plan === null || accepted === null ? null : { sequence: plan.openSlot, ballot: accepted.ballot }
}

/** Names the accepted value by its ballot only, unless asked for it in full: it may be large, and most voters hold the same. */
function ownPromiseMessage(step: Step, { inFull }: Of<'vote'>): Omit<Of<'promise'>, 'type' | 'ballot'> {
  const { planMax } = step.state
  const plan = openPlan(step.state)
  const sequence = plan?.openSlot ?? 0
  const own = plan?.accepted ?? null
  const accepted = own === null || inFull ? own : { ballot: own.ballot, decision: null }
  const load = plan?.loadAt != null && { sinceLoadMs: step.now - plan.loadAt }
  return { plan: plan?.ref ?? null, sequence, accepted, ready: smallReady(step), planMax, ...load }
}

/** A large ready would delay the vote, so it is left out here and sent to whoever wins. */
function smallReady(step: Step): ReadyNote | null {
  const ready = ownReady(step)
  return ready !== null && ready.payload.length > limits.promisedReadyCharsMax ? null : ready
}

/** Returns this peer's report for the open barrier, as it is sent to the leader; null while its stage is still running. */
export function ownReady(step: Step): ReadyNote | null {
  const { state, now } = step
  const plan = openPlan(state)
  const report = plan?.reports.get(plan.openSequence)?.get(state.self.peer)
  if (plan === null || report === undefined) return null
  const { status, payload, readyAt } = report
  const sequence = plan.openSequence
  const pass = passOf(plan.log, { ...state.self, sequence })
  return { sequence, status, payload, waitedMs: Math.max(0, now - readyAt), ...stoppedNote(plan), ...pass }
}
