/** Bugs in collecting the work of members that aren't ready. */

import { edit, type Mutation } from '../mutation.ts'

const file = 'editions.compute.test.ts'

export const liesOfEditions: readonly Mutation[] = [
  {
    name: 'make-up: a ready of an earlier pass counts',
    edits: [edit('plan/member.ts', '!isOfLastPass(plan.log, { ...note, peer: from })', 'false')],
    withEditions: true,
  },
  {
    name: 'make-up: helpers stay ready',
    edits: [edit('plan/make-up.ts', 'held?.delete(peer)', 'held?.has(peer)')],
    withEditions: true,
  },
  {
    name: 'make-up: a second loss gets none',
    edits: [edit('plan/make-up.ts', 'helpers.length === 0', 'helpers.length === 0 || plan.openSlot > sequence')],
    withEditions: true,
  },
  {
    name: 'editions: the first one that arrives counts',
    edits: [edit('plan/reports.ts', 'rankOf(report) > rankOf(held.get(key))', '!held.has(key)')],
    withEditions: true,
  },
  {
    name: 'editions: the leader proposes after the first answer',
    edits: [edit('plan/collecting.ts', 'awaited.length === 0', 'collection.answered.size > 1')],
    withEditions: true,
  },
  {
    name: 'editions: nobody is asked about a member that is lost later',
    edits: [edit('plan/collecting.ts', ' && keys.every((key) => before.keys.has(key))', '')],
    test: { file, name: 'lost while the leader collects' },
  },
  {
    name: 'editions: one is carried beside the final report',
    edits: [edit('plan/reports.ts', 'newestReports(list)', 'list')],
    withEditions: true,
    withRestarts: true,
  },
  {
    name: 'editions: the next release carries them again',
    edits: [edit('plan/reports.ts', '  held.clear()\n', '')],
    withEditions: true,
  },
  {
    name: "editions: a straggler's earlier stage is forgotten",
    edits: [edit('plan/collecting.ts', '...editions.overdue.values(), ', '')],
    withEditions: true,
  },
  {
    name: 'editions: one keeps a new process from working',
    edits: [edit('plan/course.ts', 'finalsOf(keptReports(plan, sequence), sequence)', 'keptReports(plan, sequence)')],
    withEditions: true,
    withRestarts: true,
  },
  {
    name: 'editions: processes with one peer ID replace each other',
    edits: [edit('protocol/editions.ts', "incarnation ?? ''", "''")],
    test: { file, name: 'rolling restart' },
  },
  {
    name: 'editions: a change carries only those of replaced members',
    edits: [edit('plan/changes.ts', '    if (plan.editions.areKept) return lost.has(one.peer)\n', '')],
    test: { file, name: 'rolling restart' },
  },
  {
    name: 'editions: the leader waits for a silent witness without a limit',
    edits: [edit('plan/collecting.ts', ' || now >= until', '')],
    test: { file, name: 'waits one second' },
  },
  {
    name: 'editions: nobody is asked again about a process that a change has replaced',
    edits: [edit('plan/dropped-work.ts', 'isChange(decision) || decision.lacksWitness', 'decision.lacksWitness')],
    withEditions: true,
    withRestarts: true,
  },
  {
    name: 'editions: a release hides that a witness has not answered',
    edits: [edit('plan/collecting.ts', 'isAnyAlive ? {', 'false ? {')],
    test: { file, name: 'next release carries' },
  },
  {
    name: 'editions: any successor proves that a process has ended',
    edits: [edit('plan/absence.ts', '...(isSilent && {', '...(isSilent && one.backAt === undefined && {')],
    test: { file, name: 'may work on' },
  },
  {
    name: 'editions: every witness sends its copy',
    edits: [edit('plan/witnessing.ts', 'rankOf(one) > (', 'rankOf(one) >= (')],
    test: { file, name: 'nobody sends' },
  },
  {
    name: 'editions: a new leader releases a stage that was stopped',
    edits: [edit('plan/aborting.ts', '  plan.abortReason ??= ending\n  plan.stopped', '  plan.stopped')],
    test: { file, name: 'never released' },
  },
  {
    name: 'editions: members leave before the abort is decided',
    edits: [edit('core.ts', 'return plan.abortReason !== null', 'return false')],
    test: { file, name: 'leave right after' },
  },
]
