/**
 * Decides who is alive, with the same patience for everybody: a member that was silent for too long is queried, and lost only if
 * it doesn't answer. Any later message brings it back. A leader that doesn't hear a majority judges nobody. If the barrier waits
 * longer (silence.ts), the queries go on until then.
 */

import { askPromise } from '../agreement/consensus.ts'
import type { Input } from '../interface.ts'
import { limits } from '../limits.ts'
import {
  announcedStart,
  attendees,
  heartbeatSpec,
  isAlive,
  isMember,
  openPlan,
  plannedHeartbeats,
  planUnderWay,
  samePlan,
  silenceMs,
} from '../membership.ts'
import { isLarge } from '../pace.ts'
import { majorityOf } from '../plan/policy.ts'
import { memberOf } from '../protocol/members.ts'
import type { Message } from '../protocol/messages.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import { type CoreState, newPeer, type PeerState, type PlanState, type Query } from '../state.ts'
import type { Step } from '../step.ts'
import { onEvidence, refuteEnd } from './ended.ts'
import { forgetRefusals, noteRefusal } from './refusals.ts'
import { awaitedUntil, awaitsRefusing, endSilence, isSilent, mayTimeOut, queriesMax } from './silence.ts'

/** Records that a peer is connected. Returns true if it was restarted: it is a new incarnation, without the promises of the old one. */
export function onPeerUp(step: Step, member: Member): boolean {
  const { state, now } = step
  const known = state.peers.get(member.peer)
  // Requested decisions may have been lost with the connection, so allow a new request at once.
  if (state.plan !== null) state.plan.catchup = null
  if (known?.connected !== true) state.connectedCount += 1
  if (known !== undefined && known.member.incarnation === member.incarnation) {
    known.connected = true
    noteSignOfLife(step, known)
    return false
  }
  if (known === undefined) forgetGone(state)
  else {
    endQuery(state, known)
    onEvidence(step, known.member, { kind: 'gone' })
  }
  state.peers.set(member.peer, newPeer(member, now))
  return known !== undefined
}

/** Makes room for a new peer by forgetting disconnected ones that aren't in the plan, the oldest first. */
function forgetGone({ peers, plan }: CoreState): void {
  if (peers.size < limits.peersMax) return
  const roster = new Set(plan?.roster.map(({ peer }) => peer))
  for (const [peer, { connected }] of peers) {
    if (peers.size < limits.peersMax) return
    if (!connected && !roster.has(peer)) peers.delete(peer)
  }
}

/** Records that a peer's connection has closed, and probes a member at once: if its process is gone, its host says so at once. */
export function onPeerDown(step: Step, peer: PeerId): void {
  const known = step.state.peers.get(peer)
  if (known === undefined) return
  if (known.connected) step.state.connectedCount -= 1
  known.connected = false
  if (known.query !== null) step.emit({ type: 'probe', peer })
  else if (known.verdict === 'alive' && memberOf(openAttendees(step.state), peer) !== undefined) {
    ask(step, known, null)
  }
}

/**
 * Handles a connection that the host of a peer has refused. That answers a query, so it asks again at once. After a few refusals it gives
 * the peer up, unless the barrier waits for it.
 */
export function onUnreachable(step: Step, { peer, isProven }: Extract<Input, { type: 'unreachable' }>): void {
  const { state, now } = step
  const known = state.peers.get(peer)
  if (known === undefined || known.connected) return
  if (isProven) onEvidence(step, known.member, { kind: 'gone' })
  else noteRefusal(step, known.member)

  const { query } = known
  const plan = openPlan(state)
  if (query === null) return
  if (query.attempts < queriesMax(state)) ask(step, known, query)
  else if (plan !== null && awaitsRefusing(state, plan, known.member)) query.deadlineAt = now + limits.refusalAgainMs
  else giveUp(step, known, 'dead')
}

/** Records the driver's proof that a process has ended. If its connection has closed too, nobody waits for it any longer. */
export function onProof(step: Step, input: Extract<Input, { type: 'evidence' }>): void {
  onEvidence(step, input, input.evidence)

  const known = step.state.peers.get(input.peer)
  const isClosed = known?.member.incarnation === input.incarnation && !known.connected
  if (isClosed && known.verdict !== 'left') giveUp(step, known, 'dead')
}

/** Records a sign of life from a connected peer: its silence and any open query end, and it counts as alive unless it has left. */
export function noteSignOfLife(step: Step, known: PeerState): void {
  const { state, now } = step
  // Gossip may deliver the last messages of a peer that is gone.
  if (!known.connected) return
  if (state.lead !== null && state.plan !== null) endSilence(step, state.plan, known)
  if (isSilent(step, known)) known.backAt = now
  refuteEnd(step, known.member)
  forgetRefusals(state, known.member)
  known.lastHeardAt = now
  known.silentSince = now
  known.unansweredSince = null
  known.isHeardByOthers = false
  if (known.verdict !== 'left') known.verdict = 'alive'
  if (known.query !== null) endQuery(state, known)
}

