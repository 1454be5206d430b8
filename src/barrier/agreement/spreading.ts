/**
 * A large proposal spreads along a binary tree: when a member has accepted it, the leader asks that member to pass it on to two more.
 * Only the leader keeps track. To the agreement this is a slow network, because nobody accepts without the whole value.
 */

import { limits } from '../limits.ts'
import { attendees, isAlive, silenceMs } from '../membership.ts'
import { isLarge, turnMs } from '../pace.ts'
import type { Decision } from '../protocol/decisions.ts'
import { memberOf } from '../protocol/members.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import { slotOf } from '../protocol/slots.ts'
import type { LeaderState, PlanState, Spread } from '../state.ts'
import type { Step } from '../step.ts'

/**
 * Returns the state in which a leader tracks how members pass on a large proposal to each other. Null for a start, a small proposal or few
 * members: the leader then sends it to everybody. `holders` already have the value, and only get a reminder.
 */
export function newSpread(step: Step, plan: PlanState, decision: Decision, holders: readonly PeerId[]): Spread | null {
  if (decision.kind === 'start' || attendees(plan).length <= 1 + limits.spreadCopies) return null
  const listsChars = attendees(plan).length * limits.memberChars
  const chars = decision.reports.reduce((sum, { payload }) => sum + payload.length, listsChars)
  if (chars <= limits.directCharsMax) return null
  const { state, now } = step
  return {
    decision,
    chars,
    isDirect: isCheaperDirect(step, plan, chars),
    connectMs: Math.max(state.crowd.connectMs, turnMs(state) / 2),
    tree: new Map(),
    deliveries: new Map(holders.map((peer) => [peer, { from: state.self.peer, at: now, tries: 0 }])),
    underWay: new Set(holders.filter((peer) => peer !== state.self.peer)),
    copies: new Map(),
    hops: { count: 0, ms: 0 },
    movedAt: now,
    stalls: 0,
    patience: 1,
    isOver: false,
  }
}

/** Members on the leader's crowded host share its cores, so a tree saves no time there. Its links would cost a handshake each. */
function isCheaperDirect(step: Step, plan: PlanState, chars: number): boolean {
  const { crowd, self } = step.state
  const members = attendees(plan).filter((member) => isPresent(step, plan, member))
  if (crowd.connectMs === 0 || chars * members.length > limits.crowdDirectCharsMax) return false
  const near = new Set([self.peer, ...crowd.peers])
  return members.every(({ peer }) => near.has(peer))
}

/** Leader: notes that `peer` has accepted a large proposal, and asks it to pass the value on to its children in the tree. */
export function onHolder(step: Step, lead: LeaderState, peer: PeerId): void {
  const { spread } = lead
  if (spread === null || spread.isOver) return
  const delivery = spread.deliveries.get(peer)
  if (delivery?.tries === 1) spread.hops = { count: spread.hops.count + 1, ms: spread.hops.ms + step.now - delivery.at }
  spread.underWay.delete(peer)
  spread.movedAt = step.now
  // Among hundreds of members, a few slow ones don't show that the tree has failed.
  if (isLarge(step.state)) spread.stalls = 0
  passOn(step, lead, spread, peer)
}

/**
 * Leader: keeps a large proposal moving, with a new tree for the members that lack it whenever it has stalled. Returns false once there is
 * nothing left to try.
 */
export function keepSpreading(step: Step, plan: PlanState, lead: LeaderState, spread: Spread): boolean {
  if (isMoving(step, plan, spread)) {
    if (step.now < stallsAt(spread)) return true
    spread.stalls += 1
    if (isLarge(step.state)) spread.patience = Math.min(2 * spread.patience, limits.spreadPatienceMax)
    if (spread.stalls >= limits.spreadStallsMax) return sendInBatches(step, plan, lead, spread)
  }
  return moveOn(step, plan, lead, spread) || sendInBatches(step, plan, lead, spread)
}

function moveOn(step: Step, plan: PlanState, lead: LeaderState, spread: Spread): boolean {
  while (planTree(step, plan, lead, spread)) if (isMoving(step, plan, spread)) return true
  return false
}

/** The tree has failed. If the rest all asked the leader at once, it would lack the memory for their copies, and miss its heartbeats. */
function sendInBatches(step: Step, plan: PlanState, lead: LeaderState, spread: Spread): boolean {
  const rest = attendees(plan).filter((member) => !lead.accepts.has(member.peer) && isPresent(step, plan, member))
  if (rest.length <= batchOf(spread)) return false

  spread.isDirect = true
  spread.stalls = 0
  return moveOn(step, plan, lead, spread)
}

/** How many copies the leader sends at once. */
function batchOf({ chars }: Spread): number {
  return Math.max(1, Math.floor(limits.crowdDirectCharsMax / chars))
}

