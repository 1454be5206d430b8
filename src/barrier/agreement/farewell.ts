/**
 * A decision needs only a majority, so a member may lack it when the others leave, and could then never learn it. So the leader
 * that made the last decision stays until each member has confirmed it, is gone, or has had the time to come back from an outage.
 * If that leader dies first, the members that have the decision of a plan do so in its place.
 */

import { returningTo, turnTo } from '../group/returning.ts'
import { hasEnded } from '../leadership/ended.ts'
import { limits } from '../limits.ts'
import { isAlive, openPlan, samePlan } from '../membership.ts'
import type { Message } from '../protocol/messages.ts'
import type { PeerId } from '../protocol/plans.ts'
import type { Farewell } from '../state.ts'
import type { Step } from '../step.ts'
import { askDecisions } from './catchup.ts'

/**
 * Tells whether this leaving peer must still wait for members to confirm its last decision. It also drops the members that are gone or out
 * of time, and asks the rest again when that is due.
 */
export function awaitsFarewell(step: Step): boolean {
  const { state, now } = step
  const { peers } = state
  const farewell = dueFarewell(step)
  if (farewell === null) return false
  farewell.awaited = farewell.awaited.filter(
    (one) => now < one.until && isAlive(peers.get(one.peer), one.incarnation) && !hasEnded(state, one),
  )
  if (farewell.maker !== null && peers.get(farewell.maker)?.verdict === 'left') farewell.awaited = []
  if (now >= farewell.askAt) ask(step, farewell)
  return farewell.awaited.length > 0
}

/** Null unless this peer is leaving, and still has members to wait for. */
function dueFarewell({ state: { farewell, leaving } }: Step): Farewell | null {
  if (leaving === null || farewell === null || !(farewell.isInGroup || farewell.isPatient)) return null
  return farewell.awaited.length > 0 ? farewell : null
}

function ask(step: Step, farewell: Farewell): void {
  const message = { type: 'farewell', plan: farewell.plan, sequence: farewell.sequence } as const
  farewell.askAt = step.now + farewell.againMs
  // A leader that answers looks after the others. Asking all of them would cost each member a connection to each.
  const { maker, awaited } = farewell
  const isMakerDue = farewell.asks < limits.farewellMakerAsks && step.state.peers.get(maker ?? '')?.connected === true
  farewell.asks += 1
  for (const { peer } of isMakerDue ? awaited.filter((one) => one.peer === maker) : awaited) {
    if (step.state.peers.get(peer)?.connected === true) step.send(peer, message)
    else step.emit({ type: 'probe', peer })
  }
}

/** Returns when a leaving peer next asks the members to confirm its last decision, or stops waiting; null if it waits for none. */
export function farewellWakeAt(step: Step): number | null {
  const farewell = dueFarewell(step)
  return farewell === null ? null : Math.min(farewell.askAt, ...farewell.awaited.map(({ until }) => until))
}

/**
 * Answers a leaving peer that asks whether this peer has the last decision. A member that lacks the decision requests it, and confirms it
 * when it is asked again.
 */
export function onFarewell(step: Step, from: PeerId, message: Extract<Message, { type: 'farewell' }>): void {
  const plan = openPlan(step.state)
  const returning = returningTo(step.state, message.plan)
  if (returning !== null) turnTo(step, returning, from, message.sequence + 1)
  else if (plan !== null && samePlan(plan.ref, message.plan) && plan.openSlot <= message.sequence) {
    askDecisions(step, plan, from, message.sequence + 1)
  } else step.send(from, { type: 'farewell_reply', plan: message.plan, sequence: message.sequence })
}

/** Stops waiting for a member that confirms the last decision, or for all members if the leader that made it confirms it. */
export function onFarewellReply(step: Step, from: PeerId, message: Extract<Message, { type: 'farewell_reply' }>): void {
  const { farewell } = step.state
  if (farewell?.sequence !== message.sequence || !samePlan(farewell.plan, message.plan)) return
  if (from === farewell.maker) farewell.awaited = []
  else stopAwaiting(step, from)
}

/** Takes a member off the list that this peer waits for before it leaves. The member has the last decision, or its process has ended. */
export function stopAwaiting({ state: { farewell } }: Step, member: PeerId): void {
  if (farewell !== null) farewell.awaited = farewell.awaited.filter(({ peer }) => peer !== member)
}

/** Asks the driver to reconnect to `member`, if this leaving peer waits for it. If its process has ended, its host says so at once. */
export function probeAwaited(step: Step, member: PeerId): void {
  if (dueFarewell(step)?.awaited.some(({ peer }) => peer === member)) step.emit({ type: 'probe', peer: member })
}
