/** Anyone can stop: a member that was asked to abort its plan, and gets no decision in time, leaves the plan and decides nothing. */

import { scheduleElection, stepDown } from '../leadership/following.ts'
import { limits } from '../limits.ts'
import { paced } from '../pace.ts'
import type { Step } from '../step.ts'
import { finish } from './course.ts'

/**
 * Notes that a person or a program has asked this peer itself to abort, so that it stops alone if no decision comes. Don't call it for a
 * request that another member passes on. Does nothing in a group (`joinGroup`).
 */
export function wantStop({ state: { plan } }: Step, reason: string): void {
  if (plan !== null && plan.group === null) plan.wantedStop ??= { reason, dueAt: null }
}

/** Ends the plan for this peer alone, if it was asked to abort and the members haven't decided that in time (`limits.stopAloneMs`). */
export function stopIfUndecided(step: Step): void {
  const { state, now } = step
  const { plan } = state
  // Before its start, a plan has no load.
  if (plan?.wantedStop == null || plan.openSequence === 0) return

  plan.wantedStop.dueAt ??= now + paced(state, limits.stopAloneMs) + state.crowd.connectMs
  if (now < plan.wantedStop.dueAt) return

  if (state.lead !== null) stepDown(step, 'it has left the plan')
  state.campaign = null
  if (state.leader === null) scheduleElection(step, limits.campaignRetryMaxMs)

  plan.unilateral = true
  finish(step, 'aborted', plan.wantedStop.reason)
}
