/** Bugs in waiting for lost members, and in admitting new processes in their place. */

import { edit, type Mutation } from '../mutation.ts'

const file = 'returns.medium.test.ts'

/** The members with a name if its holder stays beside the new process. */
const BOTH =
  '[...plan.members.filter((one) => !replaced.some(({ peer }) => peer === one.peer)), ...admitted].filter((one) => one.name === name)'

const lies: readonly Mutation[] = [
  {
    name: 'a restarted process votes at once, as the member that it was',
    edits: [
      edit(
        'invariants.ts',
        'withPeerId(members, member.peer).some(({ incarnation }) => incarnation === member.incarnation)',
        'members.some(({ name }) => name === member.name)',
      ),
    ],
  },
  {
    name: 'a restarted process counts for the majority that admits it',
    edits: [
      edit(
        'agreement/consensus.ts',
        ': hasMajority(members, lead.accepts)',
        ': lead.accepts.size + admittedBy(proposal).length >= majorityOf(members.length)',
      ),
    ],
  },
  {
    name: 'two processes are admitted under one name',
    edits: [
      edit('plan/changes.ts', 'admit(step, plan, lead, present)', 'admit(step, plan, lead, present.slice(0, 0))'),
      edit('plan/changes.ts', 'flatMap(({ name }) => byName.get(name) ?? [])', `flatMap(({ name }) => ${BOTH})`),
      edit(
        'plan/changes.ts',
        'standings.filter((one) => admitted',
        'standings.filter((one) => isLost(one) && admitted',
      ),
      edit('invariants.ts', "if (names.size !== change.members.length) return 'a name given twice'", ''),
    ],
  },
  {
    name: 'an accept names its barrier, and so counts for the change before it',
    edits: [edit('agreement/accepting.ts', 'sequence: slotOf(decision)', 'sequence: decision.sequence')],
  },
  {
    name: 'a process that was cut off enters by the change that admitted it the first time',
    edits: [edit('group/returning.ts', 'slotOf(decision) >= returning.since', 'true')],
    test: { file, name: 'cut off twice' },
  },
  {
    name: 'a release forgets the results of a member that was replaced',
    edits: [edit('plan/reports.ts', 'const list = keptReports(plan, sequence)', 'const list: StageReport[] = []')],
  },
  {
    name: 'only the leader of the last decision waits for members that lack it',
    edits: [edit('plan/course.ts', 'if (isLast && plan.group === null) ', 'if (false) ')],
    test: { file: 'farewell.compute.test.ts', name: 'although its leader dies' },
  },
  {
    name: 'a release hides the changes of its stage',
    edits: [edit('plan/leader.ts', 'excluded: [...excluded, ', 'excluded: [')],
  },
  {
    name: 'a member that only waits starts the time limit for those that work',
    edits: [edit('plan/leader.ts', 'onlyWaits(plan, plan.openSequence, peer) ? null : ', '')],
    test: { file, name: 'only waits' },
  },
  {
    name: "a new leader doesn't know when a member was last heard",
    edits: [edit('plan/member.ts', 'noteSigns(plan, { silentMs }, step.now)', '{}')],
    test: { file, name: 'last sign' },
  },
  {
    name: 'a restarted process is admitted before its engine is ready',
    edits: [edit('group/returning.ts', 'isReady = isArmed && ', 'isReady = ')],
  },
  {
    name: "a barrier doesn't wait for a member that left in order",
    edits: [edit('plan/absence.ts', 'isLost(one) && !hasFailed', "one.state === 'dead' && !hasFailed")],
  },
  {
    name: 'a new leader waits for a lost member all over again',
    edits: [edit('plan/member.ts', '  noteAwaited(plan, digest, step.now)\n', '')],
    test: { file, name: 'continues the count' },
  },
  {
    name: 'a host without power is excluded as a straggler',
    edits: [edit('plan/absence.ts', 'provenUntil(step, standings))', 'now)')],
    test: { file, name: 'looks late' },
  },
  {
    name: 'the grace for stragglers runs on during a wait',
    edits: [edit('plan/absence.ts', 'waits.size === 0', 'waits.size >= 0')],
    test: { file, name: 'stands still' },
  },
  {
    name: 'a process that missed its admission counts as gone',
    edits: [edit('agreement/consensus.ts', 'hasReturned && ', 'false && ')],
    test: { file, name: 'never heard' },
  },
]

export const liesOfReturns: readonly Mutation[] = lies.map((lie) => ({
  ...lie,
  name: `rejoin: ${lie.name}`,
  withRestarts: true,
}))
