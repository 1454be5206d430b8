/** Aborting: the leader hears of a request, and stops the members first, so that its decision has their work. */

import { hasEnded } from '../leadership/ended.ts'
import { pingPeer } from '../leadership/following.ts'
import { isSilent } from '../leadership/silence.ts'
import { limits } from '../limits.ts'
import { isMember, openPlan, samePlan, showPlan, silenceMs } from '../membership.ts'
import { abortPaced } from '../pace.ts'
import type { Exclusion } from '../protocol/decisions.ts'
import type { Ending } from '../protocol/endings.ts'
import type { Message } from '../protocol/messages.ts'
import type { Member, PeerId, PlanRef } from '../protocol/plans.ts'
import type { Aborting, CoreState, LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { awaitsEditions, wantedEditions } from './collecting.ts'
import type { Standing } from './policy.ts'
import { unreportedMembers } from './unreported.ts'

type Stop = Extract<Message, { type: 'stop' }>

/**
 * Requests the abort of a plan: notes the reason, and a follower passes it on to the leader. `wanted` is the plan to abort, which this peer
 * may not know of yet; null means the running one.
 */
export function askAbort(step: Step, ending: Ending, wanted: PlanRef | null = null): void {
  const { state } = step
  const plan = openPlan(state)
  if (plan !== null && (wanted === null || samePlan(plan.ref, wanted))) plan.abortReason ??= ending
  const target = wanted ?? plan?.ref ?? state.leaderPlan
  if (state.lead === null && state.leader !== null && target !== null) {
    step.send(state.leader.peer, { type: 'abort_request', plan: target, ending })
  }
}

/** Notes another peer's reason to abort the open plan, which a leader then acts on. Rejects a request for another plan. */
export function onAbortRequest(step: Step, from: PeerId, message: Extract<Message, { type: 'abort_request' }>): void {
  const plan = openPlan(step.state)
  if (plan === null || !samePlan(plan.ref, message.plan)) {
    step.reject('stale_plan', from, 'abort_request', showPlan(plan?.ref ?? null), showPlan(message.plan))
  } else plan.abortReason ??= message.ending
}

/** Leader: returns the state of an abort that begins now. */
export function newAborting(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
  { ending, excluded }: { readonly ending: Ending; readonly excluded: readonly Exclusion[] },
): Aborting {
  const { state, now } = step
  const digest = plan.digest?.digest
  const missed = new Set([...(digest?.dead ?? []), ...(digest?.silent ?? []).map(({ peer }) => peer)])
  const silent = plan.members.filter(({ peer }) => {
    const known = state.peers.get(peer)
    if (known === undefined) return false
    // Members don't talk to a leader before its election, so a new one relies on the last digest of its predecessor.
    const isUnheard = now - Math.max(known.silentSince, lead.electedAt) >= silenceMs(state)
    return isUnheard || (missed.has(peer) && isSilent(step, known))
  })
  const until = now + abortPaced(state, limits.stopMs)
  return { ending, excluded, since: now, silent: new Set(silent.map(({ peer }) => peer)), until, stopAt: now }
}

/**
 * Leader: tells the members to stop before an abort. Returns true while it waits for their final reports, and then for the partial results
 * (editions) of those that have given none.
 */
export function awaitsWork(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
  aborting: Aborting,
  standings: readonly Standing[],
): boolean {
  const { state, now } = step
  if (!plan.editions.areKept) return false
  const order = { sequence: plan.openSequence, ending: aborting.ending }
  stopStage(step, plan, order.ending)

  const connected = new Set(plan.members.filter((one) => isConnected(state, plan, one)).map(({ peer }) => peer))
  const mayAnswer = (peer: PeerId): boolean => {
    const isStillSilent = aborting.silent.has(peer) && (state.peers.get(peer)?.lastHeardAt ?? now) < aborting.since
    return connected.has(peer) && !isStillSilent && !lead.stuck.has(peer)
  }
  // A leader that is leaving must decide before that, because the others may be leaving too.
  const until = Math.min(aborting.until, (state.leaving?.since ?? aborting.until) + limits.leaveWaitMs)
  if (now < until && unreportedMembers(state, plan).some(({ peer }) => mayAnswer(peer))) {
    lead.recheckAt = until
    // The answers would be outdated by then.
    lead.collection = null
  } else {
    const witnesses = standings.filter(({ peer }) => mayAnswer(peer))
    if (!awaitsEditions(step, plan, lead, witnesses, wantedEditions(plan))) return false
  }

  if (now >= aborting.stopAt) {
    aborting.stopAt = now + limits.stopAgainMs * Math.max(1, plan.members.length / limits.usualPaceMax)
    step.sendEach(connected, { type: 'stop', ballot: lead.ballot, plan: plan.ref, ...order })
    stayForDecision(step, plan)
  }
  // Most members may lack CPU time just now. If this leader stepped down for their silence, the reports that it has would be lost.
  if (lead.deafSince !== null) lead.deafSince = aborting.stopAt
  lead.recheckAt = Math.min(lead.recheckAt ?? aborting.stopAt, aborting.stopAt)
  return true
}

/** Tells whether the member is still in the plan, and its connection is open. It may be silent. */
function isConnected(state: CoreState, plan: PlanState, member: Member): boolean {
  const { peer } = member
  if (peer === state.self.peer) return true
  const isOut = plan.gone.has(peer) || !isMember(state, plan.members, peer) || hasEnded(state, member)
  return !isOut && state.peers.get(peer)?.connected === true
}

/** Member: obeys the leader's order to stop, unless it is about an earlier stage. If no stage runs here, a ping confirms that at once. */
export function onStop(step: Step, plan: PlanState, from: PeerId, { sequence, ending }: Stop): void {
  if (plan.position > sequence) return
  stopStage(step, plan, ending)
  stayForDecision(step, plan)
  if (!plan.running) pingPeer(step, from)
}

/** Leader: takes note of a member that says that it has stopped for an abort. The plan can't go on with it. */
export function noteStopped(plan: PlanState, from: PeerId, ending: Ending | undefined): void {
  if (ending === undefined) return
  plan.abortReason ??= ending
  plan.stopped.add(from)
}

/** Returns how long a peer that was asked to abort waits for the decision, or for a sign of a leader that is collecting. */
export function stopAloneMs(state: CoreState): number {
  return abortPaced(state, limits.stopAloneMs) + state.crowd.connectMs
}

/** Keeps a peer that was asked to abort in its plan, because a leader is collecting the members' work. */
function stayForDecision({ state, now }: Step, { wantedStop }: PlanState): void {
  if (wantedStop !== null) wantedStop.dueAt = now + stopAloneMs(state)
}

/**
 * Ends this peer's work in the plan, unless its driver keeps no partial results (editions). The abort isn't decided yet, and its leader may
 * die first. So each ready report of a stopped member carries the reason, and a leader that counts such a report aborts too. Otherwise
 * `best_effort` would release a stage that was cut short.
 */
export function stopStage(step: Step, plan: PlanState, ending: Ending): void {
  if (!plan.editions.areKept || plan.isStopped) return
  plan.isStopped = true
  plan.abortReason ??= ending
  emitStop(step, plan)
}

/**
 * Tells the driver to stop the running stage, if this peer was stopped. A stopped member that is behind also stops each later
 * stage, as soon as it gets there.
 */
export function emitStop(step: Step, { ref, position, running, isStopped, abortReason }: PlanState): void {
  if (!isStopped || !running || abortReason === null) return
  step.emit({ type: 'stop_stage', plan: ref, sequence: position, ending: abortReason })
}
