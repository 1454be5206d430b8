/** How a member handles proposals and decisions. */

import { returningTo, takeRejoinDecision } from '../group/returning.ts'
import { faultIn, faultOf, isNamed, rosterOf } from '../invariants.ts'
import { follow, pingPeer, rejectBallot, stepDown } from '../leadership/following.ts'
import { attendees, groupOf, isInsider, isMember, nameOf, openPlan, samePlan, showPlan } from '../membership.ts'
import { applyDecision, bind } from '../plan/course.ts'
import { compareBallots, sameBallot, showBallot } from '../protocol/ballot.ts'
import type { Decision, StartDecision } from '../protocol/decisions.ts'
import type { Message } from '../protocol/messages.ts'
import type { Ballot, PeerId, PlanRef } from '../protocol/plans.ts'
import { slotOf } from '../protocol/slots.ts'
import type { PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { beginArming, takeProposal } from './accepting.ts'
import { askDecisions, awaitDecision, giveDecisions, NOT_IN_PLAN, refuse } from './catchup.ts'
import { valueAt } from './recall.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>

/**
 * Member: checks a leader's proposal, follows that leader and accepts the value. A start also makes this peer join its plan. Outdated or
 * invalid proposals are rejected, and one for a later slot makes this peer ask for the decisions that it lacks.
 */
export function onPropose(step: Step, from: PeerId, message: Of<'propose'>): void {
  const { state } = step
  const { ballot, decision } = message
  if (ballot.peer !== from) {
    step.reject('not_leader', from, 'propose', from, ballot.peer)
    return
  }
  // Promises between idle peers don't concern a plan, so check the plan before the ballot.
  if (decision.kind !== 'start' && !samePlan(openPlan(state)?.ref ?? null, decision.plan)) {
    refuseUnbound(step, from, { type: 'propose', ballot, plan: decision.plan, sequence: slotOf(decision) })
    return
  }
  if (compareBallots(ballot, state.promised) < 0) {
    rejectBallot(step, from, ballot, 'propose')
    return
  }
  const plan = decision.kind === 'start' ? planForStart(step, from, ballot, decision) : openPlan(state)
  if (plan === null) return
  if (!samePlan(plan.ref, decision.plan)) {
    step.reject('stale_plan', from, 'propose', showPlan(plan.ref), showPlan(decision.plan))
    return
  }
  if (!isMember(state, plan.members, from)) {
    // The leader may have become a member by a decision that this peer lacks.
    if (slotOf(decision) > plan.openSlot) askDecisions(step, plan, from, slotOf(decision))
    step.reject('not_member', from, 'propose', `a member of sequence ${plan.openSlot}`, nameOf(state, from))
    return
  }
  if (slotOf(decision) !== plan.openSlot) {
    if (slotOf(decision) < plan.openSlot) {
      // Probably a duplicate. Don't send the decision back: it may be large. The ping lets the leader request it if it is behind.
      pingPeer(step, from)
      step.reject('stale_sequence', from, 'propose', `${plan.openSlot}`, `${slotOf(decision)}`)
    } else askDecisions(step, plan, from, slotOf(decision))
    return
  }
  const fault = faultIn(plan, decision)
  if (fault !== undefined) {
    step.reject('conflict', from, 'propose', 'a decision that the policy allows', fault)
    return
  }
  // This answers a request for the open value, which would otherwise hold back the next request for a heartbeat interval.
  if (plan.catchup?.until === plan.openSlot + 1) plan.catchup = null
  follow(step, ballot)
  const { announced } = plan
  if (announced !== null && sameBallot(announced.ballot, ballot)) applyDecision(step, decision, announced.startAt)
  else takeProposal(step, plan, { ballot, decision })
}

/** Handles a reminder, which is a proposal without its value: accepts the value if this peer has seen it, or else asks for it. */
export function onRemind(step: Step, from: PeerId, message: Of<'remind'>): void {
  const { state } = step
  const { ballot, origin, plan: ref, sequence } = message
  if (ballot.peer !== from) {
    step.reject('not_leader', from, 'remind', from, ballot.peer)
    return
  }
  const plan = openPlan(state)
  if (plan === null || !samePlan(plan.ref, ref)) {
    if (state.joinedPlans.has(ref.uid) || state.refusedPlans.includes(ref.uid)) refuseUnbound(step, from, message)
    else step.send(from, { type: 'catchup', plan: ref, sequence: 0 })
    return
  }
  if (sequence < plan.openSlot) {
    pingPeer(step, from)
    step.reject('stale_sequence', from, 'remind', `${plan.openSlot}`, `${sequence}`)
    return
  }
  const value = sequence === plan.openSlot ? (valueAt(plan, ballot) ?? valueAt(plan, origin)) : null
  if (value !== null) onPropose(step, from, { type: 'propose', ballot, decision: value })
  else if (compareBallots(ballot, state.promised) < 0) rejectBallot(step, from, ballot, 'remind')
  else askDecisions(step, plan, from, sequence + 1)
}

/** Passes on an accepted value to the members that the leader names. If this peer has moved on since, the leader asks another member. */
export function onPass(step: Step, from: PeerId, { ballot, plan: ref, sequence, to }: Of<'pass'>): void {
  const { state } = step
  const plan = planFor(step, from, ref, 'pass')
  if (plan === null) return
  const decision = valueAt(plan, ballot)
  if (ballot.peer !== from) step.reject('not_leader', from, 'pass', from, ballot.peer)
  else if (sequence !== plan.openSlot) step.reject('stale_sequence', from, 'pass', `${plan.openSlot}`, `${sequence}`)
  else if (decision === null) step.reject('stale_term', from, 'pass', showBallot(state.promised), showBallot(ballot))
  else {
    const receivers = to.filter((peer) => isMember(state, attendees(plan), peer))
    step.sendEach(receivers, { type: 'relay', ballot, decision })
  }
}

/**
 * Handles a proposal that another member has passed on, as if the leader had sent it. Rejects it if that leader isn't connected and the
 * value isn't decided: the copy may outlive its leader, and nobody should follow a dead one.
 */
export function onRelay(step: Step, from: PeerId, { ballot, decision }: Of<'relay'>): void {
  const { state } = step
  const plan = planFor(step, from, decision.plan, 'relay')
  if (plan === null) return
  const isThere = state.peers.get(ballot.peer)?.connected === true && isMember(state, plan.members, ballot.peer)
  const isDecided = plan.announced !== null && sameBallot(plan.announced.ballot, ballot)
  if (isThere || isDecided) onPropose(step, ballot.peer, { type: 'propose', ballot, decision })
  else step.reject('not_leader', from, 'relay', 'a proposal of a connected member', showBallot(ballot))
}

/** The open plan, if it is `ref` and the sender is one of its members. */
function planFor(step: Step, from: PeerId, ref: PlanRef, type: 'pass' | 'relay'): PlanState | null {
  const { state } = step
  const plan = openPlan(state)
  if (plan === null || !samePlan(plan.ref, ref)) {
    step.reject(plan === null ? 'no_plan' : 'stale_plan', from, type, showPlan(plan?.ref ?? null), showPlan(ref))
    return null
  }
  if (isMember(state, attendees(plan), from)) return plan
  step.reject('not_member', from, type, `a member of sequence ${plan.openSlot}`, nameOf(state, from))
  return null
}

/** The plan that `start` begins, joined now if necessary. Null if this peer refuses. */
function planForStart(
  step: Step,
  from: PeerId,
  ballot: Of<'propose'>['ballot'],
  start: StartDecision,
): PlanState | null {
  const { state } = step
  if (state.plan !== null && samePlan(state.plan.ref, start.plan)) return openPlan(state)
  // The previous plan may be over without this peer knowing it: ask for its end first.
  const before = openPlan(state)
  if (before !== null && isMember(state, before.members, from)) {
    askDecisions(step, before, from, before.openSlot + 1)
    return null
  }
  const reason = whyNot(step, start)
  if (reason === undefined && !isMember(state, start.members, from)) {
    step.reject('not_member', from, 'propose', 'a member of the plan', nameOf(state, from))
    return null
  }
  if (reason === undefined) {
    const plan = bind(step, start)
    beginArming(step, plan, start)
    return plan
  }
  giveDecisions(step, from, start.plan, 0)
  refuse(step, from, ballot, start.plan, reason)
  step.reject('stale_plan', from, 'propose', reason, showPlan(start.plan))
  return null
}

/** Why this peer will never take part in the plan; undefined if it will. */
function whyNot(step: Step, start: StartDecision): string | undefined {
  const { state } = step
  const { uid } = start.plan
  if (state.joinedPlans.has(uid) || state.refusedPlans.includes(uid))
    return `plan ${start.plan.number} is over for this peer`
  if (state.plan !== null) return `busy with plan ${state.plan.ref.number}`
  const last = state.archive.findLast(({ decisions }) => decisions[0]?.kind === 'start')
  if (last !== undefined && start.plan.number <= last.ref.number) return `has already run plan ${last.ref.number}`
  if (state.leaving !== null) return 'leaving the run'
  if ((start.spec.group === undefined) !== (state.seeking === null)) return 'a group and a plan are mixed up'
  if (!isNamed(start.members, state.self)) return 'restarted after it was chosen'
  return undefined
}

/** Tells the leader that this peer isn't part of the plan. */
function refuseUnbound(step: Step, from: PeerId, proposal: Unbound): void {
  const { type, ballot, plan, sequence } = proposal
  const own = step.state.plan
  if (!giveDecisions(step, from, plan, sequence)) refuse(step, from, ballot, plan, NOT_IN_PLAN)
  step.reject(own === null ? 'no_plan' : 'stale_plan', from, type, showPlan(own?.ref ?? null), showPlan(plan))
}

interface Unbound {
  readonly type: 'propose' | 'remind'
  readonly ballot: Ballot
  readonly plan: PlanRef
  readonly sequence: number
}

/** Handles the leader's announcement that a value was chosen: applies the value if this peer has it, or else waits or asks for it. */
export function onDecided(step: Step, from: PeerId, message: Of<'decided'>): void {
  const { state } = step
  if (message.ballot.peer !== from) {
    step.reject('not_leader', from, 'decided', from, message.ballot.peer)
    return
  }
  const plan = openPlan(state)
  // Gossip also brings decisions of other plans.
  if (plan === null || !samePlan(plan.ref, message.plan)) return
  if (message.sequence < plan.openSlot) {
    // The last decision may arrive twice, directly and by gossip or catching up, so only report older ones.
    if (message.sequence < plan.openSlot - 1) {
      step.reject('stale_sequence', from, 'decided', `${plan.openSlot}`, `${message.sequence}`)
    }
    return
  }
  const value = message.sequence === plan.openSlot ? valueAt(plan, message.ballot) : null
  if (value !== null) applyDecision(step, value, message.startAt)
  else if (message.sequence === plan.openSlot) {
    plan.announced = message
    awaitDecision(step, plan, message.sequence + 1)
  } else askDecisions(step, plan, from, message.sequence + 1)
}

/**
 * Handles a message with a complete decided value: checks it, and applies it if it is the next one. A start may make an idle peer join its
 * plan, and a later decision makes this peer ask for those in between.
 */
export function onDecision(step: Step, from: PeerId, message: Of<'decision'>): void {
  const { state } = step
  const { decision } = message
  const returning = returningTo(state, decision.plan)
  if (returning !== null) return takeRejoinDecision(step, returning, from, message)
  if (decision.kind === 'start' && state.plan === null && mayJoin(step, from, decision)) {
    // It was elected by idle peers, whose promises don't say what was accepted in this plan.
    if (state.lead !== null) stepDown(step, 'it joined a running plan')
    bind(step, decision)
    state.joinedPlans.set(decision.plan.uid, true)
  }
  const plan = openPlan(state)
  if (plan === null || !samePlan(plan.ref, decision.plan)) {
    step.reject('stale_plan', from, 'decision', showPlan(state.plan?.ref ?? null), showPlan(decision.plan))
    return
  }
  if (groupOf(plan) !== null) return takeGroupDecision(step, plan, from, decision)
  if (!isInsider(state, plan, from)) {
    step.reject('not_member', from, 'decision', 'a peer of the roster', nameOf(state, from))
    return
  }
  if (slotOf(decision) < plan.openSlot) {
    const known = plan.log[slotOf(decision)]
    const same = known?.kind === decision.kind && sameBallot(known.ballot, decision.ballot)
    if (same) step.reject('duplicate', from, 'decision', `${plan.openSlot}`, `${slotOf(decision)}`)
    else step.reject('conflict', from, 'decision', 'the decision known here', `another of sequence ${slotOf(decision)}`)
    return
  }
  if (slotOf(decision) > plan.openSlot) {
    askDecisions(step, plan, from, slotOf(decision))
    return
  }
  const fault = faultIn(plan, decision)
  if (fault !== undefined) step.reject('conflict', from, 'decision', 'a decision that the policy allows', fault)
  else applyDecision(step, decision, message.startAt)
}

/**
 * Checks and applies a decision of a group (`joinGroup`). Groups forget decisions, so a peer that is behind skips those that it missed: the
 * next one says all that it needs. But if it missed a meeting (a released barrier) that it took part in, it asks `from` for that instead.
 * The sender may have joined since this peer last heard of the group.
 */
export function takeGroupDecision(step: Step, plan: PlanState, from: PeerId, decision: Decision): void {
  const before = groupOf(plan)?.note
  if (before === undefined || decision.kind === 'start' || slotOf(decision) < plan.openSlot) {
    step.reject('duplicate', from, 'decision', `${plan.openSlot}`, `${slotOf(decision)}`)
    return
  }
  const note = decision.kind === 'release' ? decision.group : undefined
  const isChecked = slotOf(decision) === plan.openSlot || (decision.kind === 'release' && note === undefined)
  const fault = isChecked ? faultOf(decision, plan.members, before) : undefined
  const missed = note === undefined ? 0 : note.meetings - before.meetings - (note.meeting === null ? 0 : 1)
  if (fault !== undefined) step.reject('conflict', from, 'decision', 'a decision that the policy allows', fault)
  else if (missed > 0 && isNamed(rosterOf(decision), step.state.self)) askDecisions(step, plan, from, slotOf(decision))
  else applyDecision(step, decision)
}

/** Only members of the plan may invite this peer to it. */
function mayJoin(step: Step, from: PeerId, start: StartDecision): boolean {
  const isTold = start.members.some(({ peer }) => peer === from)
  return isTold && faultOf(start, start.members) === undefined && whyNot(step, start) === undefined
}
