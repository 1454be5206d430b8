/**
 * Members that don't answer: how long a barrier with `lostAfterMs` waits for them, and what the leader tells of them.
 *
 * The wait counts from a member's last sign of life. Heartbeats carry these signs, so a new leader continues the count.
 */

import { limits } from '../limits.ts'
import { heartbeatSpec, silenceMs, stageAt } from '../membership.ts'
import { limitRules } from '../plan/policy.ts'
import type { ReleaseDecision, Silence } from '../protocol/decisions.ts'
import type { Loss } from '../protocol/endings.ts'
import { memberOf } from '../protocol/members.ts'
import type { ReadinessDigest, SilentMember } from '../protocol/messages.ts'
import type { Member, StageSpec } from '../protocol/plans.ts'
import type { CoreState, PeerState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { hasEnded } from './ended.ts'
import { hasRefusedLong, refusedSince } from './refusals.ts'

type Moment = Pick<Step, 'state' | 'now'>

/**
 * Returns the stage's `lostAfterMs`: how long its barrier waits for a silent member before that counts as lost. 0 means that missed
 * heartbeats alone decide. It is 0 if unset, and always under `majority`, because leases depend on the heartbeat times.
 */
export function lostAfterMsOf(stage: StageSpec | undefined): number {
  return stage === undefined || stage.barrier.policy === 'majority' ? 0 : (stage.barrier.lostAfterMs ?? 0)
}

/**
 * Returns how long the open barrier waits for a silent member before that counts as lost; 0 if missed heartbeats alone decide. They do
 * under `majority`, in a group (`joinGroup`), and at the start, where another peer may take the place of a silent one.
 */
export function lostAfterMs(plan: PlanState): number {
  return plan.group === null ? lostAfterMsOf(stageAt(plan, plan.openSequence)) : 0
}

/** When this peer or one of its leaders last heard the member. */
function lastSign({ peers }: CoreState, plan: PlanState, { peer, name }: Member): number {
  const heardAt = peers.get(peer)?.lastHeardAt ?? Number.NEGATIVE_INFINITY
  return Math.max(heardAt, plan.signs.get(name) ?? plan.openedAt)
}

/**
 * Returns until when the open barrier waits for this member if it is silent, unless the queries of the heartbeats take longer. Minus
 * infinity if the barrier has no such wait, or the process has ended.
 */
export function awaitedUntil(state: CoreState, plan: PlanState, member: Member): number {
  const waitMs = lostAfterMs(plan)
  if (waitMs === 0 || hasEnded(state, member)) return Number.NEGATIVE_INFINITY
  return Math.max(lastSign(state, plan, member), plan.watchedSince) + waitMs + plan.signErrorMs
}

/**
 * Tells whether the open barrier waits for this member although its host refuses connections. It does if one loss would end the plan, or if
 * it waits for silent members: a firewall may only be reloading its rules. The wait for a silent member may end sooner.
 */
export function awaitsRefusing(state: CoreState, plan: PlanState, member: Member): boolean {
  const isPatient = lostAfterMs(plan) > 0 || stageAt(plan, plan.openSequence)?.barrier.policy === 'all_or_nothing'
  return isPatient && !hasEnded(state, member) && !hasRefusedLong(state, member)
}

/**
 * Counts members as alive again that are silent or refuse connections, if the barrier that has just opened waits for those. The last
 * barrier had given up on them too late to exclude them.
 */
export function awaitAgain(state: CoreState, plan: PlanState): void {
  for (const member of plan.members) {
    const known = state.peers.get(member.peer)
    if (known?.verdict === 'silent' && lostAfterMs(plan) > 0) known.verdict = 'alive'
    if (known?.verdict === 'dead' && awaitsRefusing(state, plan, known.member)) known.verdict = 'alive'
  }
}

/**
 * Notes that this peer has sent or received a heartbeat with the members' signs of life. After a long gap, all waits for silent members
 * begin anew: this peer doesn't know who has been heard meanwhile, and the network may have failed for everybody.
 */
export function noteWatched({ state, now }: Moment, plan: PlanState): void {
  if (now - plan.watchedAt > limits.unwatchedSilences * silenceMs(state)) plan.watchedSince = now
  plan.watchedAt = now
}

/** Tells whether nothing was heard from the peer for as many heartbeat intervals as it may miss. */
export function isSilent({ state, now }: Moment, known: PeerState): boolean {
  return now - known.lastHeardAt >= silenceMs(state)
}

/** Returns how many queries a silent member may leave unanswered before it is given up; at least 1. */
export function queriesMax(state: CoreState): number {
  return Math.max(1, heartbeatSpec(state).queryRetries)
}

/**
 * Tells whether the barrier's timeout may end the wait for this silent member. It may if the barrier has such a wait (`lostAfterMs`), its
 * timeout rule is `always`, and all the member's usual liveness queries have failed.
 */
export function mayTimeOut(state: CoreState, plan: PlanState, { query }: PeerState): boolean {
  const barrier = stageAt(plan, plan.openSequence)?.barrier
  const isHard = barrier !== undefined && limitRules(barrier).timeout === 'always'
  return isHard && lostAfterMs(plan) > 0 && query !== null && query.attempts > queriesMax(state)
}

/** Leader: it has left a query unanswered. Old signs alone show nothing, because members don't talk to a leader before its election. */
function isMissed(moment: Moment, known: PeerState): boolean {
  const hasIgnoredQuery = known.verdict === 'silent' || (known.query?.attempts ?? 0) > 1
  return hasIgnoredQuery && isSilent(moment, known)
}

/** Returns what is known about a lost member: that its process has ended, or how long it has been silent, and what stands in the way. */
export function lossOf({ state, now }: Moment, plan: PlanState, member: Member): Loss {
  const known = state.peers.get(member.peer)
  const isRestarted = known !== undefined && known.member.incarnation !== member.incarnation
  if (isRestarted || hasEnded(state, member)) return { hasEnded: true }
  if (known?.verdict !== 'silent' && known?.verdict !== 'dead') return {}

  const silentMs = Math.max(0, Math.round(now - lastSign(state, plan, member)))
  if (known.verdict === 'dead' || refusedSince({ state, now }, member) !== null) return { silentMs, isRefusing: true }

  const evidence = {
    ...(known.isHeardByOthers && { isHeardByOthers: true as const }),
    // A trial that passed before the silence says nothing about it.
    ...(known.largePackets === 'lost' && { largePackets: known.largePackets }),
  }
  const path = Object.keys(evidence).length > 0 && { path: { leader: state.self.name, ...evidence } }
  return { silentMs, ...path }
}

/** Leader: returns the names of the members that have left its queries unanswered. */
export function missedNames(moment: Moment, plan: PlanState): string[] {
  return plan.members.flatMap(({ peer, name }) => {
    const known = moment.state.peers.get(peer)
    return known !== undefined && (known.verdict !== 'alive' || isMissed(moment, known)) ? name : []
  })
}

/** Leader: returns the part of a digest that says which members don't answer, and whose process has ended. */
export function silenceNote(moment: Moment, plan: PlanState): Pick<ReadinessDigest, 'silent' | 'ended'> {
  const { state, now } = moment
  const silent: SilentMember[] = []
  const ended: string[] = []
  for (const member of plan.members) {
    const { peer } = member
    const known = state.peers.get(peer)
    if (known === undefined) continue

    const isLost = known.verdict !== 'alive' || known.member.incarnation !== member.incarnation
    if (isLost && lossOf(moment, plan, member).hasEnded) ended.push(peer)
    else if (isMissed(moment, known)) {
      const forMs = Math.max(0, Math.round(now - lastSign(state, plan, member)))
      const refusedUntil = (refusedSince(moment, member) ?? Number.POSITIVE_INFINITY) + limits.refusedMs
      const lostInMs = Math.round(Math.min(awaitedUntil(state, plan, member), refusedUntil) - now)
      silent.push({ peer, forMs, ...(!isLost && lostInMs > 0 && { lostInMs }) })
    }
  }
  return { ...(silent.length > 0 && { silent }), ...(ended.length > 0 && { ended }) }
}

/**
 * Records in `plan` the silences that a digest reports. Every member keeps those of the open stage, because it may have to release that
 * stage.
 */
export function keepSilences(plan: PlanState, { silent = [] }: Pick<ReadinessDigest, 'silent'>, now: number): void {
  for (const { peer, forMs } of silent) keepSilence(plan, { peer, from: now - forMs, until: now })
}

/** Leader: records the whole silence of a member that had ignored a query and speaks again. Call it before the member counts as heard. */
export function endSilence(step: Step, plan: PlanState, known: PeerState): void {
  if (!isMissed(step, known)) return
  const member = memberOf(plan.members, known.member.peer)
  if (member === undefined) return
  keepSilence(plan, { peer: member.peer, from: lastSign(step.state, plan, member), until: step.now })
}

function keepSilence({ silences }: PlanState, next: Omit<Silence, 'name'>): void {
  const own = silences.get(next.peer) ?? []
  silences.set(next.peer, own)

  // Digests take different times on their way, so they don't agree exactly on when one silence began.
  const last = own.at(-1)
  if (last !== undefined && next.from < (last.from + last.until) / 2) last.until = Math.max(last.until, next.until)
  else own.push({ from: next.from, until: next.until })

  if (own.length > limits.silencesEachMax) own.splice(shortestOf(own.slice(0, -1)), 1)
}

function shortestOf(silences: readonly Pick<Silence, 'from' | 'until'>[]): number {
  const lengths = silences.map(({ from, until }) => until - from)
  return lengths.indexOf(Math.min(...lengths))
}

/**
 * Leader: records the current silences, and returns the part of a release or an abort that lists the long ones. It leaves out the last
 * silence of an excluded member, because the exclusion already tells of it.
 */
export function silencesSoFar(
  step: Step,
  plan: PlanState,
  excluded: readonly Pick<Member, 'peer'>[],
): Pick<ReleaseDecision, 'silences'> {
  keepSilences(plan, silenceNote(step, plan), step.now)
  if (plan.silences.size === 0) return {}

  const out = new Set(excluded.map(({ peer }) => peer))
  const all = plan.members.flatMap(({ peer, name }) => {
    const own = (plan.silences.get(peer) ?? []).filter(({ until }) => !out.has(peer) || until < step.now)
    return own.map((one) => ({ peer, name, ...one }))
  })
  const long = all.filter(({ from, until }) => until - from > limits.listedSilenceMs)
  const longest = long.sort((a, b) => b.until - b.from - (a.until - a.from)).slice(0, limits.silencesMax)
  return longest.length === 0 ? {} : { silences: longest.sort((a, b) => a.from - b.from) }
}
