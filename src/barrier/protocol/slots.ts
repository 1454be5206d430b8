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

/** The processes that a change admits; none for any other decision. */
export function admittedBy(decision: Decision): readonly Member[] {
  return decision.kind === 'release' && isChange(decision) ? (decision.returned ?? []) : []
}

/** The changes that were decided while the barrier of `sequence` was open. `log`: decisions by slot. */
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
 * Returns the number of the last make-up in which the process has helped in that stage, as a report's field `pass`. Empty if it hasn't
 * helped.
 */
export function passOf(log: readonly Decision[], { sequence, peer, incarnation }: Work): Pick<StageReport, 'pass'> {
  const isAuthor = (one: Member): boolean => one.peer === peer && one.incarnation === (incarnation ?? one.incarnation)
  const last = makeUpsAt(log, sequence).findLast(({ helpers }) => helpers.some(isAuthor))
  return last === undefined ? {} : { pass: last.pass }
}

/**
 * Tells whether a report belongs to its author's current pass through the stage. False for a report from before its author's last make-up,
 * or from a make-up that this log doesn't have yet.
 */
export function isOfLastPass(log: readonly Decision[], report: Work & Pick<StageReport, 'pass'>): boolean {
  return report.pass === passOf(log, report).pass
}
