/** Bugs in leases, late starts, and stops without a decision. */

import { edit, type Mutation } from '../mutation.ts'

const file = 'leases.test.ts'

export const liesOfLeases: readonly Mutation[] = [
  {
    name: "a barrier doesn't wait for the lease of a silent member",
    edits: [edit('plan/leader.ts', 'awaitsSilent(step, plan, lead, verdict.excluded)', 'false')],
  },
  {
    name: "a successor is admitted during its predecessor's lease",
    test: { file, name: 'is only replaced' },
    edits: [edit('plan/leader.ts', 'awaitsSilent(step, plan, lead, change.excluded)', 'false')],
  },
  {
    name: "a new leader ignores its predecessor's leases",
    edits: [edit('plan/lease.ts', 'isFirstLeader ? NEVER', 'true ? NEVER')],
  },
  {
    name: 'a leader without a majority renews leases',
    edits: [edit('plan/lease.ts', 'followedAt + outlastMsOf(timers)', 'now + outlastMsOf(timers)')],
    test: { file, name: 'a minority with the leader' },
  },
  {
    name: 'a member without a lease gives up within rejoin',
    edits: [edit('plan/giving-up.ts', 'aloneSince + returnMs', 'aloneSince')],
    test: { file, name: 'gives up without a lease' },
  },
  {
    name: "the others go on during a silent member's load without a lease",
    edits: [edit('plan/lease.ts', '(stage?.loadMs ?? NEVER)', 'NEVER')],
    test: { file, name: 'waits for the common end' },
  },
  {
    name: 'a member that learns the start late begins a whole load',
    edits: [
      edit(
        'plan/load-start.ts',
        'startLoad(step, plan, plan.loadAt)',
        'startLoad(step, plan, Math.max(step.now, plan.loadAt))',
      ),
    ],
  },
  {
    name: 'a leader that is cut off starts a whole load alone',
    edits: [edit('plan/load-start.ts', 'if (!hasRollCall(step, plan, lead, present)) return', '')],
    test: { file, name: 'is cut off while it arms' },
  },
  {
    name: 'no member stops without a decision',
    edits: [edit('core.ts', '    stopIfUndecided(step)\n', '')],
  },
  {
    name: 'a member stops without a decision at once',
    edits: [edit('plan/stopping-alone.ts', '??= now + stopAloneMs(state)', '??= now')],
  },
  {
    name: 'a load stops without a decision although the others are only silent',
    edits: [
      edit(
        'plan/giving-up.ts',
        'if (plan.lease === null || !needsLease(plan)) return NEVER',
        'if (plan.lease === null || !needsLease(plan)) return state.leader === null ? state.leaderlessSince + barrier.barrierTimeoutMs : NEVER',
      ),
    ],
  },
]
