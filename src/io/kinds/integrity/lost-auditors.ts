/** A cleanup also removes what an agent had found right before it was lost. */

import type { PlanRuntime } from '../../engine/runtime.ts'
import type { StageContext } from '../../shared/types.ts'
import type { Checked } from './audit-stage.ts'
import { reaches } from './reach.ts'
import { type CheckedNote, checkedTopic, ledgerTopic } from './topic.ts'

/** Adds the writers that this agent inherits and reaches, with their evidence. Its own note then tells `verify` that they were removed. */
export function withLostAudits<Own extends Checked>(
  own: Own,
  { agent, heirOf = [] }: StageContext,
  { channel, attendance }: Pick<PlanRuntime, 'channel' | 'attendance'>,
): Own {
  if (heirOf.length === 0) return own

  const notes = channel.snapshot(checkedTopic).filter(({ run }) => run === own.run)
  const lastAudit = notes.find((note) => note.agent === agent)?.serial
  // A later audit may have found damage, and the objects of an unreported one count as unchecked.
  const counts = (note: CheckedNote): boolean =>
    note.serial === lastAudit && attendance.membersOf(note.serial).finished.includes(note.agent)
  const inherited = notes.filter((note) => heirOf.includes(note.agent) && !note.isCut && counts(note))

  const ledgers = channel.snapshot(ledgerTopic).filter(({ run }) => run === own.run)
  const isReached = (writer: string): boolean =>
    ledgers.some((ledger) => ledger.writer === writer && reaches(agent, ledger, ledgers))

  return {
    ...own,
    writers: [...own.writers, ...inherited.flatMap(({ writers }) => writers).filter(isReached)],
    evidence: new Set([...own.evidence, ...inherited.flatMap(({ evidence }) => evidence)]),
  }
}

/** For an auditor that has come back: the writers of a run whose objects a cleanup before this stage has removed. */
export function removedBefore(sequence: number, run: string, notes: readonly CheckedNote[]): string[] {
  return notes.flatMap((note) => (note.run === run && note.isRemoved && note.serial < sequence ? note.writers : []))
}
