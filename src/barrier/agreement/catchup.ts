/** Sends missing decisions to members that are behind, and refusals to leaders of plans that this peer isn't part of. */

import { limits } from '../limits.ts'
import { announcedStart, groupOf, heartbeatSpec, isInsider, leftPlan, samePlan } from '../membership.ts'
import type { Decision } from '../protocol/decisions.ts'
import type { Ballot, PeerId, PlanRef } from '../protocol/plans.ts'
import { slotOf } from '../protocol/slots.ts'
import type { CoreState, GroupState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'

export const NOT_IN_PLAN = "isn't taking part in this plan"

/**
 * Asks the peer `to` for the decisions that this peer lacks before `until`, a position in the plan's log. Many peers may tell it that it is
 * behind, so it asks again only if nothing arrived for a heartbeat interval, and doubles that wait each time.
 */
export function askDecisions(step: Step, plan: PlanState, to: PeerId, until: number): void {
  const { state, now } = step
  const { catchup } = plan
  if (catchup !== null && now < catchup.at + catchup.waitMs) return
  // A slow message is arriving from that peer, which may be the answer. Further copies would only hold up the next barrier.
  if (state.received?.from === to && now - state.received.at < limits.receivingMs) return
  const intervalMs = heartbeatSpec(state).heartbeatIntervalMs
  const waitMs = catchup === null ? intervalMs : Math.min(2 * catchup.waitMs, limits.repeatIntervalsMax * intervalMs)
  plan.catchup = { until, at: now, waitMs }
  step.send(to, { type: 'catchup', plan: plan.ref, sequence: plan.openSlot })
}

/**
 * Holds back requests for the decisions before the slot `until`, as if one had just been sent. The leader has announced a decision, so its
 * value is probably on its way.
 */
export function awaitDecision({ state, now }: Step, plan: PlanState, until: number): void {
  plan.catchup ??= { until, at: now, waitMs: heartbeatSpec(state).heartbeatIntervalMs }
}

/**
 * Sends the peer `to` the decisions that it may see, from the position `sequence` in the plan's log on. In a group (`joinGroup`), a peer
 * that asks from 0 gets a welcome instead. Returns false if this peer has none to give.
 */
export function giveDecisions(step: Step, to: PeerId, plan: PlanRef, sequence: number): boolean {
  const { state } = step
  const own = samePlan(state.plan?.ref ?? null, plan) ? state.plan : null
  if (own !== null && groupOf(own) !== null && sequence === 0) return sendWelcome(step, own, to)
  const list = decisionsFor(state, to, plan).filter((decision) => slotOf(decision) >= sequence)
  for (const decision of list) {
    step.send(to, { type: 'decision', decision, startAt: own === null ? null : announcedStart(own, decision) })
  }
  return list.length > 0
}

/** Sends what a peer needs to enter a running group, or to begin its return to a plan. Returns false if no start is decided. */
export function sendWelcome(step: Step, plan: PlanState, to: PeerId): boolean {
  const [start] = plan.decisions
  if (start?.kind !== 'start') return false
  step.send(to, { type: 'welcome', start, latest: plan.group?.latest ?? null })
  return true
}

/** Returns the position in the plan's log after the last decision that this peer can give to the peer `to`; 0 if it can give none. */
export function knownUntil(state: CoreState, to: PeerId, plan: PlanRef): number {
  const last = decisionsFor(state, to, plan).at(-1)
  return last === undefined ? 0 : slotOf(last) + 1
}

/**
 * Returns the decisions of a running or archived plan that the peer `to` may see: all if it is or may be a member (`isInsider`), else none,
 * because they contain results. If the plan is a group (processes that meet through `joinGroup`), any peer gets the few decisions that are
 * kept, because a group doesn't remember whom it has dropped.
 */
export function decisionsFor(state: CoreState, to: PeerId, plan: PlanRef): readonly Decision[] {
  const own = samePlan(state.plan?.ref ?? null, plan) ? state.plan : null
  const group = groupOf(own)
  if (own !== null && group !== null) return groupDecisions(own, group)
  if (state.farewell?.isInGroup && samePlan(state.farewell.plan, plan)) return state.farewell.decisions
  const held = own ?? state.archive.find((ended) => samePlan(ended.ref, plan))
  return held !== undefined && isInsider(state, held, to) ? (own?.log ?? held.decisions) : []
}

/**
 * Returns the only decisions that a group (`joinGroup`) keeps: its start, its last released barrier (meeting) and its newest decision, each
 * once.
 */
export function groupDecisions(plan: PlanState, group: GroupState): Decision[] {
  return [...new Set([...plan.decisions, group.lastMeeting, group.latest])].filter((decision) => decision !== null)
}

/**
 * Tells the peer `to` that this peer will never accept anything of `plan`, and remembers that. If this peer hadn't accepted the start
 * before, the refusal proves that the start wasn't chosen.
 */
export function refuse(step: Step, to: PeerId, ballot: Ballot, plan: PlanRef, reason: string): void {
  const { refusedPlans, joinedPlans, planMax } = step.state
  const accepted = joinedPlans.get(plan.uid) === true
  const busyWith = step.state.plan?.ref ?? null
  if (!refusedPlans.includes(plan.uid)) refusedPlans.push(plan.uid)
  if (refusedPlans.length > limits.refusedPlansMax) refusedPlans.shift()
  const leftAt = leftPlan(step.state, plan)?.decisions.length
  const { path, stopped } = step.state.archive.find(({ ref }) => samePlan(ref, plan)) ?? {}
  const how = { ...(leftAt && { leftAt }), ...(path && { path }), ...(stopped !== undefined && { stopped }) }
  step.send(to, { type: 'refuse', ballot, plan, reason, accepted, busyWith, planMax, ...how })
}
