/** Questions about the state: members, voters and the settings in force. No side effects. */

import { isNamed } from './invariants.ts'
import { limits } from './limits.ts'
import { majorityOf } from './plan/policy.ts'
import type { Decision } from './protocol/decisions.ts'
import { memberOf } from './protocol/members.ts'
import type { ReadyNote, StageNote } from './protocol/messages.ts'
import type { BarrierSpec, Member, PeerId, PlanRef, StageSpec } from './protocol/plans.ts'
import { isChange } from './protocol/slots.ts'
import type { ArchivedPlan, CoreState, GroupState, PeerState, PlanState } from './state.ts'

/** How peers watch each other while no plan runs. */
const idleBarrier: Pick<BarrierSpec, 'heartbeatIntervalMs' | 'missedThreshold' | 'queryTimeoutMs' | 'queryRetries'> = {
  heartbeatIntervalMs: limits.idleHeartbeatMs,
  missedThreshold: limits.idleMissedThreshold,
  queryTimeoutMs: 1000,
  queryRetries: 2,
}

/** Returns the plan whose next sequence this peer helps to decide; null if it is idle, continues alone, or nothing is left to decide. */
export function openPlan(state: CoreState): PlanState | null {
  const { plan } = state
  if (plan === null || plan.unilateral || plan.openSequence > lastSequence(plan)) return null
  return plan
}

/** Returns the number of the plan's last barrier; infinity for a group. */
export function lastSequence(plan: PlanState): number {
  return plan.group === null ? plan.spec.stages.length : Number.POSITIVE_INFINITY
}

/**
 * Returns the plan's state as a group (processes that meet through `joinGroup`); null for an ordinary plan, and before the group's start.
 */
export function groupOf(plan: PlanState | null): GroupState | null {
  return plan !== null && plan.openSequence > 0 ? plan.group : null
}

/** The peers that get proposals, and that the barrier waits for: the members, and in a group also the newcomers. */
export function attendees(plan: PlanState): readonly Member[] {
  return plan.group === null ? plan.members : plan.roster
}

/** Tells whether the stage's barrier lets a lost member come back (`rejoin`). It never does under `all_or_nothing`. */
export function mayRejoin({ barrier }: StageSpec): boolean {
  return barrier.rejoinMs !== undefined && barrier.policy !== 'all_or_nothing'
}

/** Tells whether the plan with this start lets a new process take the place of its member `name` (`rejoin`). */
export function mayReturnAs(start: Decision | undefined, name: string): boolean {
  if (start?.kind !== 'start' || start.spec.group !== undefined) return false
  return start.spec.stages.some(mayRejoin) && start.members.some((member) => member.name === name)
}

/** Returns the archived plan, if this peer has left it only because it was cut off, and may rejoin it. */
export function leftPlan({ archive }: CoreState, plan: PlanRef): ArchivedPlan | undefined {
  return archive.find(({ ref, mayReturn }) => mayReturn && samePlan(ref, plan))
}

/**
 * Tells whether `peer` may send and get the plan's decisions: it is or was a member, or it has the name of a first member in a plan with
 * `rejoin`. Then a decision that this peer lacks may have admitted it.
 */
export function isInsider(
  state: CoreState,
  plan: { readonly roster: readonly Member[]; readonly decisions: readonly Decision[] },
  peer: PeerId,
): boolean {
  return memberOf(plan.roster, peer) !== undefined || mayReturnAs(plan.decisions[0], nameOf(state, peer))
}

/**
 * Returns the number of the barrier that a member's ready report for the barrier `sequence` counts for: usually the same. In a group
 * (`joinGroup`), it is the open barrier if the decisions since then have only changed the members.
 */
export function countsFor(plan: PlanState, sequence: number): number {
  const since = groupOf(plan)?.note.since
  return since !== undefined && sequence >= since && sequence < plan.openSequence ? plan.openSequence : sequence
}

/** Returns the leader of a running group, if this peer looks for a group and has heard that leader recently; else null. */
export function runningGroup(state: CoreState, now: number): PeerId | null {
  const heard = state.seeking?.heard ?? null
  if (heard === null || now - heard.at >= silenceMs(state)) return null
  const known = state.peers.get(heard.from)
  return known?.connected === true && known.verdict !== 'left' ? heard.from : null
}

export function samePlan(a: PlanRef | null, b: PlanRef | null): boolean {
  return a === null || b === null ? a === b : a.uid === b.uid
}

export function showPlan(plan: PlanRef | null): string {
  return plan === null ? 'no plan' : `plan ${plan.number} (${plan.uid})`
}

/** The peers whose votes count: the members of the open sequence or, without a plan, everybody present. Includes this peer. */
export function electorate(state: CoreState): PeerId[] {
  const plan = openPlan(state)
  if (plan !== null) return plan.members.map((member) => member.peer)
  const present = [...state.peers.values()].filter((peer) => peer.connected && peer.verdict !== 'left')
  return [state.self.peer, ...present.map((peer) => peer.member.peer)]
}

/** Tells whether more than half of `voters` are in `granted`. */
export function hasMajority(voters: readonly PeerId[], granted: { has(peer: PeerId): boolean }): boolean {
  return voters.filter((peer) => granted.has(peer)).length >= majorityOf(voters.length)
}

/**
 * Returns the fresher start time that the leader announced for the stage after `decision`, in place of the decision's `startAt`. Null if it
 * announced none, if the decision only changes the members, or if a later barrier has been decided.
 */
