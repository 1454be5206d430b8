/**
 * When a peer without a majority stops waiting, and then ends its plan or goes on alone. Plans and groups have one rule: nobody waits for
 * a majority that can't come about. While one can, the barrier's timers apply.
 */

import { farewellMs } from '../agreement/last-decision.ts'
import { hasEnded } from '../leadership/ended.ts'
import { loseLeader, scheduleElection, stepDown } from '../leadership/following.ts'
import { hasRefusedLong, refusedSince } from '../leadership/refusals.ts'
import { lostAfterMsOf } from '../leadership/silence.ts'
import { limits } from '../limits.ts'
import { groupOf, mayRejoin, openPlan, silenceMs, stageAt } from '../membership.ts'
import { paced } from '../pace.ts'
import type { Member } from '../protocol/plans.ts'
import type { Leaderless } from '../protocol/status.ts'
import type { CoreState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { wantedEditions } from './collecting.ts'
import { finish, releaseAlone } from './course.ts'
import { needsLease } from './lease.ts'
import { startLoad } from './load-start.ts'
import { hopelessFrom, isHopeless, isOut, missingMembers } from './missing.ts'
import { limitRules } from './policy.ts'

const NEVER = Number.POSITIVE_INFINITY

/** Probes the members that refuse connections. If this peer has waited long enough for a majority, it ends the plan or goes on alone. */
export function tickGivingUp(step: Step): void {
  const { state, now } = step
  const { plan } = state
  if (plan === null) return

  if (now >= probeAt(step, plan)) {
    plan.probeAt = now + paced(state, limits.refusalAgainMs)
    for (const { peer } of refusingMembers(step, plan)) step.emit({ type: 'probe', peer })
  }
  if (now >= givesUpAt(state, plan)) giveUp(step, plan)
  else plan.lastQuestion = null
}

/** Returns when `tickGivingUp` next has something to do; null if it has no timer. */
export function givingUpWakeAt(step: Step): number | null {
  const { plan } = step.state
  if (plan === null) return null
  const at = Math.min(probeAt(step, plan), plan.lastQuestion?.until ?? givesUpAt(step.state, plan))
  return at === NEVER ? null : at
}

/** Gives up the lead, or a leader that has ended, if no majority is left. The connection to a deleted pod may look open for long. */
export function dropHopelessLeader(step: Step): void {
  const { state } = step
  const plan = openPlan(state)
  if (plan === null || state.leader === null || !isHopeless(state, plan)) return

  const leader = state.peers.get(state.leader.peer)?.member
  if (state.lead !== null) stepDown(step, 'it can no longer reach a majority of the members')
  else if (leader !== undefined && hasEnded(state, leader)) {
    state.silentLeader = state.leader
    loseLeader(step, 'its process has ended')
  }
  if (state.leader === null) scheduleElection(step, limits.campaignRetryMs)
}

/**
 * Describes a plan without a leader: which members are missing, and how long this peer keeps waiting. Null if it has a leader or needs
 * none.
 */
export function leaderless(state: CoreState, now: number): Leaderless | null {
  const plan = openPlan(state)
  if (plan === null || state.leader !== null) return null

  const expectedAt = Math.max(hopelessFrom({ state, now }, plan), inVainAt(state, plan))
  const at = Math.min(givesUpAt(state, plan), expectedAt)
  return {
    plan: plan.ref,
    sinceMs: Math.max(0, now - state.leaderlessSince),
    members: plan.members.length,
    missing: missingMembers({ state, now }, plan),
    givesUpInMs: at === NEVER ? null : Math.max(0, at - now),
    next: mayGoAlone(plan) ? 'unilateral' : 'quorum_lost',
  }
}

/** The mesh stops dialling a peer that refuses. These probes show that the refusals last, or reconnect when a firewall opens again. */
function probeAt(step: Step, plan: PlanState): number {
  const { leader, leaderlessSince } = step.state
  if ((leader !== null && !plan.unilateral) || refusingMembers(step, plan).length === 0) return NEVER
  // An election usually ends before that.
  return Math.max(plan.probeAt, leaderlessSince + limits.refusalAgainMs)
}

function refusingMembers(step: Step, { members }: PlanState): Member[] {
  const { state } = step
  if (state.refusals.size === 0) return []
  return members.filter(
    (member) => refusedSince(step, member) !== null && !hasRefusedLong(state, member) && !hasEnded(state, member),
  )
}

/** When this peer gives up on the others. It doesn't while a slow message arrives: that may be the decision that it lacks. */
function givesUpAt(state: CoreState, plan: PlanState): number {
  const vainAt = inVainAt(state, plan)
  const at = Math.min(vainAt !== NEVER && isHopeless(state, plan) ? vainAt : NEVER, patienceEndsAt(state, plan))
  return state.received === null ? at : Math.max(at, state.received.at + limits.receivingMs)
}

/** When this peer gives up if no majority is left. A peer that may go on alone first finishes its stage. */
function inVainAt(state: CoreState, plan: PlanState): number {
  // A peer that was asked to abort has a short timer of its own, and ends as aborted.
  if (plan.wantedStop !== null) return NEVER
  if (plan.running && plan.load !== 'armed' && mayGoAlone(plan)) return NEVER
  if (plan.unilateral) return plan.runningSince
  if (state.leader !== null || openPlan(state) === null) return NEVER
  return state.leaderlessSince + (mayLackDecision(state, plan) ? farewellMs(state) : limits.hopelessMs)
}

/**
 * A decision that this peer lacks may have ended the plan, or dropped the members that have ended. So it waits until each remaining member
 * has said that it has no newer one.
 */
function mayLackDecision(state: CoreState, plan: PlanState): boolean {
  return plan.members.some((member) => {
    if (member.peer === state.self.peer || isOut(state, plan, member)) return false
    return (state.peers.get(member.peer)?.noNewsAt ?? Number.NEGATIVE_INFINITY) < state.leaderlessSince
  })
}

/**
 * When this peer has waited long enough for members that may come back: after `agent_barrier_timeout`, and after an election had time to
 * finish. Never while it has a leader or waits for nobody.
 */
function patienceEndsAt(state: CoreState, plan: PlanState): number {
  if (groupOf(plan) !== null) return meetingLostAt(state, plan)
  if (plan.running && (plan.load !== 'armed' || plan.unilateral)) return workLostAt(state, plan)
  const stage = stageAt(plan, plan.position)
  const timeoutMs = stage?.barrier.barrierTimeoutMs ?? plan.spec.agentReadyTimeoutMs
  // A peer that continues alone doesn't need a leader.
  if (plan.unilateral) return plan.waitingSince + timeoutMs
  if (state.leader !== null || plan.decisions[plan.position] !== undefined) return NEVER
  // A wait that may take hours must survive an outage in its last minute as it would in its first.
  const mayWaitLong = plan.running || (stage !== undefined && limitRules(stage.barrier).timeout !== 'always')
  const leaderlessMs = mayWaitLong ? timeoutMs : Math.min(timeoutMs, silenceMs(state))
  const awaitedMs = awaitedByOthersMs(state, plan)
  return Math.max(plan.waitingSince + timeoutMs, state.leaderlessSince + Math.max(leaderlessMs, awaitedMs))
}

/**
 * For how long the others wait for this peer, if it is the one that is cut off. They may be at the next barrier by now. That also holds at
 * the start: it may have been decided since this peer accepted it.
 */
function awaitedByOthersMs(state: CoreState, plan: PlanState): number {
  const own = stageAt(plan, plan.position)
  const next = stageAt(plan, plan.position + 1)
  const hasHardTimeout = own !== undefined && limitRules(own.barrier).timeout === 'always'
  const silentMs = hasHardTimeout ? 0 : Math.max(lostAfterMsOf(own), lostAfterMsOf(next))

  const stage = own ?? next
  const returnMs = stage !== undefined && mayRejoin(stage) ? (stage.barrier.rejoinMs ?? 0) + farewellMs(state) : 0
  return Math.max(silentMs, returnMs)
}

/** When this peer gives up while its stage runs, because its work gets no lease. */
function workLostAt(state: CoreState, plan: PlanState): number {
  const barrier = stageAt(plan, plan.position)?.barrier
  if (barrier === undefined || barrier.policy === 'best_effort') return NEVER
  if (plan.lease === null || !needsLease(plan)) return NEVER

  const { barrierTimeoutMs, rejoinMs } = barrier
  // Nobody gives a lease to a peer that continues alone.
  if (plan.unilateral) return plan.runningSince + barrierTimeoutMs
  if (state.leader !== null) return NEVER

  const aloneSince = Math.max(plan.runningSince, state.leaderlessSince)
  const patienceMs = limitRules(barrier).timeout === 'always' ? barrierTimeoutMs : limits.leaselessMs
  const returnMs = rejoinMs === undefined ? 0 : rejoinMs + farewellMs(state)
  return Math.max(Math.max(aloneSince, plan.lease.until) + patienceMs, aloneSince + returnMs)
}

/** When a member of a group gives up a meeting that has waited without a leader. */
function meetingLostAt(state: CoreState, plan: PlanState): number {
  if (state.leader !== null || plan.running) return NEVER
  const patienceMs = stageAt(plan, plan.position)?.barrier.barrierTimeoutMs ?? 0
  return Math.max(plan.waitingSince, state.leaderlessSince) + patienceMs
}

/** A peer that knows of an abort must not go on with the next stage. */
function mayGoAlone(plan: PlanState): boolean {
  return stageAt(plan, plan.position)?.barrier.policy === 'best_effort' && plan.abortReason === null
}

function giveUp(step: Step, plan: PlanState): void {
  const { state, now } = step
  const goesAlone = mayGoAlone(plan)
  if (goesAlone && !plan.running && awaitsOwnEditions(step, plan)) return

  plan.lastQuestion = null
  if (state.leader === null) {
    state.campaign = null
    state.electionAt = now + limits.campaignRetryMaxMs
  }
  if (!goesAlone) {
    const agents = missingMembers(step, plan)
    finish(step, 'quorum_lost', { code: 'too_few', members: plan.members.length, agents, more: 0 }, true)
  } else if (plan.running) startLoad(step, plan, now)
  else releaseAlone(step)
}

/** Asks the driver for the others' newest editions (partial results), so that the release carries them. Returns true until it has answered. */
function awaitsOwnEditions(step: Step, plan: PlanState): boolean {
  const { state, now } = step
  if (plan.lastQuestion !== null) return now < plan.lastQuestion.until

  const wanted = wantedEditions(plan)
  if (wanted.length === 0) return false
  state.nonce += 1
  plan.lastQuestion = { nonce: state.nonce, until: now + limits.collectMs }
  step.emit({ type: 'editions_wanted', plan: plan.ref, asker: state.self.peer, nonce: state.nonce, wanted })
  return true
}
