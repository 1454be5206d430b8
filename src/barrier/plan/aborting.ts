/** Aborting on request: the leader hears of it and proposes the abort to the members. */

import { openPlan, samePlan, showPlan } from '../membership.ts'
import type { Message } from '../protocol/messages.ts'
import type { PeerId, PlanRef } from '../protocol/plans.ts'
import type { Step } from '../step.ts'

/** `wanted`: the plan to abort, which this peer may not know of yet; null: the running one. Followers pass it on to the leader. */
export function askAbort(step: Step, reason: string, wanted: PlanRef | null = null): void {
  const { state } = step
  const plan = openPlan(state)
  if (plan !== null && (wanted === null || samePlan(plan.ref, wanted))) plan.abortReason ??= reason
  const target = wanted ?? plan?.ref ?? state.leaderPlan
  if (state.lead === null && state.leader !== null && target !== null) {
    step.send(state.leader.peer, { type: 'abort_request', plan: target, reason })
  }
}

export function onAbortRequest(step: Step, from: PeerId, message: Extract<Message, { type: 'abort_request' }>): void {
  const plan = openPlan(step.state)
  if (plan === null || !samePlan(plan.ref, message.plan)) {
    step.reject('stale_plan', from, 'abort_request', showPlan(plan?.ref ?? null), showPlan(message.plan))
  } else plan.abortReason ??= message.reason
}
