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
    name: 'one refused connection proves an end to a minority',
    edits: [edit('leadership/proof.ts', 'now - since >= limits.refusedMs', 'true')],
    withEnds: true,
  },
  {
    name: 'refusals never prove an end',
    edits: [edit('leadership/proof.ts', 'now - since >= limits.refusedMs', 'false')],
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
      edit(
        'leadership/ended.ts',
        '  else noteProof(step, id)\n',
        "  else if (evidence.kind === 'folder') noteProof(step, id)\n",
      ),
    ],
    withEnds: true,
  },
  {
    name: 'a peer follows a leader that has provably ended until it falls silent',
    edits: [edit('plan/giving-up.ts', 'leader !== undefined && isProven(state, leader)', 'false')],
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
    edits: [edit('plan/unreported.ts', 'isProven(state, one)', 'hasEnded(state, one)')],
    from: 1470,
    withEnds: true,
    withEditions: true,
  },
  {
    name: 'refusals before and after a silence add up',
    edits: [edit('leadership/proof.ts', ' || now - known.lastAt > paced(state, limits.refusalGapMs)', '')],
    test: { file, name: 'begins the count again' },
  },
  {
    name: 'refusals count on after the peer was heard',
    edits: [edit('leadership/proof.ts', '  refusals.delete(key)\n  if (now', '  if (now')],
    test: { file, name: 'rejects again and again' },
  },
  {
    name: 'the last message of a process refutes the proof that has overtaken it',
    edits: [edit('leadership/proof.ts', 'now - (proofs.get(key) ?? now) >= silenceMs(state)', 'true')],
    test: { file, name: 'overtakes' },
  },
  {
    name: 'a peer goes on alone although it knows of an abort',
    edits: [edit('plan/giving-up.ts', ' && plan.abortReason === null', ' && !plan.isStopped')],
    test: { file, name: 'has stopped alone' },
  },
  {
    name: "a peer that was suspended doesn't say so",
    edits: [edit('core.ts', '  tellPause(step)\n', '')],
    test: { file, name: 'was suspended' },
  },
]
