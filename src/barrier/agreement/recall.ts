/**
 * A new leader must carry over a value that may have been chosen. Promises name it only by its ballot, as the value may be
 * large; a leader that lacks it requests it from one of its holders.
 */

import { limits } from '../limits.ts'
import { hasMajority, heartbeatSpec, isMember } from '../membership.ts'
import { compareBallots, sameBallot } from '../protocol/ballot.ts'
import type { Decision } from '../protocol/decisions.ts'
import type { AcceptedNote } from '../protocol/messages.ts'
import type { Ballot, PeerId } from '../protocol/plans.ts'
import { slotOf } from '../protocol/slots.ts'
import type { LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'

/** Returns what the leader of `ballot` has proposed as the plan's next decision; null if this peer doesn't have that proposal. */
export function valueAt(plan: PlanState, ballot: Ballot): Decision | null {
  for (const held of [plan.accepted, plan.known, plan.arming?.proposal ?? null]) {
    if (held !== null && sameBallot(held.ballot, ballot)) return held.decision
  }
  return null
}

/**
 * Stores the value from a voter's promise in `plan.known`, unless that has one of a higher ballot. Each ballot has only one value, so a
 * late answer is as good as any.
 */
export function learnValue(plan: PlanState, note: AcceptedNote | null): void {
  if (note === null || note.decision === null || slotOf(note.decision) !== plan.openSlot) return
  const { ballot, decision } = note
  if (plan.known === null || compareBallots(ballot, plan.known.ballot) > 0) plan.known = { ballot, decision }
}

/**
 * Leader: requests the value of `ballot` from a voter that has accepted it, and from the next one if the last took too long. Returns true
 * while an answer may come; false after `recallsMax` voters, or if none is left.
 */
export function recall(step: Step, plan: PlanState, lead: LeaderState, ballot: Ballot): boolean {
  const { state, now } = step
  const before = lead.recall !== null && sameBallot(lead.recall.ballot, ballot) ? lead.recall : null
  const asked = new Set(before?.asked)
  const alive = holders(step, plan, lead, ballot)
  const open = alive.filter((peer) => !asked.has(peer))
  const next = open.find((peer) => isConnected(step, peer)) ?? open[0]
  const mayAnswer = before !== null && now < before.until && alive.includes(before.from)
  if (mayAnswer && (next === undefined || isConnected(step, before.from))) return true
  if (next === undefined || asked.size >= limits.recallsMax) return false
  const waitMs = before === null ? heartbeatSpec(state).heartbeatIntervalMs : 2 * before.waitMs
  lead.recall = { ballot, asked: asked.add(next), from: next, until: now + waitMs, waitMs }
  const { ref, openSlot } = plan
  step.send(next, { type: 'vote', ballot: lead.ballot, plan: ref, sequence: openSlot, inFull: true })
  return true
}

/**
 * Leader: forgets the promises of the voters that hold the value of `ballot`, if the other voters are a majority, and returns true. That
 * majority hasn't accepted the value, so it wasn't chosen at that ballot. A holder whose large messages are lost could otherwise keep every
 * leader from proposing.
 */
export function doWithoutHolders(plan: PlanState, lead: LeaderState, ballot: Ballot): boolean {
  const others = new Map([...lead.promises].filter(([peer]) => !hasAccepted(plan, lead, peer, ballot)))
  const voters = plan.members.map(({ peer }) => peer)
  if (!hasMajority(voters, others)) return false
  lead.promises = others
  return true
}

/** True if the peer's promise said that it had accepted the value of `ballot`. */
export function hasAccepted(plan: PlanState, lead: LeaderState, peer: PeerId, ballot: Ballot): boolean {
  const accepted = lead.promises.get(peer)
  return accepted?.sequence === plan.openSlot && sameBallot(accepted.ballot, ballot)
}

function holders({ state }: Step, plan: PlanState, lead: LeaderState, ballot: Ballot): PeerId[] {
  return [...lead.promises.keys()].filter((peer) => {
    const isAlive = state.peers.get(peer)?.verdict === 'alive' && isMember(state, plan.members, peer)
    return isAlive && hasAccepted(plan, lead, peer, ballot)
  })
}

function isConnected({ state }: Step, peer: PeerId): boolean {
  return state.peers.get(peer)?.connected ?? false
}