/** Closes the open query that asks whether this peer is alive. */
export function endQuery(state: CoreState, known: PeerState): void {
  known.query = null
  state.asked.delete(known.member.peer)
}

/** Answers a query whether this peer is alive, and says which plan it is in. */
export function onQuery(step: Step, from: PeerId, message: Extract<Message, { type: 'query' }>): void {
  step.send(from, { type: 'answer', nonce: message.nonce, plan: openPlan(step.state)?.ref ?? null })
}

/**
 * Notes that a peer has answered a liveness query. If that is the open query, it also notes the peer's plan, and a leader invites a member
 * that isn't in its plan.
 */
export function onAnswer(step: Step, known: PeerState, message: Extract<Message, { type: 'answer' }>): void {
  known.answeredAt = step.now
  if (known.query?.nonce !== message.nonce) return
  known.plan = planUnderWay(step.state, known.member.peer, message.plan)
  inviteToPlan(step, known)
}

/**
 * Leader: sends the start and a request for a vote to a member that isn't in the started plan. That member has missed the start or given
 * up, so it then joins, or refuses for good.
 */
export function inviteToPlan(step: Step, known: PeerState): void {
  const { state } = step
  const plan = openPlan(state)
  const start = plan?.decisions[0]
  const { peer } = known.member
  if (state.lead === null || plan === null || start === undefined || samePlan(known.plan, plan.ref)) return
  // In a group, such a peer asks to join and gets a welcome.
  if (plan.group !== null) return
  if (plan.gone.has(peer) || !isMember(state, plan.members, peer)) return
  step.send(peer, { type: 'decision', decision: start, startAt: announcedStart(plan, start) })
  askPromise(step, peer)
}

/** Leader: queries silent members. Everybody: follows up open queries. */
export function tickLiveness(step: Step): void {
  const { state, now } = step
  checkOwnLine(step)
  for (const known of watched(step)) {
    if (known.query !== null) {
      if (now >= known.query.deadlineAt) onNoAnswer(step, known, known.query)
    } else if (state.lead !== null && known.verdict === 'alive' && now - known.silentSince >= silenceMs(state)) {
      ask(step, known, null)
    }
  }
}

/** When `tickLiveness` next has something to do. */
export function livenessWakeAt(step: Step): number | null {
  const { state } = step
  const { lead } = state
  let wakeAt = lead === null || lead.deafSince === null ? null : lead.deafSince + silenceMs(state)
  for (const known of watched(step)) {
    if (known.verdict !== 'alive') continue
    const at = known.query?.deadlineAt ?? (lead !== null ? known.silentSince + silenceMs(state) : null)
    if (at !== null && (wakeAt === null || at < wakeAt)) wakeAt = at
  }
  return wakeAt
}

/**
 * Makes a new leader count silent members as alive again. Their silence counts from when it last heard the old leader, which would have
 * noticed a longer one. If there was no leader for more than a heartbeat interval, the network failed for everybody, and it counts from
 * now.
 */
export function recheckMembers(step: Step): void {
  const { state, now } = step
  const isOutage = now - state.leaderlessSince > heartbeatSpec(state).heartbeatIntervalMs
  trustAgain(step, isOutage ? now : state.leaderHeardAt)
}

/** Leader: if many fall silent at once, it is this peer that is cut off. Their time starts anew when it hears a majority again. */
function checkOwnLine(step: Step): void {
  const { state, now } = step
  const { lead } = state
  const plan = openPlan(state)
  if (lead === null) return
  if (plan === null) {
    lead.deafSince = null
    return
  }
  const since = now - limits.deafIntervals * heartbeatSpec(state).heartbeatIntervalMs
  if (countPresent(state, plan, since) < majorityOf(plan.members.length)) lead.deafSince ??= now
  else if (lead.deafSince !== null) {
    lead.deafSince = null
    trustAgain(step, now)
  }
}

/** Members count as silent since `since` at the earliest. */
function trustAgain({ state }: Step, since: number): void {
  for (const { peer } of openAttendees(state)) {
    const known = state.peers.get(peer)
    if (known === undefined) continue
    if (known.verdict === 'silent') known.verdict = 'alive'
    known.silentSince = Math.max(known.silentSince, since)
  }
}

/** Counts the members of the open sequence, this peer included, that are alive and were heard at `since` or later. */
export function countPresent(state: CoreState, plan: PlanState, since: number): number {
  let count = 0
  for (const { peer, incarnation } of plan.members) {
    const known = state.peers.get(peer)
    const isHere = isAlive(known, incarnation) && !plan.gone.has(peer) && (known?.silentSince ?? 0) >= since
    if (isHere || peer === state.self.peer) count += 1
  }
  return count
}

/**
 * Leader: returns the earliest time at which a member that isn't ready may be called late: a heartbeat interval plus `limits.reportMs`
 * after the election or the member's last silence, because it may have finished long ago. Infinity while it is silent. Minus infinity (no
 * delay) if it is unknown, `mayTimeOut` holds, or this peer doesn't lead.
 */
