/**
 * How a process takes the place of a lost member of a plan (`rejoin`). Like a group's newcomer it sends `join`, and a change admits
 * it. Until it has that change it is idle: it collects the earlier decisions, and has no vote in the plan.
 */

import { decisionsFor, sendWelcome } from '../agreement/catchup.ts'
import { faultOf, isNamed } from '../invariants.ts'
import { endedNote, hasEndedInTime, noteEnded } from '../leadership/ended.ts'
import { loseLeader, pingPeer, stepDown } from '../leadership/following.ts'
import { limits } from '../limits.ts'
import { announcedStart, forSize, leftPlan, mayReturnAs, openPlan, samePlan } from '../membership.ts'
import { dropReturn, enterLate } from '../plan/course.ts'
import type { StartDecision } from '../protocol/decisions.ts'
import type { Message, ReturnNote } from '../protocol/messages.ts'
import type { Member, PeerId, PlanRef } from '../protocol/plans.ts'
import { admittedBy, isChange, slotOf } from '../protocol/slots.ts'
import type { CoreState, PeerState, PlanState, Returning } from '../state.ts'
import type { Step } from '../step.ts'
import { noteApplicant } from './admission.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>

/** Returns the state of this peer's attempt to rejoin `plan`; null if it makes no such attempt. */
export function returningTo({ returning }: CoreState, plan: PlanRef | null): Returning | null {
  return returning !== null && samePlan(returning.start.plan, plan) ? returning : null
}

/**
 * Handles the heartbeat of a plan that runs without this idle peer. If the plan lacks a member with this peer's name, this peer asks the
 * sender to be admitted.
 */
export function noteVacancy(step: Step, { member, connected }: PeerState, message: Of<'heartbeat'>): void {
  const { state, now } = step
  const { plan } = message
  if (plan === null || !connected) return
  const isWanted = message.vacant?.includes(state.self.name) === true
  const returning = returningTo(state, plan)
  if (returning !== null) {
    turnTo(step, returning, member.peer, message.sequence)
    if (isWanted) returning.heardAt = now
  } else if (message.sequence > 0 && mayReturn(state, plan)) {
    tellElsewhere(step, plan, message.sequence - (message.changes ?? 0), isWanted)
    const note = { plan, sequence: 0, isArmed: false }
    if (isWanted) step.send(member.peer, { type: 'join', isFree: false, returning: note })
  }
}

function tellElsewhere(step: Step, plan: PlanRef, sequence: number, isReturning: boolean): void {
  const { elsewhere } = step.state
  if (elsewhere !== null && samePlan(elsewhere.plan, plan) && (elsewhere.isReturning || !isReturning)) return
  step.state.elsewhere = { plan, isReturning }
  step.emit({ type: 'plan_elsewhere', plan, sequence, isReturning })
}

/**
 * A process that has been in the plan returns only if it was cut off. It has kept its promise, and a decision drops it before a
 * change admits it. So it never votes on a slot for which it has forgotten what it accepted.
 */
function mayReturn(state: CoreState, plan: PlanRef): boolean {
  if (state.plan !== null || state.returning !== null || state.seeking !== null || state.leaving !== null) return false
  const left = leftPlan(state, plan)
  const begun = state.archive.filter((one) => one !== left && one.decisions[0]?.kind === 'start')
  return !begun.some(({ ref }) => ref.number >= plan.number) && (left !== undefined || !state.joinedPlans.has(plan.uid))
}

/**
 * Asks to rejoin a plan that has just ended for this peer, if the plan excluded it while it was cut off. It asks at once, because a peer
 * without a plan may exit.
 */
export function rejoinIfCutOff(step: Step, { ref, log, openSequence }: PlanState): void {
  const [start, last] = [log[0], log.at(-1)]
  if (leftPlan(step.state, ref)?.status !== 'excluded' || !mayReturn(step.state, ref)) return
  if (start?.kind !== 'start' || last === undefined) return
  tellElsewhere(step, ref, openSequence, true)
  onPlanWelcome(step, last.ballot.peer, start)
}

/** Makes a rejoining peer send its further requests to `peer`, which has the decisions before the slot `sequence`. */
export function turnTo({ now }: Step, returning: Returning, peer: PeerId, sequence: number): void {
  returning.known = Math.max(returning.known, sequence)
  if (returning.source === peer) return
  returning.source = peer
  returning.askAt = now
  returning.tries = 0
}

/**
 * Begins this peer's return to a running plan, and asks the driver to prepare for it. `start` is the start of a plan that lacks this peer's
 * name, or has admitted this peer already.
 */
export function onPlanWelcome(step: Step, from: PeerId, start: StartDecision): void {
  const { state, now } = step
  const running = returningTo(state, start.plan)
  if (running !== null) {
    running.heardAt = now
    turnTo(step, running, from, 1)
    return
  }
  const since = leftPlan(state, start.plan)?.decisions.length ?? 0
  if (!mayReturn(state, start.plan) || (since === 0 && isNamed(start.members, state.self))) return
  if (!mayReturnAs(start, state.self.name) || faultOf(start, start.members) !== undefined) {
    step.reject('conflict', from, 'welcome', `a plan that lets ${state.self.name} return`, 'another')
    return
  }
  // An idle leader would start other plans.
  if (state.lead !== null) stepDown(step, 'it returns to a running plan')
  state.campaign = null
  state.electionAt = null
  state.planMax = Math.max(state.planMax, start.plan.number)
  const asking = { source: from, known: 1, heardAt: now, askAt: now, tries: 0 }
  state.returning = { start, releases: [], since, isArmed: false, ...asking }
  step.emit({ type: 'plan_proposed', decision: start, plan: start.plan })
}

