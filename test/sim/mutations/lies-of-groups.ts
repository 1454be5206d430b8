/** Bugs in joining, leaving and catching up in groups. */

import { edit, type Mutation } from '../mutation.ts'

const lies: readonly Mutation[] = [
  {
    name: "a newcomer's accept counts",
    edits: [
      edit(
        'agreement/consensus.ts',
        ': hasMajority(members, lead.accepts)',
        ': lead.accepts.size >= majorityOf(members.length)',
      ),
    ],
  },
  {
    name: 'a newcomer votes before its first meeting',
    edits: [
      edit(
        'plan/course.ts',
        'plan.roster = rosterOf(decision)\n',
        'plan.roster = rosterOf(decision)\n  plan.members = plan.roster\n',
      ),
    ],
  },
  {
    name: 'lost members are dropped between two meetings',
    edits: [
      edit(
        'group/meeting.ts',
        '...round.members.filter(({ peer }) => leavers.has(peer))',
        '...round.members.filter((one) => !isHere(one))',
      ),
    ],
  },
  {
    name: 'a member that is behind skips a meeting that it took part in',
    edits: [
      edit('agreement/proposals.ts', 'missed > 0 &&', 'missed > 1 &&'),
      edit('agreement/catchup.ts', 'group.lastMeeting, ', ''),
    ],
  },
  {
    name: 'a ready of the last meeting counts for the next one',
    edits: [edit('membership.ts', 'sequence >= since &&', '')],
  },
  {
    name: 'a leaver goes before the others have agreed',
    edits: [edit('core.ts', 'state.plan?.group != null', 'state.left')],
  },
  {
    name: 'a leader leaves before the members have its last decision',
    edits: [edit('core.ts', ' || awaitsFarewell(step)', '')],
    test: { file: 'farewell.compute.test.ts', name: 'group.*is cut off' },
  },
  {
    name: 'a member gives up while a leader still holds the last decision for it',
    edits: [edit('plan/giving-up.ts', 'mayLackDecision(state, plan) ?', 'false ?')],
    test: { file: 'farewell.compute.test.ts', name: 'hears first' },
  },
  {
    name: "a group is founded although a connected peer hasn't answered",
    edits: [edit('group/admission.ts', '  if (volunteers.length < connected.length) return null\n', '')],
  },
  {
    name: 'two groups of one name go on side by side',
    edits: [edit('group/joining.ts', 'own === undefined || own < message.foundedAt', 'own !== message.foundedAt')],
  },
]

export const liesOfGroups: readonly Mutation[] = lies.map((lie) => ({ ...lie, inGroups: true }))
