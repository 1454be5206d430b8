/** Bugs in passing results on from member to member. */

import { edit, type Mutation } from '../mutation.ts'

const memberDies = { file: 'spreading.compute.test.ts', name: 'a member dies' }

export const liesOfSpreading: readonly Mutation[] = [
  {
    name: 'a member passes a value on without its results',
    edits: [
      edit(
        'agreement/proposals.ts',
        "{ type: 'relay', ballot, decision }",
        "{ type: 'relay', ballot, decision: { ...decision, reports: [] } }",
      ),
    ],
  },
  {
    name: 'a copy that is under way counts as accepted',
    edits: [
      edit('agreement/spreading.ts', 'spread.underWay.add(peer)', 'spread.underWay.add(peer)\n    accepts.add(peer)'),
    ],
  },
  {
    name: 'a member passes on whatever value it has',
    story: '55-passed-on.txt',
    edits: [
      edit(
        'agreement/proposals.ts',
        'const decision = valueAt(plan, ballot)',
        'const decision = plan.accepted?.decision ?? null',
      ),
    ],
  },
  {
    name: 'a member follows a dead leader whose proposal was passed on',
    story: '55-passed-on.txt',
    edits: [edit('agreement/proposals.ts', 'if (isThere || isDecided)', 'if (true)')],
  },
  {
    name: 'the leader sends large results to everybody itself',
    edits: [edit('agreement/spreading.ts', 'chars <= limits.directCharsMax', 'true')],
  },
  {
    name: 'a release is announced while it is still spreading',
    edits: [
      edit(
        'agreement/consensus.ts',
        'if (awaitsSpread(step, plan, lead)) return false',
        'awaitsSpread(step, plan, lead)',
      ),
    ],
  },
  {
    name: 'the start time ignores how long the results took to spread',
    test: memberDies,
    edits: [edit('agreement/consensus.ts', ' && lead.spread === null && !isOverdue', ' && !isOverdue')],
  },
  {
    name: 'nobody replaces a member that fails to pass results on',
    test: memberDies,
    edits: [edit('agreement/spreading.ts', 'spread.stalls >= limits.spreadStallsMax', 'true')],
  },
  {
    name: 'the busiest members replace one that fails to pass results on',
    test: memberDies,
    edits: [edit('agreement/spreading.ts', 'copies(peer) === fewest', 'true')],
  },
]
