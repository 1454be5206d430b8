/** Bugs in the waits for long work, and in the common start of a load. */

import { edit, type Mutation } from '../mutation.ts'

const file = 'long-work.medium.test.ts'

export const liesOfLongWork: readonly Mutation[] = [
  {
    name: 'a load starts when its first member is armed',
    edits: [edit('plan/load-start.ts', '!isArmed(member) && !wasLeftBehind(plan, member.peer)', 'false')],
    test: { file, name: 'starts the loads together' },
  },
  {
    name: "a new leader ignores its predecessor's start of a load",
    edits: [edit('plan/load-start.ts', 'stage.sinceLoadMs !== undefined && plan.loadAt === null', 'false')],
    test: { file, name: 'keeps one start' },
  },
  {
    name: 'a member that has shown work once is never late',
    edits: [edit('plan/policy.ts', ' && idleMs < limitMs', '')],
    test: { file, name: 'counts its limit' },
  },
  {
    name: 'the time without a majority counts from the start of a long wait',
    edits: [edit('plan/giving-up.ts', 'mayWaitLong ? timeoutMs', 'false ? timeoutMs')],
    test: { file, name: 'survives an outage late' },
  },
]
