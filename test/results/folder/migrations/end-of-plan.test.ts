/** Each reason that a release has written gets its code, and that code gives the same words again. */

import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { describeEnding, type Ending, schemas } from '../../../../src/barrier/mod.ts'
import { endingOfOldReason } from '../../../../src/results/folder/migrations/end-of-plan.ts'
import { readDecisions, readSummary, rebuildResults } from '../../../../src/results/mod.ts'

const ALONE = 'no majority agreed on the abort, so the agents in reach stopped by themselves'
const DEAD_B = { members: 2, agents: [{ name: 'b', reason: 'dead' }], more: 0 } as const
const EIGHT = [...'abcdefgh']

const lost = (loss: object): Ending => ({
  code: 'agents_out',
  policy: 'all_or_nothing',
  agents: [{ name: 'c', reason: 'dead', ...loss }],
  more: 0,
})

const REASONS: readonly (readonly [string, Ending])[] = [
  ['cancelled (Ctrl-C)', { code: 'stopped', by: 'ctrl_c' }],
  ['cancelled by a signal', { code: 'stopped', by: 'signal' }],
  ['cancelled by the program that started it', { code: 'stopped', by: 'program' }],
  ['the command that started the run was killed', { code: 'stopped', by: 'killed_command' }],
  ['aborted by hand', { code: 'stopped', by: 'abort' }],
  [`enough; ${ALONE}`, { code: 'stopped', by: 'abort', text: 'enough', isAlone: true }],
  [
    `cancelled (Ctrl-C); ${ALONE}; only 1 of 2 members are reachable (b: dead)`,
    { code: 'stopped', by: 'ctrl_c', isAlone: true, tooFew: DEAD_B },
  ],
  ['all_or_nothing: c was lost', lost({})],
  ['all_or_nothing: c was lost (its process ended)', lost({ hasEnded: true })],
  ['all_or_nothing: c was lost (no answer for 400 ms)', lost({ silentMs: 400 })],
  [
    'all_or_nothing: c was lost (no answer to a for 60 s, although other agents heard it: check the path between these two)',
    lost({ silentMs: 60_000, path: { leader: 'a', isHeardByOthers: true } }),
  ],
  [
    "all_or_nothing: c was lost (it was connected to a, but its pings didn't arrive for 60 s; a trial shows that the path loses large packets: check its MTU)",
    lost({ path: { leader: 'a', stuck: { message: 'ping', forMs: 60_000 }, largePackets: 'lost' } }),
  ],
  [
    'majority: 2 of 3 must be ready, but b failed, c was lost (no answer for 9 s); 1 of 3 members answer, but not b, c',
    {
      code: 'agents_out',
      policy: 'majority',
      members: 3,
      agents: [
        { name: 'b', reason: 'failed' },
        { name: 'c', reason: 'dead', silentMs: 9000 },
      ],
      more: 0,
      split: { members: 3, agents: ['b', 'c'], more: 0 },
    },
  ],
  [
    `majority: agent_barrier_timeout (1.5 s) passed while ${EIGHT.map((name) => `${name} is not ready`).join(', ')} and 4 more`,
    {
      code: 'barrier_timeout',
      policy: 'majority',
      timeoutMs: 1500,
      agents: EIGHT.map((name) => ({ name, reason: 'straggler' })),
      more: 4,
    },
  ],
  [
    'the results of stage read together have 40 bytes, more than 30: use fewer agents or a shorter stage',
    { code: 'results_too_large', stage: 'read', bytes: 40, bytesMax: 30 },
  ],
  ['no majority of 3 members answered', { code: 'too_few', members: 3, agents: [], more: 0 }],
  [
    'only 1 of 2 members are reachable (b: dead); it is unknown how the plan ended for b',
    { code: 'too_few', ...DEAD_B, unheard: { agents: ['b'], more: 0 } },
  ],
  [
    "large messages didn't pass between a and b, c for 60 s, so it has no majority; the last trial of the path with large packets passed",
    {
      code: 'path_blocked',
      path: { leader: 'a', stuck: { message: 'any', forMs: 60_000 }, largePackets: 'passed' },
      agents: ['b', 'c'],
      more: 0,
    },
  ],
  ['excluded at sequence 2 as straggler by a', { code: 'excluded', sequence: 2, as: 'straggler', leader: 'a' }],
  ['another peer has taken the name b in stage 2', { code: 'replaced', name: 'b', sequence: 2 }],
  ['this peer left the run', { code: 'left_run' }],
  [
    'lost all peers before the plan had ended. If only this machine was cut off, they may have finished it: look into their own result folders',
    { code: 'peers_lost', mayHaveFinished: true },
  ],
  [
    'no answer from a for a minute, although connected; see "paceline status"',
    { code: 'peers_silent', agents: ['a'], more: 0 },
  ],
  [
    'a cannot resume the run: it is gone [NOT_FOUND]',
    { code: 'resume_refused', name: 'a', message: 'it is gone', error: 'NOT_FOUND' },
  ],
  ['majority: the vote is over', { code: 'other', text: 'majority: the vote is over' }],
]

it.each(REASONS)('%s', (reason, ending) => {
  expect(endingOfOldReason(reason)).toEqual(ending)
  expect(describeEnding(ending)).toBe(reason)
})

it('the reasons cover each code that the manual lists', () => {
  const listed = schemas.ending.options.flatMap(({ shape, description }) => (description ? shape.code.value : []))
  expect(new Set(REASONS.map(([, { code }]) => code))).toEqual(new Set(listed))
})

it('a folder without codes gets them when it is read, and keeps its reason when it is rebuilt', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'paceline-old-end-'))
  onTestFinished(() => rm(dir, { recursive: true, force: true }))
  await cp(new URL('../../../released/private-texts-11', import.meta.url), dir, { recursive: true })
  const end = {
    reason: 'all_or_nothing: agent-1 failed',
    ending: { code: 'agents_out', agents: [{ name: 'agent-1', reason: 'failed' }] },
  }

  expect(await readSummary(dir)).toMatchObject(end)
  expect((await readDecisions(dir)).at(-1)).toMatchObject(end)
  await rm(path.join(dir, 'summary.json'))
  expect(await rebuildResults(dir)).toMatchObject(end)
})
