/** When a plan ends early, each member has reported, has stopped, or is unknown. An end that nobody has confirmed is unknown. */

import { isNamed } from '../invariants.ts'
import { hasEnded } from '../leadership/ended.ts'
import { samePlan, silenceMs, stageAt } from '../membership.ts'
import type { Exclusion, Unreported } from '../protocol/decisions.ts'
import { finalsOf, workKey } from '../protocol/editions.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import type { PlanStatus } from '../protocol/status.ts'
import type { CoreState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { heldReports } from './reports.ts'

/** Returns the members that haven't reported: their final report is missing, or they may go on alone after it (`best_effort`). */
export function unreportedMembers(state: CoreState, plan: PlanState): Member[] {
  const sequence = plan.openSequence
  const readies = plan.reports.get(sequence)
  const finals = new Set(finalsOf(heldReports(plan, sequence), sequence).map(workKey))
  const mayGoOn = stageAt(plan, sequence)?.barrier.policy === 'best_effort'
  return plan.members.filter((member) => {
    const hasReport = readies?.has(member.peer) === true || finals.has(workKey({ ...member, sequence }))
    return !hasReport || (mayGoOn && !hasStopped(state, plan, member))
  })
}

/** Leader: returns what its abort says of the processes that haven't reported. `workLeftMs` is as in lease.ts. */
export function unreportedAtAbort(
  step: Step,
  plan: PlanState,
  workLeftMs: (peer: PeerId) => number | null,
): Unreported[] {
  const { state } = step
  if (plan.openSequence === 0) return []

  const members = unreportedMembers(state, plan).map((member) => {
    const end = endOf(member, hasStopped(state, plan, member))
    // A member that is behind or alone does other work than that of the open stage.
    const forMs = end.state === 'stopped' || hasBestEffort(plan) ? null : workLeftMs(member.peer)
    return forMs === null ? end : { ...end, forMs }
  })
  return [...members, ...excludedAtWork(step, plan)]
}

/** Returns the part of `plan_finished` that says who may still be working; empty unless the plan has ended early. */
export function unreportedNote(
  step: Step,
  plan: PlanState,
  status: PlanStatus,
): { readonly unreported?: readonly Unreported[] | undefined } {
  const { state } = step
  if (status !== 'aborted' && status !== 'quorum_lost') return {}
  const last = plan.log.at(-1)
  if (last?.kind === 'abort') return { unreported: last.unreported }

  // Without a decision, a member that was ready may go on with the next stage.
  const others = plan.members.filter(({ peer }) => peer !== state.self.peer)
  const ends = others.map((one) => endOf(one, hasStopped(state, plan, one)))
  return { unreported: [...ends, ...excludedAtWork(step, plan)] }
}

function endOf({ peer, name }: Member, isStopped: boolean): Unreported {
  return { peer, name, state: isStopped ? 'stopped' : 'unknown' }
}

/** Tells whether the member is known to do no more work in this plan. */
function hasStopped(state: CoreState, plan: PlanState, member: Member): boolean {
  return hasSaidStopped(state, plan, member) || hasEnded(state, member)
}

function hasSaidStopped(state: CoreState, plan: PlanState, member: Member): boolean {
  if (member.peer === state.self.peer) return plan.isStopped && !plan.running
  const hasLeftPlan = plan.gone.has(member.peer) && !hasBestEffort(plan)
  return plan.stopped.has(member.peer) || hasLeftPlan
}

/** Tells whether a barrier up to the open one lets a member go on alone. */
function hasBestEffort({ spec, openSequence }: PlanState): boolean {
  return spec.stages.slice(0, openSequence).some(({ barrier }) => barrier.policy === 'best_effort')
}

/** Returns the processes that `best_effort` has excluded without proof of their end. They may have gone on alone. */
function excludedAtWork({ state, now }: Step, { ref, log, members }: PlanState): Unreported[] {
  // A node that has learned of its exclusion follows this leader as an idle peer.
  const isIdle = ({ peer }: Member): boolean => {
    const known = state.peers.get(peer)
    return known !== undefined && now - known.pingedAt < silenceMs(state) && !samePlan(known.plan, ref)
  }
  const dropped = log.flatMap((decision, slot) => {
    if (decision.kind !== 'release' || decision.policy !== 'best_effort') return []
    const ended = new Set(decision.excluded.flatMap((one) => (one.hasEnded || hasSaidGoodbye(one) ? one.peer : [])))
    const before = log[slot - 1]?.members ?? []
    return before.filter((one) => !isNamed(decision.members, one) && !ended.has(one.peer))
  })
  const atWork = dropped.filter((one) => !isNamed(members, one) && !hasEnded(state, one) && !isIdle(one))
  return [...new Map(atWork.map(({ peer, name }) => [peer, name]))].map(([peer, name]) => ({
    peer,
    name,
    state: 'unknown',
    wasExcluded: true,
  }))
}

/** A member that has only left the plan is `isSilent`. Decisions only say that if the drivers keep editions, as they do `heardForMs`. */
function hasSaidGoodbye({ reason, heardForMs, isSilent }: Exclusion): boolean {
  return reason === 'left' && heardForMs !== undefined && isSilent !== true
}