export function announcedStart(plan: PlanState, decision: Decision): number | null {
  return decision.sequence === plan.openSequence - 1 && !isChange(decision) ? plan.announcedStart : null
}

/** Returns how far this peer is in the stage of the open sequence. Undefined if its driver has said nothing about that stage. */
export function ownStageNote(plan: PlanState, now: number): StageNote | undefined {
  const { position, load, loadAt, workedAt } = plan
  if (position !== plan.openSequence || (load === 'unarmed' && workedAt === null)) return undefined
  return {
    sequence: position,
    isArmed: load !== 'unarmed',
    ...(loadAt !== null && { sinceLoadMs: now - loadAt }),
    ...(workedAt !== null && { idleMs: Math.max(0, now - workedAt) }),
  }
}

/**
 * Returns the part of a ready that says why this peer was stopped; empty if it wasn't. It keeps every leader from releasing a stage
 * that was cut short.
 */
export function stoppedNote({ isStopped, abortReason }: PlanState): Pick<ReadyNote, 'stopped'> {
  return isStopped && abortReason !== null ? { stopped: abortReason } : {}
}

/**
 * Returns the stage that ends at the barrier `sequence`, counted from 1; undefined for 0, the start. A group (`joinGroup`) repeats its only
 * stage.
 */
export function stageAt(plan: PlanState, sequence: number): StageSpec | undefined {
  return plan.spec.stages[(plan.group === null ? sequence : Math.min(sequence, 1)) - 1]
}

/** The heartbeat and query settings in force. */
export function heartbeatSpec(state: CoreState): typeof idleBarrier {
  return withCrowd(state, plannedHeartbeats(state))
}

/** Returns the heartbeat settings with longer times if many peers share this host, because heartbeats alone would keep it busy. */
export function withCrowd(state: CoreState, spec: typeof idleBarrier): typeof idleBarrier {
  const { connectMs } = state.crowd
  if (connectMs <= spec.heartbeatIntervalMs) return spec
  return { ...spec, heartbeatIntervalMs: connectMs, queryTimeoutMs: Math.max(spec.queryTimeoutMs, connectMs) }
}

/**
 * Returns the heartbeat settings of the open sequence, else of the first stage, else the idle ones. They are adjusted to the size of the
 * run, but not to a crowded host.
 */
export function plannedHeartbeats(state: CoreState): typeof idleBarrier {
  const plan = openPlan(state)
  const stage = plan === null ? undefined : (stageAt(plan, plan.openSequence) ?? stageAt(plan, 1))
  return forSize(stage?.barrier ?? idleBarrier, sizeOf(state))
}

/**
 * Returns the heartbeat settings for a run of `size` peers: unchanged up to `limits.usualPaceMax`. Above that, the heartbeat interval and
 * the query timeout get a minimum in proportion to the size (3.9 s for 1,000), because a leader can only answer a limited number of pings
 * in a second.
 */
export function forSize(spec: typeof idleBarrier, size: number): typeof idleBarrier {
  if (size <= limits.usualPaceMax) return spec
  const leastMs = (limits.idleHeartbeatMs * size) / limits.usualPaceMax
  return {
    ...spec,
    heartbeatIntervalMs: Math.max(spec.heartbeatIntervalMs, leastMs),
    queryTimeoutMs: Math.max(spec.queryTimeoutMs, leastMs),
  }
}

/**
 * Returns the number of peers that timers are scaled to. In a plan it is the number of members at the start, so that leases last equally
 * long for all leaders. In a group (`joinGroup`) it is the current size, and without a plan the connected peers plus this one.
 */
export function sizeOf(state: CoreState): number {
  const plan = openPlan(state)
  if (plan === null) return state.connectedCount + 1
  return plan.group === null ? (plan.log[0] ?? plan).members.length : plan.roster.length
}

/** Returns how long a peer may be unheard before it counts as silent: the heartbeat interval times the heartbeats that it may miss. */
export function silenceMs(state: CoreState): number {
  const spec = heartbeatSpec(state)
  return spec.heartbeatIntervalMs * spec.missedThreshold
}

/** Returns the peer's name, or its ID if the name isn't known. */
export function nameOf(state: CoreState, peer: PeerId): string {
  if (peer === state.self.peer) return state.self.name
  const known = state.peers.get(peer)?.member ?? memberOf(state.plan?.roster ?? [], peer)
  return known?.name ?? peer
}

/** Tells whether a peer counts as alive. False if it is unknown, gone or doesn't answer, or was restarted since it was `incarnation`. */
export function isAlive(known: PeerState | undefined, incarnation: string): boolean {
  return known?.verdict === 'alive' && known.member.incarnation === incarnation
}

/** True if the current incarnation of `peer` is one of `members`. */
export function isMember(state: CoreState, members: readonly Member[], peer: PeerId): boolean {
  if (peer === state.self.peer) return isNamed(members, state.self)
  const known = state.peers.get(peer)
  return known !== undefined && isNamed(members, known.member)
}

/**
 * Returns `plan`, which `peer` says it is in, or null if this peer knows that the plan is over for `peer`, which just hasn't heard that
 * yet.
 */
export function planUnderWay(state: CoreState, peer: PeerId, plan: PlanRef | null): PlanRef | null {
  const ended = plan === null ? undefined : state.archive.find(({ ref }) => samePlan(ref, plan))
  const last = ended?.decisions.at(-1)
  // A member that wasn't ready at the last barrier may still be running its stage.
  const isDone = ended?.status === 'completed' && last?.kind === 'release' && last.ready.includes(peer)
  return ended?.status === 'aborted' || isDone ? null : plan
}