/**
 * Returns when the leader stops waiting for the copies of a large proposal that are under way. It waits longer if none of several has
 * arrived, because the network is probably slow.
 */
export function stallsAt(spread: Spread): number {
  const expectedMs = limits.spreadPatienceMs + spread.chars / limits.spreadCharsPerMs
  const isUnknown = spread.hops.count === 0 && spread.underWay.size > 1
  const waitMs = isUnknown ? expectedMs * limits.spreadFirstPatience : Math.max(expectedMs, 2 * hopMs(spread))
  return spread.movedAt + spread.patience * (waitMs + spread.connectMs)
}

/** Returns the mean time from the request for a copy of a proposal to the accept of its receiver; 0 before the first. */
export function hopMs({ hops }: Spread): number {
  return hops.ms / Math.max(1, hops.count)
}

/** Tells whether a member is connected, still in the plan and recently heard. The leader waits only for such members. */
export function isPresent({ state, now }: Step, plan: PlanState, { peer, incarnation }: Member): boolean {
  if (peer === state.self.peer) return true
  const known = state.peers.get(peer)
  if (known === undefined || !known.connected || plan.gone.has(peer)) return false
  return isAlive(known, incarnation) && now - known.silentSince < silenceMs(state)
}

/** A copy is under way between two members that are both present. */
function isMoving(step: Step, plan: PlanState, { underWay, deliveries }: Spread): boolean {
  return attendees(plan).some((to) => {
    if (!underWay.has(to.peer) || !isPresent(step, plan, to)) return false
    const from = memberOf(attendees(plan), deliveries.get(to.peer)?.from ?? '')
    return from !== undefined && isPresent(step, plan, from)
  })
}

/**
 * The roots are the holders that have sent the fewest copies, and doubtful members come last. Otherwise members keep their order, so
 * each barrier uses the same connections. False if nobody is left to try.
 */
function planTree(step: Step, plan: PlanState, lead: LeaderState, spread: Spread): boolean {
  const { state, now } = step
  const present = new Set(
    attendees(plan)
      .filter((member) => isPresent(step, plan, member))
      .map(({ peer }) => peer),
  )
  const tries = (peer: PeerId): number => spread.deliveries.get(peer)?.tries ?? 0
  const copies = (peer: PeerId): number => spread.copies.get(peer) ?? 0
  const ready = plan.reports.get(plan.openSequence)
  const doubt = (peer: PeerId): number => (!present.has(peer) ? 3 : tries(peer) > 0 ? 2 : ready?.has(peer) ? 0 : 1)
  const isPassedOn = (peer: PeerId): boolean => spread.deliveries.get(peer)?.from !== state.self.peer
  // Another copy helps only if the sender may have failed. A silent member gets one, which it finds if it was only suspended.
  const passedTriesMax = spread.isDirect ? Number.POSITIVE_INFINITY : limits.spreadTriesMax
  const triesMax = (peer: PeerId): number => (present.has(peer) && isPassedOn(peer) ? passedTriesMax : 1)
  const lacking = attendees(plan)
    .map(({ peer }) => peer)
    .filter((peer) => !lead.accepts.has(peer) && state.peers.get(peer)?.connected && tries(peer) < triesMax(peer))
    .sort((a, b) => doubt(a) - doubt(b))
  const holders = [...present].filter((peer) => lead.accepts.has(peer))
  const fewest = Math.min(...holders.map(copies))
  const roots = spread.isDirect ? [state.self.peer] : holders.filter((peer) => copies(peer) === fewest)
  const width = spread.isDirect ? batchOf(spread) : limits.spreadCopies
  const senders = spread.isDirect ? roots : [...roots, ...lacking]
  spread.tree = new Map(senders.map((peer, at) => [peer, lacking.slice(at * width, (at + 1) * width)]))
  spread.underWay.clear()
  spread.movedAt = now
  for (const root of roots) passOn(step, lead, spread, root)
  return spread.underWay.size > 0
}

function passOn(step: Step, { ballot, accepts }: LeaderState, spread: Spread, from: PeerId): void {
  const { decision, tree, deliveries, copies } = spread
  const to = (tree.get(from) ?? []).filter((peer) => !accepts.has(peer))
  tree.delete(from)
  if (to.length === 0) return
  copies.set(from, (copies.get(from) ?? 0) + to.length)
  for (const peer of to) {
    deliveries.set(peer, { from, at: step.now, tries: (deliveries.get(peer)?.tries ?? 0) + 1 })
    spread.underWay.add(peer)
  }
  if (from === ballot.peer) step.sendEach(to, { type: 'propose', ballot, decision })
  else step.send(from, { type: 'pass', ballot, plan: decision.plan, sequence: slotOf(decision), to })
}
