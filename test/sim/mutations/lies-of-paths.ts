/** Bugs in the wait for stuck messages, and in the evidence that a reason gives. */

import { edit, type Mutation } from '../mutation.ts'

const file = 'paths.compute.test.ts'
const stuck = 'leadership/stuck.ts'

export const liesOfPaths: readonly Mutation[] = [
  {
    name: 'paths: each ping restarts the wait for a report',
    edits: [edit(stuck, 'ping.isReady === true && !isHeld', 'false')],
    withPaths: true,
  },
  {
    name: 'paths: a barrier waits for ever for a member that lacks a release',
    edits: [
      edit(
        stuck,
        "if (slot < plan.openSlot) return { message: 'decision', slot }",
        'if (slot < plan.openSlot) return null',
      ),
    ],
    withPaths: true,
  },
  {
    name: 'paths: the leader waits for ever for accepts',
    edits: [edit(stuck, 'return hasProposal ? null', 'return true ? null')],
    withPaths: true,
  },
  {
    name: 'paths: each new connection restarts the wait',
    edits: [edit('core.ts', '(known) => watchProgress(step, known, null)', '() => undefined')],
    withPaths: true,
  },
  {
    name: 'paths: a slow release counts as stuck',
    edits: [edit(stuck, 'if (ping?.receivedMs !== undefined)', 'if (false)')],
    withPaths: true,
  },
  {
    name: 'paths: a slow report counts as silence',
    edits: [edit('core.ts', '(known) => noteSignOfLife(step, known)', '() => undefined')],
    withPaths: true,
  },
  {
    name: 'paths: a pause counts as the time of a stuck message',
    edits: [edit(stuck, 'Math.min(now - at, limits.stuckGapShare * limitMs)', 'now - at')],
    test: { file, name: 'a pause of the' },
  },
  {
    name: 'paths: a leader that loses large messages stays',
    edits: [edit(stuck, 'return isBlocked && ', 'return false && ')],
    withPaths: true,
  },
  {
    name: 'paths: a member with a stuck message keeps its lease',
    edits: [edit('plan/lease.ts', ' || lead.stuck.has(peer)', '')],
    test: { file, name: 'gets no more leases' },
  },
  {
    name: 'paths: a new leader insists on a value that its only holder cannot send',
    edits: [edit('plan/leader.ts', 'doWithoutHolders(plan, lead, ballot) || ', '')],
    test: { file, name: 'only holder' },
  },
  {
    name: 'paths: a member that others hear is blamed alone',
    edits: [edit('leadership/hearsay.ts', 'known.isHeardByOthers = true', 'known.isHeardByOthers = false')],
    withPaths: true,
  },
  {
    name: 'paths: in a split, only candidates know who answers',
    edits: [edit('leadership/hearsay.ts', 'return isTold || hasIgnored', 'return hasIgnored')],
    test: { file, name: 'in a split' },
  },
]
