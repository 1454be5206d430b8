/** Bugs in the wait for silent members. */

import { edit, type Mutation } from '../mutation.ts'

const file = 'silence.compute.test.ts'
const SILENCE = 'leadership/silence.ts'

export const liesOfSilence: readonly Mutation[] = [
  {
    name: 'a silent member is lost when its queries have failed',
    withSilences: true,
    edits: [edit('leadership/liveness.ts', 'else if (isAwaited(step, plan, known))', 'else if (false)')],
  },
  {
    name: 'a silent member is said to have ended',
    withSilences: true,
    edits: [edit(SILENCE, 'isRestarted || hasEnded', "known?.verdict !== 'alive' || hasEnded")],
  },
  {
    name: 'a member that the last barrier has given up on gets no wait',
    withSilences: true,
    withEditions: true,
    from: 80,
    edits: [edit('plan/course.ts', '  awaitAgain(state, plan)\n', '')],
  },
  {
    name: 'a new leader waits a whole minute again',
    edits: [edit(SILENCE, 'limits.unwatchedSilences * silenceMs(state)', 'silenceMs(state)')],
    test: { file, name: 'a new leader continues' },
  },
  {
    name: 'the time in which the network failed for everybody counts',
    edits: [edit(SILENCE, 'plan.watchedSince = now', 'plan.watchedSince += 0')],
    test: { file, name: 'after the network has failed for everybody' },
  },
  {
    name: "the barrier waits although the member's process has ended",
    edits: [edit(SILENCE, 'waitMs === 0 || hasEnded(state, member)', 'waitMs === 0')],
    test: { file, name: 'when a launcher has seen' },
  },
  {
    name: 'a silent member holds off a written timeout',
    edits: [edit(SILENCE, 'return isHard && ', 'return false && ')],
    test: { file, name: 'keeps a written timeout' },
  },
  {
    name: 'majority waits for a silent member',
    edits: [edit(SILENCE, " || stage.barrier.policy === 'majority'", '')],
    test: { file, name: 'under majority' },
  },
  {
    name: 'a barrier is released while a member is silent',
    edits: [edit('plan/leader.ts', 'const needsAnswers = lostAfterMs(plan) > 0', 'const needsAnswers = false')],
    test: { file, name: 'holds a barrier' },
  },
  {
    name: 'a load starts while a member is silent',
    edits: [edit('plan/load-start.ts', ' && unanswered.length === 0', '')],
    test: { file, name: 'holds the common start' },
  },
  {
    name: "a load starts while a member can speak, but doesn't hear",
    edits: [edit('plan/load-start.ts', "lacking(working, 'answeredAt')", "lacking(working, 'lastHeardAt')")],
    test: { file, name: 'holds the common start' },
  },
  {
    name: 'the last leader leaves a silent member behind',
    edits: [edit('agreement/last-decision.ts', 'awaitedUntil(state, plan, member)', 'now')],
    test: { file, name: 'releases the last barrier' },
  },
  {
    name: 'a member gives up while the others wait for it',
    edits: [edit('plan/giving-up.ts', 'Math.max(leaderlessMs, awaitedMs)', 'leaderlessMs')],
    test: { file, name: "doesn't give up while" },
  },
  {
    name: 'only the leader keeps the silences',
    edits: [edit('plan/member.ts', '  keepSilences(plan, digest, step.now)\n', '')],
    test: { file, name: 'lists each silence' },
  },
]
