/** Bugs in deciding who is alive and who is late. */

import { edit, type Mutation } from '../mutation.ts'

const outages = { file: 'outages.compute.test.ts', name: 'nobody is lost' }

export const liesOfLiveness: readonly Mutation[] = [
  {
    name: 'a leader that hears nobody judges the others',
    from: 2500,
    edits: [
      edit('leadership/liveness.ts', ' && (lead === null || lead.deafSince === null)', ''),
      edit('leadership/liveness.ts', 'query.since) >= majorityOf(plan.members.length)', 'query.since) >= 0'),
    ],
  },
  {
    name: 'after an outage members get no new time to answer',
    story: '47-last-to-come-back.txt',
    edits: [
      edit(
        'leadership/liveness.ts',
        '    lead.deafSince = null\n    trustAgain(step, now)\n',
        '    lead.deafSince = null\n',
      ),
    ],
  },
  {
    name: 'queries count before the silence was long enough',
    from: 1350,
    edits: [
      edit('leadership/liveness.ts', 'query.askedAt - known.silentSince >= silenceMs(state)', 'query.askedAt >= 0'),
    ],
  },
  {
    name: 'a new leader believes old verdicts',
    story: '50-old-verdict.txt',
    edits: [edit('leadership/liveness.ts', "    if (known.verdict === 'silent') known.verdict = 'alive'\n", '')],
  },
  {
    name: 'a new leader counts the silence of an outage',
    test: outages,
    edits: [edit('leadership/liveness.ts', 'isOutage ? now : state.leaderHeardAt', 'Number.NEGATIVE_INFINITY')],
  },
  {
    name: 'a member that comes back is late at once',
    test: outages,
    edits: [edit('leadership/liveness.ts', 'Math.max(state.lead.electedAt, known.backAt) + reportMs', 'reportMs')],
  },
  {
    name: 'a silent member is late',
    test: outages,
    edits: [edit('leadership/liveness.ts', 'return Number.POSITIVE_INFINITY', 'return Number.NEGATIVE_INFINITY')],
  },
  {
    name: 'a peer that continues alone calls the others dead',
    story: '51-alone-after-a-split.txt',
    edits: [edit('plan/course.ts', "hasEnded(step.state, member) ? 'dead' : 'unreachable'", "'dead'")],
  },
]
