/** The changes of a plan's members (`rejoin`): what a leader proposes, and what the next release repeats of them. */

import { admit } from '../group/admission.ts'
import { isNamed } from '../invariants.ts'
import { limits } from '../limits.ts'
import { mayRejoin } from '../membership.ts'
import type { Dating, Exclusion, ReleaseDecision, StageReport } from '../protocol/decisions.ts'
import { workKey } from '../protocol/editions.ts'
import { reportsThatFit } from '../protocol/payloads.ts'
import type { Member, StageSpec } from '../protocol/plans.ts'
import { changesAt } from '../protocol/slots.ts'
import type { LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { isLost, lastSignOf, withSilence } from './absence.ts'
import { witnessNote } from './collecting.ts'
import { datingOf } from './dating.ts'
import { droppedWork } from './dropped-work.ts'
import type { Standing } from './policy.ts'
import { heldReports, keptReports } from './reports.ts'

/** Returns the fields with which this leader's next decision begins, whatever its kind: the plan, the barrier, the ballot and so on. */
export function headOf(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
): Pick<ReleaseDecision, 'plan' | 'sequence' | 'ballot' | 'leader' | 'changes' | 'lacksWitness' | keyof Dating> {
  const { ref, openSequence, openSlot } = plan
  return {
    plan: ref,
    sequence: openSequence,
    ballot: lead.ballot,
    leader: step.state.self.name,
    ...datingOf(step, plan),
    ...(openSlot !== openSequence && { changes: openSlot - openSequence }),
    ...witnessNote(step, plan, lead),
  }
}

/**
 * Leader: returns the decision that admits new processes in place of lost members (`rejoin`); null if no applicant may enter. A lost member
 * stays until its successor is there, or the barrier excludes it.
 */
export function nextChange(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
  stage: StageSpec,
  standings: readonly Standing[],
): ReleaseDecision | null {
  const { now } = step
  if (!mayRejoin(stage) || lead.applicants.size === 0) return null
  // The release must be able to list all that were replaced.
  if (changesSoFar(plan, []).excluded.length + 2 * plan.members.length > limits.exclusionsMax) return null
  const present = standings.filter((one) => !isLost(one))
  const admitted = admit(step, plan, lead, present)
  if (admitted.length === 0) return null
  const replaced = standings.filter((one) => admitted.some(({ name }) => name === one.name))
  const excluded = replaced.map(({ peer, name, state, loss }): Exclusion => {
    const lostAt = lastSignOf(step, plan, name)
    const dueAt = lostAt + (stage.barrier.rejoinMs ?? 0)
    return withSilence(step, plan, {
      peer,
      name,
      reason: state === 'left' ? 'left' : 'dead',
      ...loss,
      lostAt,
      backAt: now,
      dueAt,
    })
  })
  const kept = new Set(keptReports(plan, plan.openSequence))
  // Also those that nobody replaces: a rolling restart may take all their witnesses before the barrier is released.
  const lost = new Set(standings.filter(isLost).map(({ peer }) => peer))
  const dropped = droppedWork(plan)
  const isCarried = (one: StageReport): boolean => {
    if (dropped.has(workKey(one))) return true
    if (plan.editions.areKept) return lost.has(one.peer)
    return one.sequence === plan.openSequence && replaced.some(({ peer }) => peer === one.peer)
  }
  const reports = heldReports(plan, plan.openSequence).filter((one) => !kept.has(one) && isCarried(one))
  const byName = new Map([...plan.members, ...admitted].map((member) => [member.name, member]))
  return {
    kind: 'release',
    ...headOf(step, plan, lead),
    policy: stage.barrier.policy,
    // In the order of the start.
    members: plan.decisions[0]?.members.flatMap(({ name }) => byName.get(name) ?? []) ?? [],
    ready: [],
    excluded,
    reports: reportsThatFit(reports),
    waitedMs: 0,
    startAt: now,
    lateByMs: Math.max(0, now - plan.openedAt),
    // In a rolling restart, all members that know this time may be gone before the new one is armed and asks for it.
    ...(plan.loadAt !== null && { loadAfterMs: plan.loadAt - Math.min(now, plan.openedAt) }),
    returned: admitted.map((member) => ({ ...member, at: now })),
  }
}

/**
 * Returns the processes that were excluded and admitted while the current barrier has been open, with times in this leader's clock. Of the
 * admitted, it lists only those in `members`, which the barrier keeps.
 */
export function changesSoFar(
  plan: PlanState,
  members: readonly Member[],
): Required<Pick<ReleaseDecision, 'excluded'>> & { readonly returned: NonNullable<ReleaseDecision['returned']> } {
  const all = changesAt(plan.log, plan.openSequence).map(({ excluded, returned = [], startAt, lateByMs = 0 }) => {
    // Its leader may be gone, so the two clocks are compared at the start of the stage.
    const own = (at = 0): number => at - startAt + lateByMs + plan.openedAt
    return {
      excluded: excluded.map((one) => ({
        ...one,
        ...(one.lostAt !== undefined && { lostAt: own(one.lostAt) }),
        ...(one.backAt !== undefined && { backAt: own(one.backAt), dueAt: own(one.dueAt) }),
      })),
      returned: returned.flatMap((one) => (isNamed(members, one) ? [{ ...one, at: own(one.at) }] : [])),
    }
  })
  return {
    excluded: all.flatMap(({ excluded }) => excluded),
    returned: all.flatMap(({ returned }) => returned),
  }
}
