/**
 * Leases keep an excluded member's work out of the later stages. A member only does leased work while its lease lasts, and a leader
 * drops a silent member only after that. All times are durations on one clock each. They delay proposals, and the agreement doesn't
 * depend on them.
 */

import { carriedOver, hasPromises } from '../agreement/consensus.ts'
import { valueAt } from '../agreement/recall.ts'
import { hasEnded } from '../leadership/ended.ts'
import { limits } from '../limits.ts'
import { forSize, heartbeatSpec, isMember, openPlan, samePlan, sizeOf, stageAt, withCrowd } from '../membership.ts'
import { quickPingMs } from '../pace.ts'
import { sameBallot } from '../protocol/ballot.ts'
import type { Decision, Exclusion } from '../protocol/decisions.ts'
import { isFinal, workKey } from '../protocol/editions.ts'
import { memberOf } from '../protocol/members.ts'
import type { Message } from '../protocol/messages.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import type { CoreState, LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { majorityOf } from './policy.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>
type Timers = ReturnType<typeof heartbeatSpec>

const NEVER = Number.NEGATIVE_INFINITY

/** Twice the time until a silent member is lost: 10 s by default. */
function leaseMsOf({ heartbeatIntervalMs, missedThreshold, queryRetries, queryTimeoutMs }: Timers): number {
  return 2 * (heartbeatIntervalMs * missedThreshold + Math.max(1, queryRetries) * queryTimeoutMs)
}

/** No lease ends later than this after the last pong that a majority has echoed. An echo is up to two heartbeats old. */
function outlastMsOf(timers: Timers): number {
  return leaseMsOf(timers) + 2 * timers.heartbeatIntervalMs
}

/** Tells whether this peer runs a stage that may only use the storage while it has the leader's lease. */
export function needsLease(plan: PlanState): boolean {
  return plan.running && stageAt(plan, plan.position)?.isLeased === true
}

/** Leader: renews the lease of a ping's sender, and returns the part of the pong that grants it; empty if the sender gets none. */
export function renewSendersLease(
  step: Step,
  lead: LeaderState,
  from: PeerId,
  ping: Of<'ping'>,
): Pick<Of<'pong'>, 'lease'> {
  const { state, now } = step
  const plan = openPlan(state)
  if (plan?.lease == null || !samePlan(plan.ref, ping.plan) || !isMember(state, plan.members, from)) return {}

  const { echoes } = lead.leases
  if (ping.echo !== undefined && sameBallot(ping.echo.ballot, lead.ballot)) {
    echoes.set(from, Math.max(echoes.get(from) ?? NEVER, Math.min(now, ping.echo.sentAt)))
  }

  const forMs = grant(step, plan, lead, from) - now
  return forMs > 0 ? { lease: { forMs, outlastMs: outlastMsOf(heartbeatSpec(state)) } } : {}
}

/** Returns the end of the member's new lease, which has passed if it gets none. */
function grant(step: Step, plan: PlanState, lead: LeaderState, peer: PeerId): number {
  const { state, now } = step
  const { ends } = lead.leases
  lead.leases.basis ??= { followedAt: lastFollowed(step, plan, lead), staying: stayingMembers(plan, lead) }
  const { followedAt, staying } = lead.leases.basis
  if (memberOf(staying, peer) === undefined || lead.stuck.has(peer)) return NEVER

  const timers = heartbeatSpec(state)
  const until = Math.min(now + leaseMsOf(timers), followedAt + outlastMsOf(timers))
  ends.set(peer, Math.max(until, ends.get(peer) ?? NEVER))
  return until
}

function lastFollowed({ state, now }: Step, plan: PlanState, { leases: { echoes } }: LeaderState): number {
  const times = plan.members.map((one) => (one.peer === state.self.peer ? now : (echoes.get(one.peer) ?? NEVER)))
  return times.sort((a, b) => b - a)[majorityOf(times.length) - 1] ?? NEVER
}

/** A value without the others may have been chosen already. After an abort nobody stays, because it says when their leases end. */
function stayingMembers(plan: PlanState, lead: LeaderState): readonly Member[] {
  const stayAfter = (value: Decision | null) => (value === null || value.kind === 'abort' ? [] : value.members)
  if (lead.proposal !== null) return stayAfter(lead.proposal)
  if (!hasPromises(plan, lead)) return []

  const carried = carriedOver(plan, lead)
  return carried === null ? plan.members : stayAfter(valueAt(plan, carried))
}

/**
 * Clears the leader's cache of which members stay and when a majority last confirmed it, so that the next lease is computed from all
 * members again.
 */
export function forgetLeaseBasis({ lead }: CoreState): void {
  if (lead !== null) lead.leases.basis = null
}

/**
 * Member: extends its lease as the leader's pong allows, and keeps the pong to echo it. A lease counts from the ping, so a slow answer
 * can't make it last longer than the leader assumes.
 */
export function takeRenewal(state: CoreState, pong: Of<'pong'>): void {
  state.echo = { ballot: pong.ballot, sentAt: pong.sentAt }
  const plan = openPlan(state)
  if (plan?.lease == null || pong.lease === undefined || !samePlan(plan.ref, pong.plan)) return

  plan.lease.until = Math.max(plan.lease.until, pong.pingSentAt + pong.lease.forMs)
  plan.lease.outlastMs = Math.max(plan.lease.outlastMs, pong.lease.outlastMs)
}

