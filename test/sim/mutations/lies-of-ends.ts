/** Bugs in what a peer does without a majority. */

import { edit, type Mutation } from '../mutation.ts'

const file = 'giving-up.test.ts'

export const liesOfEnds: readonly Mutation[] = [
  {
    name: 'a peer waits for a majority whose processes have ended',
    edits: [edit('plan/giving-up.ts', 'vainAt !== NEVER && isHopeless(state, plan)', 'false')],
    withEnds: true,
  },
  {
    name: 'one refused connection ends the wait of a minority',
    edits: [edit('leadership/refusals.ts', 'known.lastAt - known.since >= limits.refusedMs', 'true')],
    withEnds: true,
  },
  {
    name: 'refusals never end a wait',
    edits: [edit('leadership/refusals.ts', 'known.lastAt - known.since >= limits.refusedMs', 'false')],
    withEnds: true,
  },
  {
    name: 'a peer that refuses connections is not tried again',
    edits: [
      edit(
        'plan/giving-up.ts',
        'now >= probeAt(step, plan)) {',
        'now >= probeAt(step, plan) && (plan.probeAt = now + 1000) < 0) {',
      ),
    ],
    withEnds: true,
  },
  {
    name: "a minority ignores the launcher's word",
    edits: [
      edit('plan/missing.ts', 'plan.gone.has(member.peer) || hasEnded(', 'plan.gone.has(member.peer) || hasLeft('),
    ],
    withEnds: true,
  },
  {
    name: 'a peer follows a leader that has provably ended until it falls silent',
    edits: [edit('plan/giving-up.ts', 'leader !== undefined && hasEnded(state, leader)', 'false')],
    withEnds: true,
  },
  {
    name: 'a leader whose majority has provably ended leads until it falls silent',
    edits: [edit('plan/giving-up.ts', 'if (state.lead !== null) stepDown(', 'if (false) stepDown(')],
    withEnds: true,
  },
  {
    name: 'a peer gives up although a majority is left',
    edits: [edit('plan/missing.ts', 'remaining.length < majorityOf(', 'remaining.length <= majorityOf(')],
    withEnds: true,
  },
  {
    name: 'a peer that is alone works on for a barrier that nobody can release',
    edits: [
      edit(
        'plan/giving-up.ts',
        'if (plan.unilateral) return plan.runningSince\n',
        'if (plan.unilateral) return NEVER\n',
      ),
    ],
    withEnds: true,
  },
  {
    name: 'a peer that goes on alone drops the editions of the others',
    edits: [edit('plan/giving-up.ts', ' && awaitsOwnEditions(step, plan)', ' && false')],
    withEnds: true,
    withEditions: true,
  },
  {
    name: 'a peer that stops alone takes a refused connection for a stop',
    edits: [
      edit(
        'plan/unreported.ts',
        'endOf(one, hasStopped(state, plan, one))',
        'endOf(one, hasStopped(state, plan, one) || state.refusals.size > 0)',
      ),
    ],
    withEnds: true,
    withEditions: true,
  },
  {
    name: 'refusals before and after a silence add up',
    edits: [edit('leadership/refusals.ts', 'now - known.lastAt > paced(state, limits.refusalGapMs)', 'false')],
    test: { file, name: 'begins the count again' },
  },
  {
    name: 'refusals count on after the peer was heard',
    edits: [edit('leadership/liveness.ts', '  forgetRefusals(state, known.member)\n', '')],
    test: { file, name: 'rejects again and again' },
  },
  {
    name: 'the last message of a process refutes the proof that has overtaken it',
    edits: [edit('leadership/ended.ts', 'now - known.at >= NEWS_MS', 'true')],
    test: { file, name: 'overtakes' },
  },
  {
    name: 'a peer goes on alone although it knows of an abort',
    edits: [edit('plan/giving-up.ts', ' && plan.abortReason === null', ' && !plan.isStopped')],
    test: { file, name: 'has stopped alone' },
  },
  {
    name: 'all_or_nothing gives a member up at its first refusals',
    edits: [edit('leadership/silence.ts', 'return isPatient && ', 'return false && ')],
    test: { file: 'refusals.test.ts', name: 'rejects for 10 s' },
  },
  {
    name: 'a refused connection proves an end',
    edits: [edit('leadership/liveness.ts', 'if (isProven) onEvidence(', 'if (true) onEvidence(')],
    test: { file: 'refusals.test.ts', name: 'after its lease' },
  },
  {
    name: 'a barrier waits on for a member whose end is proven',
    edits: [edit('leadership/liveness.ts', 'if (isClosed && ', 'if (false && ')],
    test: { file: 'refusals.test.ts', name: 'a launcher has seen' },
  },
  {
    name: "a peer that was suspended doesn't say so",
    edits: [edit('core.ts', '  tellPause(step)\n', '')],
    test: { file, name: 'was suspended' },
  },
]