/** Notes that the driver has prepared for the plan that this peer wants to rejoin. If it lacks no decision, it asks at once. */
export function onArmedToReturn({ state, now }: Step, plan: PlanRef): void {
  const returning = returningTo(state, plan)
  if (returning === null) return
  returning.isArmed = true
  if (!isBehind(returning)) returning.askAt = now
}

/**
 * Handles a decision of the plan that this peer wants to rejoin, and keeps it if it is the next one. The change that admits this peer makes
 * it a member, and the plan's last decision ends the attempt.
 */
export function takeRejoinDecision(step: Step, returning: Returning, from: PeerId, { decision }: Of<'decision'>): void {
  const { state, now } = step
  const { start, releases } = returning
  const before = releases.at(-1) ?? start
  if (decision.kind === 'start' || slotOf(decision) <= slotOf(before)) return
  if (slotOf(decision) > slotOf(before) + 1) {
    if (!isBehind(returning)) returning.askAt = now
    turnTo(step, returning, from, slotOf(decision) + 1)
    return
  }
  const sequence = before.sequence + (isChange(before) ? 0 : 1)
  const fault = decision.sequence === sequence ? faultOf(decision, before.members) : `sequence ${decision.sequence}`
  if (fault !== undefined) step.reject('conflict', from, 'decision', 'a decision that the policy allows', fault)
  else if (
    decision.kind === 'release' &&
    slotOf(decision) >= returning.since &&
    isNamed(admittedBy(decision), state.self)
  ) {
    if (!samePlan(state.leaderPlan, start.plan)) loseLeader(step, 'it joined a running plan')
    enterLate(step, returning, decision)
    pingPeer(step, from)
  } else if (decision.kind === 'abort' || (decision.sequence >= start.spec.stages.length && !isChange(decision))) {
    const left = leftPlan(state, start.plan)
    if (left === undefined) state.joinedPlans.set(start.plan.uid, false)
    else left.mayReturn = false
    dropReturn(step)
  } else {
    releases.push(decision)
    const chars = decision.reports.reduce((sum, { payload }) => sum + payload.length, 0)
    returning.heardAt = now
    returning.askAt = now + chars / limits.returnCharsPerMs
    returning.tries = 0
  }
}

/**
 * Sends a rejoining peer's next request when it is due, or gives up. It asks for one decision at a time, because all together may not fit
 * into a connection's queue.
 */
export function tickReturning(step: Step): void {
  const { state, now } = step
  const { returning } = state
  if (returning === null) return
  if (state.leaving !== null || now >= givesUpAt(returning)) return dropReturn(step)
  if (now < returning.askAt) return
  const { start, releases, isArmed, source, tries } = returning
  // A large decision may still be on its way.
  const pauses = isBehind(returning) ? Math.min(2 ** (tries + 1), limits.repeatIntervalsMax) : 1
  returning.askAt = now + pauses * pauseMs(start)
  returning.tries = isBehind(returning) ? tries + 1 : 0
  const predecessor = (releases.at(-1) ?? start).members.filter(({ name }) => name === state.self.name)
  const proofs = endedNote(predecessor.filter((one) => hasEndedInTime(state, one)))
  const note = { plan: start.plan, sequence: releases.length + 1, isArmed, ...proofs }
  step.send(source, { type: 'join', isFree: false, returning: note })
  // It needs the leader's clock for its first stage, even if it has promised a higher ballot and can't follow.
  if (state.leader?.peer !== source) pingPeer(step, source)
}

/** The leader forgets an applicant that is silent for as long as a lost member. */
function pauseMs({ spec }: StartDecision): number {
  return Math.min(limits.idleHeartbeatMs, ...spec.stages.map(({ barrier }) => barrier.heartbeatIntervalMs)) / 2
}

function isBehind({ known, releases }: Returning): boolean {
  return releases.length + 1 < known
}

/** The plan has ended, or the name is taken. If the plan wants this peer after all, it begins again. */
function givesUpAt({ start, heardAt }: Returning): number {
  const timers = start.spec.stages.map(({ barrier }) => forSize(barrier, start.members.length))
  const silences = timers.map(({ heartbeatIntervalMs, missedThreshold }) => heartbeatIntervalMs * missedThreshold)
  return heardAt + Math.max(...silences) + limits.returnPatienceMs
}

/** Returns when a peer that wants to rejoin a plan next asks or gives up; null if it doesn't try to rejoin. */
export function returningWakeAt({ state: { returning } }: Step): number | null {
  return returning === null ? null : Math.min(returning.askAt, givesUpAt(returning))
}

/**
 * Answers a peer that wants to rejoin a plan with the next decision that it lacks. Any peer that has the decision sends it. A leader notes
 * the peer as an applicant once it has all decisions and is armed.
 */
export function onReturn(step: Step, member: Member, { plan: ref, sequence, isArmed, ended }: ReturnNote): void {
  const { state } = step
  noteEnded(step, ended ?? [], 'in_time')
  const plan = samePlan(openPlan(state)?.ref ?? null, ref) ? state.plan : null
  const decision = decisionsFor(state, member.peer, ref)[sequence]
  if (decision === undefined) {
    const isReady = isArmed && plan !== null && plan.openSlot > 0 && sequence === plan.openSlot
    if (isReady && state.lead !== null) noteApplicant(step, state.lead, member, false)
    return
  }
  if (state.lead?.applicants.get(member.peer)?.member.incarnation === member.incarnation) {
    noteApplicant(step, state.lead, member, false)
  }
  const startAt = plan === null ? null : announcedStart(plan, decision)
  if (sequence > 0) step.send(member.peer, { type: 'decision', decision, startAt })
  else if (plan !== null) sendWelcome(step, plan, member.peer)
}
