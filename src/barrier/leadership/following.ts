/** The leader that this peer follows, and the ballot that it promised. */

import { assert } from '../assert.ts'
import { isNamed } from '../invariants.ts'
import { limits } from '../limits.ts'
import { electorate, heartbeatSpec, nameOf, openPlan, ownStageNote, stoppedNote } from '../membership.ts'
import { isLarge, turnMs } from '../pace.ts'
import { compareBallots, sameBallot, showBallot } from '../protocol/ballot.ts'
import type { Message } from '../protocol/messages.ts'
import type { Ballot, Member, PeerId } from '../protocol/plans.ts'
import type { CoreState } from '../state.ts'
import type { Step } from '../step.ts'
import { hearsNote } from './hearsay.ts'

/**
 * Makes this peer follow the leader of `ballot`, and returns true. Returns false instead if the ballot is older than this peer's promise.
 * If that leader fell silent or disconnected and hasn't answered a ping since, it returns true without following it.
 */
export function follow(step: Step, ballot: Ballot): boolean {
  const { state, now } = step
  sawTerm(step, ballot)
  if (compareBallots(ballot, state.promised) < 0) return false
  if (state.leader !== null && sameBallot(state.leader, ballot)) return true
  if (state.silentLeader !== null && sameBallot(state.silentLeader, ballot)) return true
  if (state.lead !== null) stepDown(step, `${nameOf(state, ballot.peer)} leads`)
  if (state.leader !== null) loseLeader(step, `${nameOf(state, ballot.peer)} leads`)
  promise(step, ballot)
  state.campaign = null
  state.electionAt = null
  state.failedCampaigns = 0
  state.leader = ballot
  state.leaderHeardAt = now
  measureClock(state, now)
  step.emit({ type: 'leader_elected', ballot, name: nameOf(state, ballot.peer) })
  return true
}

/** Schedules a few quick pings that measure the offset to the leader's clock. The fastest round trip counts. */
export function measureClock(state: CoreState, now: number): void {
  state.pingAt = now
  state.quickPings = limits.quickPings
}

/** Gives up the lead (leader -> follower). The caller schedules an election. */
export function stepDown(step: Step, reason: string): void {
  step.state.lead = null
  loseLeader(step, reason)
}

/** Stops following the leader. The caller schedules an election. */
export function loseLeader(step: Step, reason: string): void {
  const { state, now } = step
  const { leader } = state
  if (leader === null) return
  state.leader = null
  state.leaderPlan = null
  state.leaderlessSince = now
  step.emit({ type: 'leader_lost', ballot: leader, name: nameOf(state, leader.peer), reason })
}

/**
 * Sets when this peer stands for election, `headStartMs` from now at the earliest. The first in line stands at once, the others after their
 * turn and a short random wait, so that candidates rarely collide.
 */
export function scheduleElection(step: Step, headStartMs = 0): void {
  const { state, now, dice } = step
  const place = Math.min(placeInLine(state), limits.electionTurnsMax)
  const waitMs = place === 0 ? 0 : place * limits.electionTurnMs + dice * limits.electionSpreadMs
  state.electionAt = now + headStartMs + waitMs
}

/**
 * Returns when this peer stands for election: at `electionAt`, but in a large run or on a crowded host one delay later for each connected
 * voter with a lower peer ID. The delay lets that voter reach all others. If many did that at once, no handshake would end in time, so
 * nobody would hear a leader, and still more peers would stand.
 */
export function standsAt(state: CoreState, electionAt: number): number {
  const crowdMs = state.crowd.connectMs * (state.promised.term === 0 ? limits.crowdMeetingTurns : 1)
  const eachMs = Math.max(crowdMs, turnMs(state))
  return eachMs === 0 ? electionAt : electionAt + placeInLine(state) * eachMs
}

