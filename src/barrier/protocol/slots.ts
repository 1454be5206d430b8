/**
 * Members agree on one value for each slot. In a plan, changes of members take slots between the barriers: after two changes,
 * barrier 5 has slot 7. In a group, changes have sequences of their own, so slot and sequence are equal.
 */

import type { Decision, MakeUp, ReleaseDecision, StageReport } from './decisions.ts'
import type { Member } from './plans.ts'

/** Returns the decision's position in the log of agreed values: its sequence, plus the changes of members before it. */
export function slotOf(decision: Decision): number {
  return decision.sequence + (decision.kind === 'start' ? 0 : (decision.changes ?? 0))
}

/** True for a decision of a plan that only changes its members, and leaves the barrier open. */
export function isChange(decision: Decision): boolean {
  return decision.kind === 'release' && decision.lateByMs !== undefined
}

/** Returns the processes that a decision admits in place of lost members while a barrier is open; none for any other decision. */
export function admittedBy(decision: Decision): readonly Member[] {
  return decision.kind === 'release' && isChange(decision) ? (decision.returned ?? []) : []
}

/** Returns the decisions that only changed the members while the barrier `sequence` was open. `log` has all decisions in order. */
export function changesAt(log: readonly Decision[], sequence: number): ReleaseDecision[] {
  const since = log.slice(log.findLastIndex((one) => one.sequence < sequence) + 1)
  return since.flatMap((one) => (one.kind === 'release' && isChange(one) && one.sequence === sequence ? [one] : []))
}

/** Returns the make-up that the decision begins, in which members finish the shares of excluded ones; undefined for any other decision. */
export function makeUpOf(decision: Decision): MakeUp | undefined {
  return decision.kind === 'release' ? decision.makeUp : undefined
}

/** Returns the make-ups that were decided for the stage of `sequence`, in order. In each, members finish the shares of excluded ones. */
export function makeUpsAt(log: readonly Decision[], sequence: number): MakeUp[] {
  return changesAt(log, sequence).flatMap(({ makeUp }) => makeUp ?? [])
}

/** Without an incarnation, it means the member that has this peer ID now. */
type Work = Pick<StageReport, 'sequence' | 'peer' | 'incarnation'>

/**
 * Returns `{ pass }` for a report: the number of the last extra pass through that stage in which the process took over shares of excluded
 * members (a make-up). Empty if it took part in none.
 */
export function passOf(log: readonly Decision[], { sequence, peer, incarnation }: Work): Pick<StageReport, 'pass'> {
  const isAuthor = (one: Member): boolean => one.peer === peer && one.incarnation === (incarnation ?? one.incarnation)
  const last = makeUpsAt(log, sequence).findLast(({ helpers }) => helpers.some(isAuthor))
  return last === undefined ? {} : { pass: last.pass }
}

/**
 * Tells whether a report belongs to its author's current pass through the stage. A member makes another pass each time it takes over shares
 * of excluded members (a make-up). False for a report of an earlier pass, or of one that this log doesn't have yet.
 */
export function isOfLastPass(log: readonly Decision[], report: Work & Pick<StageReport, 'pass'>): boolean {
  return report.pass === passOf(log, report).pass
}
