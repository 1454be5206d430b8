/** Bugs in the wait of an abort, and in what it says of each member. */

import { edit, type Mutation } from '../mutation.ts'

const file = 'aborts.compute.test.ts'

export const liesOfAborts: readonly Mutation[] = [
  {
    name: 'abort: an agent that is asked works on until the leader stops it',
    edits: [edit('plan/stopping-alone.ts', 'if (openPlan(step.state) !== null) stopStage(step, plan, ending)', '')],
    withEditions: true,
  },
  {
    name: 'abort: the leader waits only a second for reports',
    edits: [edit('plan/aborting.ts', 'abortPaced(state, limits.stopMs)', '1000')],
    withEditions: true,
  },
  {
    name: 'abort: the leader waits for reports without a limit',
    edits: [edit('plan/aborting.ts', 'abortPaced(state, limits.stopMs)', '1e9')],
    test: { file, name: 'waits 15 s' },
  },
  {
    name: 'abort: the leader waits for agents that were already silent',
    edits: [edit('plan/aborting.ts', ' && !isStillSilent', '')],
    test: { file, name: 'already silent' },
  },
  {
    name: 'abort: a new leader forgets who was silent',
    edits: [edit('plan/aborting.ts', 'missed.has(peer) && ', 'false && ')],
    test: { file, name: 'already silent' },
  },
  {
    name: 'abort: an agent leaves while its leader is collecting',
    edits: [edit('plan/aborting.ts', 'if (wantedStop !== null) wantedStop', 'if (false) wantedStop')],
    test: { file, name: 'the agents stay for it' },
  },
  {
    name: 'abort: the leader steps down for the silence of starved agents',
    edits: [edit('plan/aborting.ts', 'if (lead.deafSince !== null) lead', 'if (false) lead')],
    test: { file, name: 'keeps its place' },
  },
  {
    name: 'abort: the time in which an agent is starved counts as its wait',
    edits: [edit('core.ts', 'if (state.plan !== null) extendAbort', 'if (false) extendAbort')],
    test: { file, name: 'starved too' },
  },
  {
    name: 'abort: a silent member counts as stopped',
    edits: [edit('plan/unreported.ts', '|| hasLeftPlan\n', "|| state.peers.get(member.peer)?.verdict === 'silent'\n")],
    withEditions: true,
  },
  {
    name: 'abort: an agent confirms its stop while its stage runs',
    edits: [edit('leadership/following.ts', '!plan.running && stoppedNote(plan)', 'stoppedNote(plan)')],
    withEditions: true,
  },
  {
    name: 'abort: a member that may go on alone counts as reported',
    edits: [edit('plan/unreported.ts', '(mayGoOn && ', '(false && ')],
    test: { file, name: 'will not go on alone' },
  },
  {
    name: "abort: an unknown member's lease counts as over",
    edits: [edit('plan/lease.ts', 'Math.max(0, Math.ceil(endAt - step.now))', '0')],
    test: { file, name: 'lease of an unknown member' },
  },
  {
    name: 'abort: a long question for editions lists all names',
    edits: [edit('plan/packed-members.ts', 'wanted.length <= limits.collectNamesMax', 'true')],
    test: { file, name: 'names none of them' },
  },
]
