/** Which members a peer without a leader misses, and whether a majority can still come about. No side effects. */

import { hasEnded, hasLeft } from '../leadership/ended.ts'
import { isUnanswering } from '../leadership/hearsay.ts'
import { hasRefusedLong, refusedSince } from '../leadership/refusals.ts'
import { limits } from '../limits.ts'
import type { AbsenceReason } from '../protocol/endings.ts'
import type { Member } from '../protocol/plans.ts'
import type { Leaderless } from '../protocol/status.ts'
import type { CoreState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { majorityOf } from './policy.ts'

type Moment = Pick<Step, 'state' | 'now'>

/** Tells whether so many members are out for good that no majority is left. Nothing restores one: only a majority admits a process. */
export function isHopeless(state: CoreState, plan: PlanState): boolean {
  const remaining = plan.members.filter((member) => !isOut(state, plan, member))
  return remaining.length < majorityOf(plan.members.length)
}

/** Returns when the plan will be hopeless if the members that refuse connections go on doing so; infinity if that isn't enough. */
export function hopelessFrom(moment: Moment, plan: PlanState): number {
  const times = plan.members.map((member) => {
    if (isOut(moment.state, plan, member)) return moment.now
    return (refusedSince(moment, member) ?? Number.POSITIVE_INFINITY) + limits.refusedMs
  })
  return times.sort((a, b) => a - b)[times.length - majorityOf(times.length)] ?? Number.POSITIVE_INFINITY
}

/** Tells whether the member will never vote again: it has said so, its process has ended, or it has refused connections for long. */
export function isOut(state: CoreState, plan: PlanState, member: Member): boolean {
  if (member.peer === state.self.peer) return false
  return plan.gone.has(member.peer) || hasEnded(state, member) || hasRefusedLong(state, member)
}

/** Returns the members against which this peer has evidence. One that it has neither asked nor heard of isn't among them. */
export function missingMembers(moment: Moment, plan: PlanState): Leaderless['missing'] {
  return plan.members.flatMap((member) => {
    const reason = member.peer === moment.state.self.peer ? null : absence(moment, plan, member)
    return reason === null ? [] : [{ name: member.name, reason }]
  })
}

/** Null if the member seems to be present. */
function absence(moment: Moment, plan: PlanState, member: Member): AbsenceReason | null {
  const { state } = moment
  const known = state.peers.get(member.peer)
  const isAnother = known !== undefined && known.member.incarnation !== member.incarnation
  if (hasLeft(state, member)) return 'left'
  if (isAnother && hasEnded(state, member)) return 'restarted'
  if (plan.gone.has(member.peer)) return 'left the plan'
  if (hasEnded(state, member)) return 'dead'
  if (refusedSince(moment, member) !== null) return 'refusing connections'
  if (known?.connected !== true || isAnother) return 'not connected'
  return known.verdict === 'silent' || isUnanswering(moment, plan, member.peer) ? 'not answering' : null
}
