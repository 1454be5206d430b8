/** A cleanup also removes what an agent had found right before it was lost. */

import type { IntegrityWork } from '../../../work/kinds/integrity/data.ts'
import { type CheckedNote, checkedTopic, ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import type { StageContext } from '../../../work/types.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import type { Checked } from './audit-stage.ts'
import { canRead } from './visibility.ts'

export interface Removable extends Checked {
  readonly work: IntegrityWork
  /** The sequence of the run's last audit. */
  readonly auditedIn: number
}

/**
 * Returns `own`, the writers whose objects this agent's cleanup deletes, plus those audited by the lost agents that it cleans up for
 * (`heirOf`), if it can reach their storage. Objects that those audits keep as evidence still stay. The agent's own note then tells
 * `verify` what was removed. `unsettled`: the lost agents whose audited objects may not all be deleted.
 */
export function withLostAudits(
  own: Removable,
  { agent, heirOf = [], makeUp }: StageContext,
  { channel, attendance }: Pick<PlanRuntime, 'channel' | 'attendance'>,
): { readonly removable: Removable; readonly unsettled: readonly string[] } {
  if (heirOf.length === 0) return { removable: own, unsettled: [] }

  const { began, finished } = attendance.membersOf(own.auditedIn)
  // A later audit may have found damage, and the objects of an unreported one count as unchecked.
  const counts = (note: CheckedNote): boolean =>
    makeUp?.lost.includes(note.agent) === true || (note.serial === own.auditedIn && finished.includes(note.agent))
  const notes = channel.snapshot(checkedTopic).filter(({ run }) => run === own.run)
  const inherited = notes.filter((note) => heirOf.includes(note.agent) && !note.isCut && counts(note))

  const ledgers = channel.snapshot(ledgerTopic).filter(({ run }) => run === own.run)
  const isReached = (writer: string): boolean =>
    ledgers.some((ledger) => ledger.writer === writer && canRead(agent, ledger, ledgers))
  const isSettled = (auditor: string): boolean =>
    inherited.some((note) => note.agent === auditor && note.evidence.length === 0 && note.writers.every(isReached))

  const removable = {
    ...own,
    writers: [...own.writers, ...inherited.flatMap(({ writers }) => writers).filter(isReached)],
    evidence: new Set([...own.evidence, ...inherited.flatMap(({ evidence }) => evidence)]),
  }
  return { removable, unsettled: heirOf.filter((auditor) => began.includes(auditor) && !isSettled(auditor)) }
}

/**
 * Returns the writers of a run whose objects a cleanup before the stage `sequence` has removed. An auditor that has come back needs them.
 */
export function removedBefore(sequence: number, run: string, notes: readonly CheckedNote[]): string[] {
  return notes.flatMap((note) => (note.run === run && note.isRemoved && note.serial < sequence ? note.writers : []))
}
