/**
 * How a peer gets into a group and out of it. It enters a group once at most, and leaves the run when the group ends for it. So a
 * voter never forgets what it has accepted: a restarted process is a newcomer.
 */

import { sendWelcome } from '../agreement/catchup.ts'
import { takeGroupDecision } from '../agreement/proposals.ts'
import { faultOf, isNamed, rosterOf } from '../invariants.ts'
import { loseLeader, pingPeer, stepDown } from '../leadership/following.ts'
import { limits } from '../limits.ts'
import { groupOf, heartbeatSpec, isMember, runningGroup, samePlan } from '../membership.ts'
import { applyDecision, bind, finish } from '../plan/course.ts'
import type { Message } from '../protocol/messages.ts'
import type { PeerId, PlanSpec } from '../protocol/plans.ts'
import type { CoreState, PeerState } from '../state.ts'
import type { Step } from '../step.ts'
import { noteApplicant } from './admission.ts'
import { onPlanWelcome, onReturn, returningWakeAt, tickReturning } from './returning.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>

/** Makes this peer look for a group to join, or to found with `spec`. Does nothing if it is in a plan or leaving. */
export function seekGroup({ state, now }: Step, spec: PlanSpec): void {
  if (state.plan === null && state.leaving === null) state.seeking ??= { spec, heard: null, asked: null, askAt: now }
}

/** Sends this peer's request to join or leave a group, or to return to a plan, and repeats it until that has happened. */
export function tickJoining(step: Step): void {
  askToJoin(step)
  askToLeave(step)
  tickReturning(step)
}

/** Returns when this peer next repeats or gives up its request to join, leave or return; null if it has no such request. */
export function joiningWakeAt(step: Step): number | null {
  const { seeking, departing, plan } = step.state
  if (departing !== null) return Math.min(departing.askAt, departing.since + limits.departMs)
  return seeking !== null && plan === null ? seeking.askAt : returningWakeAt(step)
}

function askToJoin(step: Step): void {
  const { state, now } = step
  const { seeking } = state
  if (seeking === null || state.plan !== null) return
  const running = runningGroup(state, now)
  const to = running ?? state.leader?.peer ?? null
  const isFree = running === null && !state.isConnecting
  if (now < seeking.askAt && seeking.asked?.to === to && seeking.asked.isFree === isFree) return
  seeking.asked = { to, isFree }
  seeking.askAt = now + repeatMs(state)
  if (to !== null) step.send(to, { type: 'join', isFree })
}

/** A leaver keeps voting until a decision drops it. Otherwise it would count as lost, and the rest might lack a majority. */
function askToLeave(step: Step): void {
  const { state, now } = step
  const { departing, plan } = state
  if (departing === null) return
  if (plan === null || now >= departing.since + limits.departMs) {
    // No decision came in time. A later leader may still drop this peer as a leaver.
    if (plan !== null) step.sendEach(connectedOf(state), { type: 'depart', plan: plan.ref })
    state.departing = null
    state.leaving ??= { since: now }
    return
  }
  plan.group?.leavers.add(state.self.peer)
  const to = state.leader?.peer ?? null
  if (now < departing.askAt && to === departing.to) return
  departing.to = to
  departing.askAt = now + repeatMs(state)
  // A leader tells everybody, in case it falls silent before it has dropped itself.
  const receivers = state.lead !== null ? connectedOf(state) : to === null ? [] : [to]
  step.sendEach(receivers, { type: 'depart', plan: plan.ref })
}

function repeatMs(state: CoreState): number {
  return heartbeatSpec(state).heartbeatIntervalMs / 2
}

function connectedOf({ plan, peers }: CoreState): PeerId[] {
  return (plan?.roster ?? []).flatMap(({ peer }) => (peers.get(peer)?.connected === true ? [peer] : []))
}

/**
 * Handles a peer's request to join a group or to return to a plan. A peer that the group has already admitted gets a welcome; a leader
 * notes any other as an applicant.
 */
export function onJoin(step: Step, { member }: PeerState, { isFree, returning }: Of<'join'>): void {
  const { state } = step
  const { plan, lead } = state
  if (returning !== undefined) onReturn(step, member, returning)
  else if (plan !== null && groupOf(plan) !== null && isNamed(plan.roster, member)) sendWelcome(step, plan, member.peer)
  else if (lead !== null && (state.seeking !== null || plan?.spec.group?.isOpen === true)) {
    noteApplicant(step, lead, member, isFree)
  }
}

/** Notes that a peer wants to leave the group, so that a later decision drops it. */
export function onDepart(step: Step, from: PeerId, message: Of<'depart'>): void {
  const { state } = step
  const { plan } = state
  if (plan !== null && samePlan(plan.ref, message.plan) && isMember(state, plan.roster, from)) {
    plan.group?.leavers.add(from)
  }
}

/**
 * Handles the answer to `join`: enters a running group with its start and its newest decision, which are all that a peer needs before its
 * first meeting. The start of a plan begins this peer's return to that plan.
 */
export function onWelcome(step: Step, from: PeerId, { start, latest }: Of<'welcome'>): void {
  const { state } = step
  if (start.spec.group === undefined && latest === null) return onPlanWelcome(step, from, start)
  const isGroup = start.spec.group !== undefined && faultOf(start, start.members) === undefined
  const follows =
    latest === null || (latest.group !== undefined && latest.sequence > 0 && samePlan(latest.plan, start.plan))
  if (!isGroup || !follows) {
    step.reject('conflict', from, 'welcome', 'decisions of one group', 'others')
    return
  }
  if (state.plan === null) {
    if (state.seeking === null || !isNamed(rosterOf(latest ?? start), state.self)) return
    // The promises of idle peers don't say what was accepted in this group.
    if (state.lead !== null) stepDown(step, 'it joined a running group')
    if (state.leader?.peer !== from) loseLeader(step, 'it joined a running group')
    bind(step, start, latest ?? start)
    state.joinedPlans.set(start.plan.uid, true)
    applyDecision(step, start, null, latest)
    pingPeer(step, from)
  } else if (state.plan.group !== null && samePlan(state.plan.ref, start.plan)) {
    if (state.plan.openSequence === 0) applyDecision(step, start)
    if (latest !== null && state.plan !== null) takeGroupDecision(step, state.plan, from, latest)
  }
}

/**
 * Handles the heartbeat of a running group. A peer that looks for a group notes whom to ask. A member of a younger open group of the same
 * name dissolves its own group.
 */
export function noteGroup(step: Step, { member, connected }: PeerState, message: Of<'heartbeat'>): void {
  const { state, now } = step
  const { plan, seeking } = state
  // Gossip may deliver the last heartbeat of a group that has ended.
  if (message.plan === null || message.foundedAt === undefined || !connected) return
  if (seeking !== null) seeking.heard = { from: member.peer, at: now }
  if (plan === null || plan.spec.group?.isOpen !== true || samePlan(plan.ref, message.plan)) return
  const own = groupOf(plan)?.foundedAt
  if (own === undefined || own < message.foundedAt) return
  if (own === message.foundedAt && plan.ref.uid < message.plan.uid) return
  step.sendEach(connectedOf(state), { type: 'dissolve', plan: plan.ref })
  finish(step, 'excluded', { code: 'older_group' })
}

/** Ends the group for this peer, because another of its peers has found an older group of the same name. */
export function onDissolve(step: Step, from: PeerId, message: Of<'dissolve'>): void {
  const { state } = step
  const { plan } = state
  if (plan === null || plan.group === null || !samePlan(plan.ref, message.plan)) return
  if (isMember(state, plan.roster, from)) finish(step, 'excluded', { code: 'older_group' })
}
