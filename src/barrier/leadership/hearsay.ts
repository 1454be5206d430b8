/** What members tell each other about those that don't answer. It only explains a loss or a wait, and never causes one. */

import { limits } from '../limits.ts'
import { heartbeatSpec, openPlan, samePlan, silenceMs } from '../membership.ts'
import { isLarge } from '../pace.ts'
import { packMembers, unpackMembers } from '../plan/packed-members.ts'
import type { Message, SilentMember } from '../protocol/messages.ts'
import type { PeerId } from '../protocol/plans.ts'
import type { CoreState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>
type Moment = Pick<Step, 'state' | 'now'>

function silentOf({ digest }: PlanState): readonly SilentMember[] {
  return digest?.digest.silent?.slice(0, limits.secondOpinionMembersMax) ?? []
}

/**
 * Member of a large run: queries the members that don't answer the leader, if this peer is among the first of `successors`. In a small run,
 * a member without a leader soon asks everybody for a vote, and so is heard anyway.
 */
export function querySilent(step: Step, plan: PlanState, successors: () => readonly PeerId[]): void {
  const { state } = step
  const silent = silentOf(plan).map(({ peer }) => peer)
  if (silent.length === 0 || !isLarge(state)) return
  const askers = successors().filter((peer) => !silent.includes(peer))
  if (!askers.slice(0, limits.secondOpinions).includes(state.self.peer)) return

  state.nonce += 1
  step.sendEach(silent, { type: 'query', nonce: state.nonce })
}

/** Returns the part of a ping that names the members which this peer has heard in the second half of their silence towards the leader. */
export function hearsNote({ state, now }: Moment, plan: PlanState): Pick<Of<'ping'>, 'hears'> {
  const hears = silentOf(plan).flatMap(({ peer, forMs }) => {
    const known = state.peers.get(peer)
    return known?.hasSpoken === true && now - known.lastHeardAt < forMs / 2 ? peer : []
  })
  return hears.length === 0 ? {} : { hears }
}

/** Leader: notes that the sender of a ping hears members that are silent here. */
export function noteHeard({ state, now }: Moment, { hears = [] }: Of<'ping'>): void {
  for (const peer of hears) {
    const known = state.peers.get(peer)
    if (known !== undefined && now - known.lastHeardAt >= silenceMs(state)) known.isHeardByOthers = true
  }
}

/** Candidate: notes that it asks all members for a pre-vote. Returns the part of that message which names those that haven't answered. */
export function noteAsked(moment: Moment, plan: PlanState): Pick<Of<'prevote'>, 'unanswered'> {
  const { state, now } = moment
  const unanswered = new Set<PeerId>()
  for (const { peer } of plan.members) {
    const known = state.peers.get(peer)
    if (known === undefined) continue
    // This peer has had a leader since its last question.
    if (known.unansweredSince === null || known.unansweredSince < state.leaderlessSince) known.unansweredSince = now
    if (hasIgnoredThisPeer(moment, peer)) unanswered.add(peer)
  }
  plan.unanswered = unanswered
  const isTold = isLarge(state) && plan.group === null && unanswered.size > 0
  return isTold ? { unanswered: packMembers(plan, unanswered) } : {}
}

/** Voter: keeps whom a candidate of its plan doesn't hear. */
export function noteUnanswered(state: CoreState, { plan: ref, unanswered = '' }: Of<'prevote'>): void {
  const plan = openPlan(state)
  if (plan === null || state.leader !== null || !samePlan(plan.ref, ref)) return
  plan.unanswered = new Set(unanswered === '' ? [] : unpackMembers(plan, unanswered).map(({ peer }) => peer))
}

/** Tells whether a member doesn't answer the candidates, while this peer has no leader. A dead connection may look open for a minute. */
export function isUnanswering(moment: Moment, plan: PlanState, peer: PeerId): boolean {
  const { state, now } = moment
  const heardAt = state.peers.get(peer)?.lastHeardAt ?? Number.NEGATIVE_INFINITY
  const isTold = plan.unanswered.has(peer) && now - Math.max(heardAt, state.leaderlessSince) >= silenceMs(state)
  return isTold || hasIgnoredThisPeer(moment, peer)
}

/** It has had the time of a query to answer, and was silent before. */
function hasIgnoredThisPeer({ state, now }: Moment, peer: PeerId): boolean {
  const known = state.peers.get(peer)
  if (known?.unansweredSince == null || known.unansweredSince < state.leaderlessSince) return false
  return (
    now - known.unansweredSince >= heartbeatSpec(state).queryTimeoutMs && now - known.lastHeardAt >= silenceMs(state)
  )
}
