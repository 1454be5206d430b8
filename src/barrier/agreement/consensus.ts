/**
 * One single-decree consensus per slot (Lamport 2001, "Paxos Made Simple"): promises from a majority of the slot's
 * members, then accepts from a majority. The election is phase 1; its promises stay valid for later slots.
 */

import { assert } from '../assert.ts'
import { faultOf, isNamed } from '../invariants.ts'
import { noteMoved } from '../leadership/stuck.ts'
import { limits } from '../limits.ts'
import {
  attendees,
  groupOf,
  hasMajority,
  heartbeatSpec,
  isMember,
  openPlan,
  planUnderWay,
  samePlan,
} from '../membership.ts'
import { announceMs } from '../pace.ts'
import { applyDecision, finish, offsetTo } from '../plan/course.ts'
import { majorityOf } from '../plan/policy.ts'
import { compareBallots, sameBallot, showBallot } from '../protocol/ballot.ts'
import type { Decision } from '../protocol/decisions.ts'
import type { Message } from '../protocol/messages.ts'
import type { Ballot, PeerId } from '../protocol/plans.ts'
import { admittedBy, isChange, slotOf } from '../protocol/slots.ts'
import type { LeaderState, PeerState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { accept } from './accepting.ts'
import { giveDecisions, NOT_IN_PLAN, refuse, sendWelcome } from './catchup.ts'
import { noteFarewell } from './last-decision.ts'
import { hasAccepted } from './recall.ts'
import { hopMs, isPresent, keepSpreading, newSpread, onHolder, stallsAt } from './spreading.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>

/** Tells whether all members must accept the decision, and not only a majority. That holds for a start that this leader made. */
export function needsEverybody(lead: LeaderState, decision: Decision): boolean {
  return decision.kind === 'start' && sameBallot(decision.ballot, lead.ballot)
}

/**
 * Leader: proposes a value for the open sequence and accepts it itself. It accepts its own start last: if it gives the
 * start up, it then knows that nobody will ever act on it. Members that accepted the value at the ballot `carriedFrom` only
 * get a reminder, not the value again.
 */
export function propose(step: Step, decision: Decision, carriedFrom: Ballot | null = null): void {
  const { state, now } = step
  const { lead } = state
  const plan = openPlan(state)
  assert(lead !== null && plan !== null, 'only the leader of an open plan proposes')
  assert(lead.proposal === null, 'one proposal per sequence and ballot')
  assert(slotOf(decision) === plan.openSlot && samePlan(decision.plan, plan.ref), 'only the open sequence')
  const fault = faultOf(decision, plan.members, plan.group?.note)
  assert(fault === undefined, `policy holds: ${fault ?? ''}`)
  if (!needsEverybody(lead, decision)) assert(hasPromises(plan, lead), 'a majority of the members has promised')
  if (lead.proposedSequence > 0) learnAcceptSpread(step, lead)
  lead.proposal = decision
  lead.proposalOf = carriedFrom ?? lead.ballot
  lead.recall = null
  lead.recheckAt = null
  lead.proposedAt = now
  lead.proposedSequence = slotOf(decision)
  lead.slowestAcceptMs = 0
  lead.repeatMs = heartbeatSpec(state).heartbeatIntervalMs
  lead.repeatAt = now + lead.repeatMs
  lead.accepts = new Set()
  plan.known = { ballot: lead.ballot, decision }
  if (decision.kind !== 'start') acceptOwn(step, plan, lead, decision)
  const hold = (peer: PeerId) => carriedFrom !== null && hasAccepted(plan, lead, peer, carriedFrom)
  const lacking = attendees(plan).flatMap(({ peer }) => (hold(peer) ? [] : [peer]))
  const holders = plan.members.map(({ peer }) => peer).filter(hold)
  lead.spread = newSpread(step, plan, decision, holders)
  if (lead.spread === null) step.sendEach(lacking, { type: 'propose', ballot: lead.ballot, decision })
  for (const peer of holders) remind(step, peer)
}

/** Leader: true while members pass the proposal on. Those that it didn't reach are then reminded, and ask the leader for it. */
function awaitsSpread(step: Step, plan: PlanState, lead: LeaderState): boolean {
  const { spread } = lead
  if (spread === null || spread.isOver) return false
  if (keepSpreading(step, plan, lead, spread)) return true
  spread.isOver = true
  lead.repeatAt = step.now + lead.repeatMs
  for (const member of attendees(plan)) if (isPresent(step, plan, member)) remind(step, member.peer)
  return false
}

/** Leader: returns when to follow up on members that haven't accepted the open proposal; null without a proposal. */
export function proposalWakeAt({ proposal, spread, repeatAt }: LeaderState): number | null {
  if (proposal === null) return null
  return spread === null || spread.isOver ? repeatAt : stallsAt(spread)
}

/** Leader: announces and applies the proposal once a quorum has accepted it. True if it did. */
export function decideIfChosen(step: Step): boolean {
  const { state } = step
  const { lead } = state
  const plan = openPlan(state)
  if (lead === null || plan === null || lead.proposal === null) return false
  // A member can't start without the value, so an earlier announcement would split the start.
  if (awaitsSpread(step, plan, lead)) return false
  const { proposal } = lead
  const members = plan.members.map((member) => member.peer)
  if (mayAcceptStart(step, plan, lead, proposal)) acceptOwn(step, plan, lead, proposal)
  const chosen = needsEverybody(lead, proposal)
    ? members.every((peer) => lead.accepts.has(peer))
    : hasMajority(members, lead.accepts)
  if (!chosen) return false
  const startAt = freshStart(step, lead, proposal)
  announce(step, plan, lead, proposal, startAt)
  for (const peer of lead.accepts) {
    if (!lead.promises.has(peer)) lead.promises.set(peer, null)
  }
  noteFarewell(step, plan, proposal)
  applyDecision(step, proposal, startAt)
  return true
}

/** A leader accepts a start only after it has prepared for the plan, and its own start only after everybody else. */
function mayAcceptStart({ state }: Step, plan: PlanState, lead: LeaderState, start: Decision): boolean {
  if (plan.arming !== null || lead.accepts.has(state.self.peer)) return false
  const others = plan.members.filter(({ peer }) => peer !== state.self.peer)
  return !needsEverybody(lead, start) || others.every(({ peer }) => lead.accepts.has(peer))
}

function acceptOwn(step: Step, plan: PlanState, lead: LeaderState, decision: Decision): void {
  lead.accepts.add(step.state.self.peer)
  accept(step, plan, { ballot: lead.ballot, decision })
}

/** Tells whether a majority of the plan's members has promised this leader's ballot, which is how they vote for it. */
export function hasPromises(plan: PlanState, lead: LeaderState): boolean {
  return hasMajority(
    plan.members.map((member) => member.peer),
    lead.promises,
  )
}

/**
 * Returns the highest ballot at which a voter of this leader had already accepted a proposal for the next decision; null if no voter had.
 * That value may have been chosen, so the leader must propose it again.
 */
export function carriedOver(plan: PlanState, lead: LeaderState): Ballot | null {
  let best: Ballot | null = null
  for (const accepted of lead.promises.values()) {
    if (accepted?.sequence !== plan.openSlot) continue
    if (best === null || compareBallots(accepted.ballot, best) > 0) best = accepted.ballot
  }
  return best
}

/** Leader: reminds members that haven't accepted the open proposal, at growing intervals. */
export function tickProposal(step: Step): void {
  const { state, now } = step
  const { lead } = state
  const plan = openPlan(state)
  if (lead === null || plan === null || lead.proposal === null || now < lead.repeatAt) return
  if (lead.spread?.isOver === false) return
  lead.repeatMs = Math.min(2 * lead.repeatMs, limits.repeatIntervalsMax * heartbeatSpec(state).heartbeatIntervalMs)
  lead.repeatAt = now + lead.repeatMs
  for (const { peer } of attendees(plan)) remind(step, peer)
}

/** Leader: reminds a member of the open proposal. The member asks for the value if it lacks it. */
export function remind(step: Step, peer: PeerId): void {
  const { lead } = step.state
  const plan = openPlan(step.state)
  if (lead === null || plan === null || !isWanted(step, plan, lead, peer)) return
  const { ballot, proposalOf } = lead
  step.send(peer, { type: 'remind', ballot, plan: plan.ref, sequence: plan.openSlot, origin: proposalOf })
}

/** Leader: sends the open proposal with its value. */
function offerProposal(step: Step, peer: PeerId): void {
  const { lead } = step.state
  const plan = openPlan(step.state)
  if (lead === null || plan === null || lead.proposal === null || !isWanted(step, plan, lead, peer)) return
  step.send(peer, { type: 'propose', ballot: lead.ballot, decision: lead.proposal })
}

/** The leader still wants this member's accept. */
function isWanted({ state }: Step, plan: PlanState, lead: LeaderState, peer: PeerId): boolean {
  return lead.proposal !== null && isMember(state, attendees(plan), peer) && !lead.accepts.has(peer)
}

/** Leader: asks for promises if members that gave theirs were excluded, and too few are left for the new sequence. */
export function askMissingPromises(step: Step): void {
  const { lead } = step.state
  const plan = openPlan(step.state)
  if (lead === null || plan === null || plan.openSlot === 0 || hasPromises(plan, lead)) return
  askPromises(step)
}

/** Leader: asks each member that hasn't promised its ballot yet for that promise (a vote). */
export function askPromises(step: Step): void {
  const { lead } = step.state
  const plan = openPlan(step.state)
  if (lead === null || plan === null) return
  for (const { peer } of plan.members) if (!lead.promises.has(peer)) askPromise(step, peer)
}

/** Leader: counts a member's accept of the open proposal, and notes how long it took. Rejects an accept for another ballot. */
export function onAccept(step: Step, from: PeerId, message: Of<'accept'>): void {
  const { state, now } = step
  const { lead } = state
  if (lead === null || !sameBallot(lead.ballot, message.ballot)) {
    step.reject('stale_term', from, 'accept', showBallot(state.promised), showBallot(message.ballot))
    return
  }
  if (message.sequence === lead.proposedSequence)
    lead.slowestAcceptMs = Math.max(lead.slowestAcceptMs, now - lead.proposedAt)
  const plan = openPlan(state)
  if (plan === null || !samePlan(plan.ref, message.plan) || message.sequence !== plan.openSlot) return
  if (lead.proposal === null || !isMember(state, attendees(plan), from)) return
  if (lead.accepts.has(from)) return
  lead.accepts.add(from)
  noteMoved(step, from)
  onHolder(step, lead, from)
}

/**
 * Answers a peer that asks for missing decisions: sends them, and the open proposal if this peer leads. Sends a refusal if this peer has
 * none and is busy with another plan, or done with this one.
 */
export function onCatchup(step: Step, from: PeerId, message: Of<'catchup'>): void {
  const { state } = step
  const given = giveDecisions(step, from, message.plan, message.sequence)
  const plan = openPlan(state)
  const known = state.peers.get(from)
  // A member without a leader sends no pings, so this request is how we learn that it is busy.
  if (known !== undefined && plan === null) known.plan = planUnderWay(state, from, message.plan)
  // The plan's leader may have died before it told others that this plan number is taken.
  if (message.sequence > 0) state.planMax = Math.max(state.planMax, message.plan.number)
  // This peer is busy with another plan or done with this one, so the asker shouldn't wait for it.
  const elsewhere = plan !== null || state.joinedPlans.has(message.plan.uid)
  if (!given && elsewhere && !samePlan(state.plan?.ref ?? null, message.plan)) {
    refuse(step, from, state.promised, message.plan, NOT_IN_PLAN)
  }
  // The asker was behind and couldn't accept the open proposal, so it gets it again.
  if (samePlan(plan?.ref ?? null, message.plan)) offerProposal(step, from)
}

/**
 * Handles a member's refusal to take part in the plan: marks the member as gone, or sends it a welcome if it just hasn't heard of its
 * admission. Gives up a start for which no majority is left.
 */
export function onRefuse(step: Step, known: PeerState, message: Of<'refuse'>): void {
  const { state } = step
  const from = known.member.peer
  // It doesn't ping this leader, so remember that it is busy. Otherwise the next start would name it again.
  known.plan = message.busyWith
  const plan = openPlan(state)
  if (plan === null || !samePlan(plan.ref, message.plan) || !isMember(state, attendees(plan), from)) return
  // Peers leave the run when a group ends for them, so this one hasn't entered it yet.
  if (groupOf(plan) !== null && sendWelcome(step, plan, from)) return
  // An idle peer that hasn't been in the plan since a change admitted it hasn't heard of that change.
  const admittedAt = plan.log.findLastIndex((decision) => isNamed(admittedBy(decision), known.member))
  const hasReturned = admittedAt >= (message.accepted ? (message.leftAt ?? Number.POSITIVE_INFINITY) : 0)
  if (hasReturned && message.busyWith === null && sendWelcome(step, plan, from)) return
  state.planMax = Math.max(state.planMax, message.planMax)
  plan.gone.add(from)
  // The request to abort may not have reached this peer. The member's absence would then pass for a fault.
  if (message.stopped !== undefined) plan.abortReason ??= message.stopped
  if (message.path !== undefined) plan.pathFaults.set(from, message.path)
  if (plan.openSlot > 0) return
  if (!message.accepted) plan.refusals.set(from, message.reason)
  // A start that a majority refuses can't be decided any more.
  const left = plan.members.filter(({ peer }) => !plan.gone.has(peer))
  if (left.length < majorityOf(plan.members.length))
    finish(step, 'aborted', { code: 'not_started', text: message.reason })
}

/**
 * Leader: a new start time if the decision's own has passed, or will pass before every member hears of it, because members
 * prepared slowly, passed it on, or the leader changed. The value itself must not change, so the time is announced beside it. It uses the
 * clock of the leader that made the decision, because all members have measured that one.
 */
function freshStart(step: Step, lead: LeaderState, decision: Decision): number | null {
  const own = sameBallot(decision.ballot, lead.ballot)
  if (decision.kind === 'abort') return null
  // If an outage has delayed the accepts, all members would have missed the start.
  const isOverdue =
    decision.kind === 'release' &&
    !isChange(decision) &&
    decision.group === undefined &&
    step.now > decision.startAt + limits.reportMs
  if (own && decision.kind === 'release' && lead.spread === null && !isOverdue) return null
  const offset = offsetTo(step, decision.ballot.peer)
  if (offset === null) return null
  const carriedMs = decision.kind === 'start' ? limits.startLeadMaxMs : limits.startLeadUnknownMs
  // A member that is alone has nobody to tell.
  const ownMs = decision.members.length === 1 ? limits.startLeadMinMs : limits.startLeadArmedMs
  const directMs = own ? ownMs : carriedMs
  // The announcement is small, so it takes less time than a copy did.
  const firstMs = lead.spread === null ? directMs : carriedMs + hopMs(lead.spread)
  const leadMs = Math.min(limits.startLeadMaxMs, firstMs + announceMs(step.state))
  const startAt = step.now + offset + leadMs
  return startAt > decision.startAt ? startAt : null
}

function announce(step: Step, plan: PlanState, lead: LeaderState, decision: Decision, startAt: number | null): void {
  const sequence = slotOf(decision)
  const message = { type: 'decided', ballot: lead.ballot, plan: plan.ref, sequence, startAt } as const
  step.sendEach(
    attendees(plan).map((member) => member.peer),
    message,
  )
  for (const { peer } of admittedBy(decision)) step.send(peer, { type: 'decision', decision, startAt })
  // Behind large results the direct message is late, and a member that hears of the decision from others would request them again.
  if (lead.spread?.isDirect === false) step.broadcast(message)
}

/** Leader: asks one peer to promise its ballot (to vote for it) in the open plan. */
export function askPromise(step: Step, peer: PeerId): void {
  const { lead } = step.state
  const plan = openPlan(step.state)
  if (lead === null || plan === null) return
  step.send(peer, { type: 'vote', ballot: lead.ballot, plan: plan.ref, sequence: plan.openSlot, inFull: false })
}

/** Keeps a slowly fading maximum of the slowest accepts. Callers skip starts, whose accepts wait for more than the network. */
function learnAcceptSpread(step: Step, lead: LeaderState): void {
  const { state } = step
  const faded = 0.9 * state.acceptSpreadMs + 0.1 * lead.slowestAcceptMs
  state.acceptSpreadMs = Math.max(lead.slowestAcceptMs, faded)
}