/** Returns the voters that stand for election first if the leader is lost, in order. This peer may be one of them, unless it leads. */
export function firstInLine(state: CoreState): PeerId[] {
  const { self, leader, peers } = state
  const plan = openPlan(state)
  const mayStand = (peer: PeerId): boolean => {
    if (peer === self.peer) return state.leaving === null
    const known = peers.get(peer)
    if (known?.connected !== true || known.verdict !== 'alive') return false
    return plan === null || (isNamed(plan.members, known.member) && !plan.gone.has(peer))
  }
  const line = electorate(state).filter((peer) => peer !== leader?.peer && mayStand(peer))
  return line.sort().slice(0, limits.successors)
}

/**
 * Returns the member that a leader hands the lead over to: the first of `members`. In a large run it is the one with the lowest peer ID,
 * because only the first candidates have a link to all others.
 */
export function handoverTarget(state: CoreState, members: readonly Member[]): Member | undefined {
  return isLarge(state) ? members.toSorted((a, b) => (a.peer < b.peer ? -1 : 1))[0] : members[0]
}

/** How many connected voters come before this peer. All peers use the same order. */
function placeInLine(state: CoreState): number {
  return electorate(state).filter((peer) => peer < state.self.peer && state.peers.get(peer)?.connected).length
}

/**
 * Tells whether no connected voter comes before this peer in the order of candidates. It is called for each peer that is met, so it stops
 * at the first such voter.
 */
export function isFirstInLine(state: CoreState): boolean {
  if (openPlan(state) !== null) return placeInLine(state) === 0
  for (const [peer, { connected, verdict }] of state.peers) {
    if (connected && verdict !== 'left' && peer < state.self.peer) return false
  }
  return true
}

/** Tells the sender of an outdated ballot which one this peer has promised. */
export function rejectBallot(step: Step, from: PeerId, ballot: Ballot, type: Message['type']): void {
  const { promised } = step.state
  step.send(from, { type: 'reject', ballot, promised })
  step.reject('stale_term', from, type, showBallot(promised), showBallot(ballot))
}

/** Sends a ping that says how far this peer is in its plan and its stage. A leader answers with a pong. */
export function pingPeer(step: Step, to: PeerId): void {
  const { state, now } = step
  const plan = openPlan(state)
  const { planMax } = state
  const sequence = plan?.openSlot ?? 0
  const stage = plan === null ? undefined : ownStageNote(plan, now)
  const echo = plan?.lease == null ? null : state.echo
  const receivedMs = now - (state.received?.at ?? Number.NEGATIVE_INFINITY)
  step.send(to, {
    type: 'ping',
    sentAt: now,
    plan: state.plan?.ref ?? null,
    sequence,
    planMax,
    ...(stage && { stage }),
    ...(echo && { echo }),
    ...(plan !== null && !plan.running && stoppedNote(plan)),
    ...(plan?.reports.get(plan.openSequence)?.has(state.self.peer) && { isReady: true }),
    ...(receivedMs < limits.stuckMs && { receivedMs }),
    ...(plan !== null && hearsNote(step, plan)),
  })
}

/** Records this peer's promise to accept nothing below `ballot`. It sends nothing, and throws if the promise would fall. */
export function promise(step: Step, ballot: Ballot): void {
  assert(compareBallots(ballot, step.state.promised) >= 0, 'B1 a promise never falls')
  step.state.promised = ballot
  sawTerm(step, ballot)
}

/** Raises the highest term that this peer has heard of to that of `ballot`, so that its next candidacy uses a higher one. */
export function sawTerm(step: Step, ballot: Ballot): void {
  step.state.termSeen = Math.max(step.state.termSeen, ballot.term)
}

/** Tells whether this peer leads, or has a leader that is connected and was heard recently. */
export function hasLiveLeader(step: Step): boolean {
  const { state, now } = step
  if (state.lead !== null) return true
  if (state.leader === null) return false
  const spec = heartbeatSpec(state)
  const fresh = spec.heartbeatIntervalMs * Math.max(1, spec.missedThreshold - 1)
  const connected = state.peers.get(state.leader.peer)?.connected ?? false
  return connected && now - state.leaderHeardAt < fresh
}