export function lateFrom(step: Pick<Step, 'state' | 'now'>, plan: PlanState, known: PeerState | undefined): number {
  const { state } = step
  if (known === undefined || state.lead === null || mayTimeOut(state, plan, known)) return Number.NEGATIVE_INFINITY
  if (isSilent(step, known)) return Number.POSITIVE_INFINITY
  const reportMs = heartbeatSpec(state).heartbeatIntervalMs + limits.reportMs
  return Math.max(state.lead.electedAt, known.backAt) + reportMs
}

/** Extends the silence limits and open queries of other peers by `excusedMs`, the time in which this process couldn't hear them. */
export function extendSilenceLimits({ state, now }: Step, excusedMs: number): void {
  // The clock may have jumped by hours.
  const latest = now + heartbeatSpec(state).queryTimeoutMs
  for (const known of listenedTo(state)) {
    if (known.connected) known.silentSince = Math.min(now, known.silentSince + excusedMs)
    if (known.query !== null) known.query.deadlineAt = Math.min(known.query.deadlineAt + excusedMs, latest)
  }
}

/** A member of a large run hears from few peers. If it lacks CPU time, a walk of all would only make it later still. */
function listenedTo(state: CoreState): Iterable<PeerState> {
  const { lead, leader, asked, peers } = state
  if (lead !== null || leader === null || !isLarge(state)) return peers.values()
  return [...new Set([leader.peer, ...asked.keys()])].flatMap((peer) => peers.get(peer) ?? [])
}

/** Restarts the count of silence for all connected peers. Call it after this process was suspended. */
export function forgiveSilence({ state, now }: Step): void {
  for (const known of state.peers.values()) if (known.connected) known.silentSince = now
}

/**
 * Tells the members of a small run when this process was last suspended. Those that had no leader meanwhile would otherwise believe that
 * they were cut off. With `only`, it tells just that peer, whose connection may have closed during the pause.
 */
export function tellPause(step: Step, only?: PeerId): void {
  const { state, now } = step
  if (state.pause === null || isLarge(state)) return

  const members = openAttendees(state).flatMap(({ peer }) => (peer === (only ?? peer) ? peer : []))
  step.sendEach(members, { type: 'paused', fromMs: now - state.pause.from, untilMs: now - state.pause.until })
}

/** Members that may need a query: all others if this peer leads, else those with an open query. */
function watched(step: Step): PeerState[] {
  const { state } = step
  const list: PeerState[] = []
  if (state.lead === null && state.asked.size === 0) return list
  for (const { peer } of openAttendees(state)) {
    const known = state.peers.get(peer)
    if (known !== undefined && (state.lead !== null || state.asked.has(peer))) list.push(known)
  }
  return list
}

function openAttendees(state: CoreState): readonly Member[] {
  const plan = openPlan(state)
  return plan === null ? [] : attendees(plan)
}

/** `before`: the last query that counts, if any. */
function ask(step: Step, known: PeerState, before: Query | null): void {
  const { state, now } = step
  const { peer } = known.member
  // The first query that counts is sent as soon as the silence is long enough.
  const countsAt = known.silentSince + silenceMs(state)
  // A crowded host answers a probe as fast as any other: only processes lack time there.
  const expiresAt = now + (known.connected ? heartbeatSpec(state) : plannedHeartbeats(state)).queryTimeoutMs
  state.nonce += 1
  known.query = {
    nonce: state.nonce,
    attempts: (before?.attempts ?? 0) + 1,
    since: before?.since ?? now,
    askedAt: now,
    deadlineAt: countsAt > now ? Math.min(countsAt, expiresAt) : expiresAt,
  }
  state.asked.add(peer)
  if (known.connected) step.send(peer, { type: 'query', nonce: state.nonce })
  else step.emit({ type: 'probe', peer })
}

/** Only a leader judges others, by queries that follow a long silence, and while it hears a majority itself. */
function onNoAnswer(step: Step, known: PeerState, query: Query): void {
  const { state, now } = step
  const { lead } = state
  const plan = openPlan(state)
  const counts = query.askedAt - known.silentSince >= silenceMs(state) && (lead === null || lead.deafSince === null)
  if (!counts) ask(step, known, null)
  else if (query.attempts < queriesMax(state)) ask(step, known, query)
  else if (lead === null || plan === null) endQuery(state, known)
  else if (isAwaited(step, plan, known)) ask(step, known, query)
  else if (countPresent(state, plan, query.since) >= majorityOf(plan.members.length)) giveUp(step, known, 'silent')
  else query.deadlineAt = now + limits.evidenceMs
}

function isAwaited({ state, now }: Step, plan: PlanState, known: PeerState): boolean {
  const member = memberOf(plan.members, known.member.peer)
  return member !== undefined && now < awaitedUntil(state, plan, member)
}

function giveUp({ state }: Step, known: PeerState, verdict: 'silent' | 'dead'): void {
  known.verdict = verdict
  endQuery(state, known)
}
