/**
 * A barrier waits for its messages, and not for a ping. If a path loses large packets, a member stays in contact with the leader while its
 * report or a decision never arrives. The leader gives up on it after 60 s without progress.
 *
 * That time only counts while the member is heard, and no such message of any member moves: this one may be waiting behind the others, in
 * the leader's queue or on its link. There are only so many of them, so the wait ends.
 */

import { limits } from '../limits.ts'
import { attendees, heartbeatSpec, isMember, openPlan, samePlan, silenceMs } from '../membership.ts'
import { majorityOf } from '../plan/policy.ts'
import type { PathFault } from '../protocol/endings.ts'
import type { Message } from '../protocol/messages.ts'
import type { PeerId } from '../protocol/plans.ts'
import type { CoreState, LeaderState, Overdue, PeerState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { pingPeer } from './following.ts'
import { lostAfterMs, queriesMax } from './silence.ts'

type Ping = Extract<Message, { type: 'ping' }>
type Need = Pick<Overdue, 'message' | 'slot'>

/** Returns how long a message may make no progress: 60 s, or longer if the barrier waits longer for a silent member. */
function stuckMs(state: CoreState, plan: PlanState): number {
  const queriesMs = queriesMax(state) * heartbeatSpec(state).queryTimeoutMs
  return Math.max(limits.stuckMs, lostAfterMs(plan), silenceMs(state) + queriesMs)
}

/** Leader: notes that a report, an accept or a piece of a slow message has come from a member. */
export function noteMoved({ state, now }: Step, from: PeerId): void {
  const { lead, plan } = state
  if (lead === null || plan === null) return
  lead.movedAt = now
  lead.stuck.delete(from)
  plan.overdue.delete(from)
}

/** Handles a piece of a slow message. The sender's pings or pongs wait behind that message, so the piece stands for them. */
export function onReceiving(step: Step, from: PeerId): void {
  const { state, now } = step
  const plan = openPlan(state)
  state.received = { from, at: now }
  if (state.leader?.peer === from) state.leaderHeardAt = now
  if (plan === null || !isMember(state, attendees(plan), from)) return
  // A member may send its report again, and such copies must not keep the barrier open.
  if (plan.reports.get(plan.openSequence)?.has(from) !== true) noteMoved(step, from)
  // This peer may have lost its leader for the pongs that wait, and that leader must still hear of the progress.
  if (state.leader === null && state.silentLeader !== null) pingPeer(step, state.silentLeader.peer)
}

/**
 * Leader: checks whether a member that it has just heard still owes or lacks a message, and gives up on it if that has taken too long. Call
 * it after each message and each new connection. Only a `ping` says how far the member is.
 */
export function watchProgress(step: Step, known: PeerState, ping: Ping | null): void {
  const { state, now } = step
  const { lead } = state
  const plan = openPlan(state)
  const { peer } = known.member
  if (ping !== null) known.pingedAt = now
  if (lead === null || plan === null || plan.gone.has(peer) || !isMember(state, attendees(plan), peer)) return
  if (ping === null && now - Math.max(known.pingedAt, lead.electedAt) < silenceMs(state)) return

  const before = plan.overdue.get(peer)
  const need = ping === null ? (before ?? { message: 'ping', slot: 0 }) : needOf(plan, lead, peer, ping)
  // Even a spare copy for another member may be ahead in the leader's queue.
  if (ping?.receivedMs !== undefined) lead.movedAt = Math.max(lead.movedAt, now - ping.receivedMs)

  const limitMs = stuckMs(state, plan)
  const isSame = before?.message === need?.message && before?.slot === need?.slot
  if (!isSame) lead.stuck.delete(peer)
  if (need === null) return void plan.overdue.delete(peer)
  if (lead.stuck.has(peer)) return

  const forMs = before !== undefined && isSame ? stuckFor(before, now, lead.movedAt, limitMs) : 0
  plan.overdue.set(peer, { message: need.message, slot: need.slot, forMs, at: now })
  if (forMs >= limitMs) lead.stuck.add(peer)
}

/** Returns the message that the barrier needs from or for the sender of a ping; null if there is none. */
function needOf(plan: PlanState, lead: LeaderState, peer: PeerId, ping: Ping): Need | null {
  const isBound = samePlan(plan.ref, ping.plan)
  const slot = isBound ? ping.sequence : 0
  if (slot < plan.openSlot) return { message: 'decision', slot }
  if (slot > plan.openSlot) return null

  if (lead.proposal !== null) {
    // A member that has the start may still be preparing for the plan.
    const hasProposal = lead.accepts.has(peer) || (slot === 0 && isBound)
    return hasProposal ? null : { message: 'decision', slot }
  }
  const isHeld = plan.reports.get(plan.openSequence)?.has(peer) === true
  return ping.isReady === true && !isHeld ? { message: 'report', slot } : null
}

/** Returns for how long the message has made no progress, now that its member is heard again. */
function stuckFor({ forMs, at }: Overdue, now: number, movedAt: number, limitMs: number): number {
  // Another leader may have had it since.
  if (now - at > limitMs) return 0
  return Math.min(now - movedAt, forMs + Math.min(now - at, limits.stuckGapShare * limitMs))
}

/** Leader: returns the evidence against the path to a member that it has given up for a stuck message. */
export function stuckPath(state: CoreState, plan: PlanState, peer: PeerId): PathFault {
  const { message = 'ping', forMs = 0 } = plan.overdue.get(peer) ?? {}
  const largePackets = state.peers.get(peer)?.largePackets ?? null
  return {
    leader: state.self.name,
    stuck: { message, forMs: Math.round(forMs) },
    ...(largePackets && { largePackets }),
  }
}

/**
 * Leader: returns the members whose messages are stuck, if it has given up on one of them and the rest is no majority. Its own host is then
 * the likely cause, and it can't get a decision through. Otherwise the list is empty.
 */
export function blockingMembers(state: CoreState, plan: PlanState, lead: LeaderState): PeerId[] {
  if (lead.stuck.size === 0) return []
  // Their times end one after the other.
  const suspectMs = stuckMs(state, plan) / 2
  const present = plan.members.flatMap(({ peer }) => {
    const isHere = peer === state.self.peer || (state.peers.get(peer)?.verdict === 'alive' && !plan.gone.has(peer))
    return isHere ? peer : []
  })
  const blocking = present.filter((peer) => (plan.overdue.get(peer)?.forMs ?? 0) >= suspectMs)
  const isBlocked = present.length - blocking.length < majorityOf(plan.members.length)
  return isBlocked && blocking.some((peer) => lead.stuck.has(peer)) ? blocking : []
}
