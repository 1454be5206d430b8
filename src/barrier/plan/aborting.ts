/** Aborting: the leader hears of a request, and stops the members first, so that its decision has their work. */

import { limits } from '../limits.ts'
import { openPlan, samePlan, showPlan } from '../membership.ts'
import { paced } from '../pace.ts'
import type { Message } from '../protocol/messages.ts'
import type { PeerId, PlanRef } from '../protocol/plans.ts'
import type { Aborting, LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { awaitsEditions, ofLost, reachable, unreported } from './collecting.ts'
import type { Standing } from './policy.ts'

/**
 * Requests the abort of a plan: notes the reason, and a follower passes it on to the leader. `wanted` is the plan to abort, which this peer
 * may not know of yet; null means the running one.
 */
export function askAbort(step: Step, reason: string, wanted: PlanRef | null = null): void {
  const { state } = step
  const plan = openPlan(state)
  if (plan !== null && (wanted === null || samePlan(plan.ref, wanted))) plan.abortReason ??= reason
  const target = wanted ?? plan?.ref ?? state.leaderPlan
  if (state.lead === null && state.leader !== null && target !== null) {
    step.send(state.leader.peer, { type: 'abort_request', plan: target, reason })
  }
}

/** Notes another peer's reason to abort the open plan, which a leader then acts on. Rejects a request for another plan. */
export function onAbortRequest(step: Step, from: PeerId, message: Extract<Message, { type: 'abort_request' }>): void {
  const plan = openPlan(step.state)
  if (plan === null || !samePlan(plan.ref, message.plan)) {
    step.reject('stale_plan', from, 'abort_request', showPlan(plan?.ref ?? null), showPlan(message.plan))
  } else plan.abortReason ??= message.reason
}

/**
 * Leader: tells the members that still work to stop before an abort. Returns true while it waits for their final reports, or for the
 * partial results (editions) of those that give none.
 */
export function awaitsWork(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
  aborting: Aborting,
  standings: readonly Standing[],
): boolean {
  const { state, now } = step
  const wanted = unreported(plan)
  const lacking = new Set(wanted.map(({ peer }) => peer))
  const working = reachable(step, standings).filter((peer) => lacking.has(peer))
  const stoppedBy = aborting.since + paced(state, limits.stopMs)
  if (working.length === 0 || now >= stoppedBy) return awaitsEditions(step, plan, lead, standings, wanted)

  if (now >= aborting.stopAt) {
    aborting.stopAt = now + paced(state, limits.collectAgainMs)
    const order = { sequence: plan.openSequence, reason: aborting.reason }
    step.sendEach(working, { type: 'stop', ballot: lead.ballot, plan: plan.ref, ...order })
    if (working.includes(state.self.peer)) stopStage(step, plan, order)
  }
  lead.recheckAt = stoppedBy
  awaitsEditions(step, plan, lead, standings, ofLost(wanted, standings))
  lead.recheckAt = Math.min(lead.recheckAt, aborting.stopAt, stoppedBy)
  return true
}

/**
 * Stops this peer's work on the leader's order, unless it has finished that stage or its driver keeps no partial results (editions). The
 * abort isn't decided yet, and its leader may die first. So each ready report of a stopped member carries the reason, and a leader that
 * counts such a report aborts too. Otherwise `best_effort` would release a stage that was cut short.
 */
export function stopStage(
  step: Step,
  plan: PlanState,
  { sequence, reason }: Pick<Extract<Message, { type: 'stop' }>, 'sequence' | 'reason'>,
): void {
  const hasFinished = plan.position > sequence || (plan.position === sequence && !plan.running)
  if (!plan.editions.areKept || plan.isStopped || hasFinished) return
  plan.isStopped = true
  plan.abortReason ??= reason
  emitStop(step, plan)
}

/**
 * Tells the driver to stop the running stage, if a leader has stopped this peer. A stopped member that is behind also stops each later
 * stage, as soon as it gets there.
 */
export function emitStop(step: Step, { ref, position, running, isStopped, abortReason }: PlanState): void {
  if (!isStopped || !running || abortReason === null) return
  step.emit({ type: 'stop_stage', plan: ref, sequence: position, reason: abortReason })
}
