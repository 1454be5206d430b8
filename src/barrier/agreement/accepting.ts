/**
 * The acceptor. A peer accepts a start only when it has prepared for the plan. A start needs every member, so the first
 * stage begins when all are prepared. To the agreement this looks like a slow network; other messages are answered as usual.
 */

import { assert } from '../assert.ts'
import { limits } from '../limits.ts'
import { openPlan, samePlan } from '../membership.ts'
import { paced } from '../pace.ts'
import { compareBallots, sameBallot } from '../protocol/ballot.ts'
import type { Accepted, StartDecision } from '../protocol/decisions.ts'
import type { PlanRef } from '../protocol/plans.ts'
import { slotOf } from '../protocol/slots.ts'
import type { PlanState } from '../state.ts'
import type { Step } from '../step.ts'

/**
 * Stores the proposal as this peer's accepted value for the next decision. For a start, it also remembers that it accepted this plan. It
 * sends nothing.
 */
export function accept(step: Step, plan: PlanState, proposal: Accepted): void {
  plan.accepted = proposal
  if (proposal.decision.kind === 'start') step.state.joinedPlans.set(plan.ref.uid, true)
}

/** Returns the longest time that a start waits for a member to prepare. */
export function armMsMax({ state }: Step): number {
  return Math.max(paced(state, limits.armMsMax), limits.crowdArmTurns * state.crowd.connectMs)
}

/** Asks the driver to prepare for the plan (bound -> arming), and sets the time at which this peer stops waiting for that. */
export function beginArming(step: Step, plan: PlanState, start: StartDecision): void {
  plan.arming = { until: step.now + Math.min(start.armMs, armMsMax(step)), proposal: null }
  step.emit({ type: 'plan_proposed', decision: start, plan: plan.ref })
}

/** Accepts a proposal and tells its leader. While this peer still prepares for the plan, a start is kept and accepted later. */
export function takeProposal(step: Step, plan: PlanState, proposal: Accepted): void {
  if (plan.arming !== null && proposal.decision.kind === 'start') plan.arming.proposal = proposal
  else answer(step, plan, proposal)
}

/** Handles the driver's input that it has prepared for the plan `ref`: accepts the start that was kept until then, if any. */
export function onArmed(step: Step, ref: PlanRef): void {
  const plan = openPlan(step.state)
  if (plan !== null && samePlan(plan.ref, ref)) endArming(step, plan)
}

/** Stops waiting for the driver once its time to prepare is over. The peer takes part anyway, and begins its first stage late. */
export function tickArming(step: Step): void {
  const plan = openPlan(step.state)
  if (plan !== null && plan.arming !== null && step.now >= plan.arming.until) endArming(step, plan)
}

/** Returns when this peer stops waiting for its driver to prepare for the plan; null if it isn't preparing. */
export function armingWakeAt(step: Step): number | null {
  return openPlan(step.state)?.arming?.until ?? null
}

/** arming -> armed. Drops the kept proposal if this peer has promised a higher ballot since. */
function endArming(step: Step, plan: PlanState): void {
  const proposal = plan.arming?.proposal ?? null
  plan.arming = null
  if (proposal !== null && sameBallot(proposal.ballot, step.state.promised)) answer(step, plan, proposal)
}

function answer(step: Step, plan: PlanState, proposal: Accepted): void {
  const { ballot, decision } = proposal
  assert(compareBallots(ballot, step.state.promised) >= 0, 'B4 nothing is accepted below what was promised')
  accept(step, plan, proposal)
  step.send(ballot.peer, { type: 'accept', ballot, plan: plan.ref, sequence: slotOf(decision) })
}
