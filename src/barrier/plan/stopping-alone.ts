/**
 * Anyone can stop: a member that is asked to abort its plan stops its load at once. If it then gets no decision, and hears no leader that
 * is collecting, it leaves the plan and decides nothing.
 */

import { scheduleElection, stepDown } from '../leadership/following.ts'
import { limits } from '../limits.ts'
import { isMember, openPlan, samePlan } from '../membership.ts'
import { abortPaced } from '../pace.ts'
import type { StopRequest } from '../protocol/endings.ts'
import type { Message } from '../protocol/messages.ts'
import type { PeerId } from '../protocol/plans.ts'
import type { CoreState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { stopAloneMs, stopStage } from './aborting.ts'
import { finish } from './course.ts'

type Leave = Extract<Message, { type: 'leave' }>

/**
 * Stops the load of this peer, which a person or a program has asked to abort, and notes that it stops alone if no decision comes. Don't
 * call it for a request that another member passes on. Does nothing in a group (`joinGroup`).
 */
export function wantStop(step: Step, ending: StopRequest): void {
  const { plan } = step.state
  if (plan === null || plan.group !== null) return
  plan.wantedStop ??= { ending, dueAt: null }
  if (openPlan(step.state) !== null) stopStage(step, plan, ending)
}

/** Ends the plan for this peer alone, if it was asked to abort and the members haven't decided that in time (`limits.stopAloneMs`). */
export function stopIfUndecided(step: Step): void {
  const { state, now } = step
  const { plan } = state
  // Before its start, a plan has no load.
  if (plan?.wantedStop == null || plan.openSequence === 0) return

  plan.wantedStop.dueAt ??= now + stopAloneMs(state)
  // No decision can come if this peer goes on alone, or the last barrier is released.
  if (now < plan.wantedStop.dueAt && openPlan(state) !== null) return

  resign(step)
  plan.unilateral = true
  finish(step, 'aborted', plan.wantedStop.ending)
}

/** Returns the part of a LEAVE that says why this peer has stopped alone in its last plan; empty if it hasn't. */
export function stoppedAloneNote({ archive }: CoreState): Pick<Leave, 'stopped'> {
  const last = archive.at(-1)
  return last?.stopped === undefined ? {} : { stopped: { plan: last.ref, ending: last.stopped } }
}

/** Takes the LEAVE of a member that has stopped alone as its request to abort, so that its absence doesn't pass for a fault. */
export function noteStoppedAlone({ state }: Step, from: PeerId, { stopped }: Leave): void {
  const plan = openPlan(state)
  if (plan === null || stopped === undefined || !samePlan(plan.ref, stopped.plan)) return
  if (isMember(state, plan.members, from)) plan.abortReason ??= stopped.ending
}

/** Gives up the lead and any campaign, because this peer is about to leave its plan without a decision. */
export function resign(step: Step): void {
  const { state } = step
  if (state.lead !== null) stepDown(step, 'it has left the plan')
  state.campaign = null
  if (state.leader === null) scheduleElection(step, limits.campaignRetryMaxMs)
}

/** Extends the waits of an abort, because this process was `lateMs` late itself, and couldn't hear the others. */
export function extendAbort({ state, now }: Step, { wantedStop }: PlanState, lateMs: number): void {
  if (wantedStop?.dueAt != null) wantedStop.dueAt = Math.min(now + stopAloneMs(state), wantedStop.dueAt + lateMs)
  const aborting = state.lead?.aborting ?? null
  if (aborting !== null) aborting.until = Math.min(now + abortPaced(state, limits.stopMs), aborting.until + lateMs)
}
