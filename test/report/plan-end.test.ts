/** The cause of an early end is worded from its codes, without the barrier's policy. */

import { expect, it } from 'vitest'
import { STOPPED_ALONE } from '../../src/barrier/mod.ts'
import { endOf } from '../../src/report/mod.ts'
import { endingOfOldReason } from '../../src/results/folder/migrations/end-of-plan.ts'
import { type Changes, gets, planOf, summaryOf } from '../results/runs.ts'

const AGENTS = ['a', 'b', 'c']

function causeOf(reason: string, excluded: NonNullable<Changes['last']>['excluded'] = []): string | undefined {
  const changes = { agents: AGENTS, status: 'aborted', reason, last: { aborted: reason, excluded } } as const
  return endOf(summaryOf(planOf('name: read, type: execute'), [AGENTS.map(() => gets(1))], changes))?.cause
}

it.each([
  ['cancelled (Ctrl-C)', [], 'Stopped by Ctrl-C during read.'],
  ['cancelled by a signal', [], 'Stopped by a signal during read.'],
  ['aborted by hand', [], 'The plan was stopped during read: aborted by hand.'],
  ['all_or_nothing: c left', [{ name: 'c', reason: 'left' }], 'The agent c left during read.'],
  [
    'all_or_nothing: c was lost (its process ended)',
    [{ name: 'c', reason: 'dead', hasEnded: true }],
    'The agent c died during read.',
  ],
  [
    'all_or_nothing: c was lost (no answer for 60 s); 1 of 3 members answer, but not b, c',
    [{ name: 'c', reason: 'dead', silentMs: 60_000 }],
    'The agent c stopped answering during read (no answer for 60 s); 1 of 3 agents answer, but not b, c.',
  ],
  [
    "all_or_nothing: c was lost (its report didn't reach a for 60 s)",
    [{ name: 'c', reason: 'dead', silentMs: 60_000 }],
    "The plan was stopped during read: c was lost (its report didn't reach a for 60 s).",
  ],
  [
    'majority: agent_barrier_timeout (9 s) passed while b is not ready, c is not ready',
    ['b', 'c'].map((name) => ({ name, reason: 'straggler' as const })),
    "The agents b, c didn't finish read in time (agent_barrier_timeout is 9 s).",
  ],
] as const)('%s', (reason, excluded, cause) => {
  expect(causeOf(reason, excluded)).toBe(cause)
})

it.each([
  [
    'only 1 of 2 members are reachable (b: dead); it is unknown how the plan ended for b',
    "The agent b died, and 1 of 2 can't go on alone.",
    /best_effort/,
  ],
  [
    'only 1 of 3 members are reachable (b: left, c: not answering); it is unknown how the plan ended for c',
    "The agent b left, and the agent c stopped answering, and 1 of 3 can't go on alone; it is unknown how the plan ended for c.",
    /^$/,
  ],
  ['no majority of 3 members answered', 'Too few agents were left: no majority of 3 members answered.', /^$/],
])('a lost quorum: %s', (reason, cause, step) => {
  const end = endOf({ status: 'quorum_lost', ending: endingOfOldReason(reason), stages: [], notReached: [] })
  expect(end).toMatchObject({ cause, step: expect.stringMatching(step) })
})

it.each([
  [
    'names the agent whose loss left too few',
    '; only 1 of 2 members are reachable (b: dead)',
    "The agent b died, and 1 of 2 can't go on alone. Stopped by Ctrl-C.",
  ],
  [
    'says that no majority agreed, if nobody is known to be missing',
    '',
    'Stopped by Ctrl-C. No majority agreed on the abort, so the agents in reach stopped by themselves.',
  ],
])('Ctrl-C without a majority %s', (_, tooFew, cause) => {
  const reason = `cancelled (Ctrl-C); ${STOPPED_ALONE}${tooFew}`
  expect(endOf({ status: 'aborted', ending: endingOfOldReason(reason), stages: [], notReached: [] })).toMatchObject({
    cause,
    isInterruption: true,
  })
})