/** Renews a leader's own lease, and tells the driver how long its stage may work. Call it at the end of each step. */
export function settleLease(step: Step): void {
  const { state, now } = step
  const { plan, lead } = state
  if (plan?.lease == null) return
  const { lease } = plan
  // This step may have proposed a value.
  forgetLeaseBasis(state)

  const timers = heartbeatSpec(state)
  lease.outlastMs = Math.max(lease.outlastMs, outlastMsOf(timers))
  if (lead !== null && openPlan(state) !== null) {
    notePromises(lead, now)
    const isDue = lease.until < now + leaseMsOf(timers) - timers.heartbeatIntervalMs / 2
    if (isDue) lease.until = Math.max(lease.until, grant(step, plan, lead, state.self.peer))
  }
  // The others wait for no member that has left their plan.
  if (plan.unilateral) lease.until = Math.min(lease.until, now)

  if (!needsLease(plan)) {
    lease.told = null
    return
  }
  if (lease.until <= now) state.pingAt = Math.min(state.pingAt, now + Math.max(limits.leaseAgainMs, quickPingMs(state)))

  const isNewWork = step.outputs.some(({ type }) => type === 'run_stage')
  if (lease.told === lease.until && !isNewWork) return
  lease.told = lease.until
  step.emit({ type: 'lease', plan: plan.ref, sequence: plan.position, until: lease.until })
}

/** After a change of members, a former leader may have had a majority of the new ones until the last of these promises. */
function notePromises({ leases, promises }: LeaderState, now: number): void {
  if (promises.size > leases.promises) leases.promisedAt = now
  leases.promises = promises.size
}

/**
 * Leader: tells whether it must put off a decision, because a silent member in `excluded` may still begin operations. It sets the leader's
 * `recheckAt`.
 */
export function awaitsSilent(step: Step, plan: PlanState, lead: LeaderState, excluded: readonly Exclusion[]): boolean {
  const { state, now } = step
  const lost = new Set(excluded.flatMap(({ peer, reason }) => (reason === 'dead' ? peer : [])))
  const working = plan.members.filter((one) => lost.has(one.peer) && !hasFinished(plan, one) && !hasEnded(state, one))

  const until = Math.max(...working.map(({ peer }) => workEndOf(step, plan, lead, peer)))
  if (now >= until) return false

  lead.recheckAt = until
  // The answers would be outdated by then.
  lead.collection = null
  return true
}

/** Tells whether the member has finished the open stage: it is ready, or has deposited its final report. */
function hasFinished({ reports, editions, openSequence: sequence }: PlanState, member: Member): boolean {
  const deposited = editions.held.get(workKey({ ...member, sequence }))
  return reports.get(sequence)?.has(member.peer) === true || (deposited !== undefined && isFinal(deposited))
}

/**
 * Leader: tells whether it must put off `carried`, a value that an earlier leader proposed, because a silent member may have a longer
 * lease than that value assumes. A leader between the two may have renewed leases without knowing of it. False in a stage without leases.
 */
export function awaitsSilentOf(step: Step, plan: PlanState, lead: LeaderState, carried: Decision): boolean {
  if (carried.kind === 'start' || stageAt(plan, plan.openSequence)?.isLeased !== true) return false
  if (carried.kind === 'abort') {
    const limited = (carried.unreported ?? []).filter(({ forMs }) => forMs !== undefined)
    return awaitsSilent(
      step,
      plan,
      lead,
      limited.map(({ peer, name }) => ({ peer, name, reason: 'dead' })),
    )
  }

  const isDropped = ({ peer }: Exclusion): boolean => !carried.members.some((one) => one.peer === peer)
  // Only with editions does a decision say who was known to have ended.
  const maySurvive = ({ isSilent }: Exclusion): boolean => isSilent === true || !plan.editions.areKept
  return awaitsSilent(step, plan, lead, carried.excluded.filter(isDropped).filter(maySurvive))
}

/** Leader: returns for how much longer a member that hears nobody may work in the open stage; null if no lease or common end limits that. */
export function workLeftMs(step: Step, plan: PlanState, lead: LeaderState, peer: PeerId): number | null {
  const endAt = workEndOf(step, plan, lead, peer)
  const isLimited = endAt > NEVER || stageAt(plan, plan.openSequence)?.isLeased === true
  return isLimited ? Math.max(0, Math.ceil(endAt - step.now)) : null
}

/** From when on a member that hears nobody begins no operation of the open stage. */
function workEndOf({ state, now }: Step, plan: PlanState, lead: LeaderState, peer: PeerId): number {
  const stage = stageAt(plan, plan.openSequence)
  // The others may be ready long before the common end, as in the turn of this member.
  if (stage?.isLeased !== true || plan.lease === null) return (plan.loadAt ?? NEVER) + (stage?.loadMs ?? NEVER)

  notePromises(lead, now)
  // This peer may have caught up on stages with slower heartbeats, without ever seeing their leases.
  const stages = plan.spec.stages.slice(0, plan.openSequence)
  const outlastMs = Math.max(
    plan.lease.outlastMs,
    ...stages.map(({ barrier }) => outlastMsOf(withCrowd(state, forSize(barrier, sizeOf(state))))),
  )

  const [start] = plan.decisions
  const isFirstLeader = start !== undefined && sameBallot(start.ballot, lead.ballot)
  const ofFormerLeaders = isFirstLeader ? NEVER : lead.leases.promisedAt + outlastMs
  return Math.max(ofFormerLeaders, lead.leases.ends.get(peer) ?? NEVER) + limits.leaseMarginShare * outlastMs
}
