/** Why a plan didn't complete: a code with values. Result folders keep it, so a code or value is never renamed. ../ending-words.ts words it. */

import { z } from 'zod'
import { limits } from '../limits.ts'

const name = z.string().min(1).max(80)
const text = z.string().max(4096)
const duration = z.number().finite().min(0)
const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)
const mark = z.literal(true).optional()
const list = <Item extends z.ZodType>(item: Item) => z.array(item).max(limits.membersMax).readonly()

export const policy = z.enum(['all_or_nothing', 'majority', 'best_effort'])
export const exclusionReason = z.enum(['dead', 'failed', 'straggler', 'left', 'unreachable'])
export const absentee = z.strictObject({
  name,
  reason: z.enum([
    'left',
    'left the plan',
    'restarted',
    'dead',
    'refusing connections',
    'not connected',
    'not answering',
  ]),
})
export const pathFault = z.strictObject({
  leader: name,
  stuck: z.strictObject({ message: z.enum(['report', 'ping', 'decision', 'any']), forMs: duration }).optional(),
  isHeardByOthers: mark,
  largePackets: z.enum(['passed', 'lost']).optional(),
})
export const blamed = z.strictObject({
  name,
  reason: exclusionReason,
  hasEnded: mark,
  silentMs: duration.optional(),
  isRefusing: mark,
  path: pathFault.optional(),
})

/** Every member's pings repeat the ending of an abort, so it lists only the first few agents, and counts the rest in `more`. */
const some = <Item extends z.ZodType>(item: Item) => ({ agents: list(item), more: count })

const ofBarrier = {
  policy,
  ...some(blamed),
  /** Only if several members don't answer, as in a split. The first loss may already end the plan. */
  split: z.strictObject({ members: count, ...some(name) }).optional(),
}
const tooFew = { members: count, ...some(absentee) }
/** Added by a command: the agents that it hasn't heard from. They may have completed the plan without the others. */
const unheard = z.strictObject(some(name)).optional()

export const stopRequest = z.strictObject({
  code: z.literal('stopped'),
  by: z.enum(['ctrl_c', 'signal', 'program', 'killed_command', 'abort']),
  /** What the user gave `paceline abort`. */
  text: z.string().max(500).optional(),
})

const code = <Code extends string, Values extends z.ZodRawShape>(name: Code, values: Values) =>
  z.strictObject({ code: z.literal(name), ...values })

export const ending = z.discriminatedUnion('code', [
  stopRequest
    .extend({ isAlone: mark, tooFew: z.strictObject(tooFew).optional() })
    .describe(
      'the plan was stopped `by` `ctrl_c`, a `signal`, the calling `program`, a `killed_command`, or `paceline abort` with its `text`. With `isAlone`, no majority agreed, and `tooFew` may have the values of `too_few`',
    ),
  code('agents_out', { ...ofBarrier, members: count.optional() }).describe(
    "the barrier's `policy` can't be met without `agents`, which failed, left or were lost. Under `majority`, it had `members` agents",
  ),
  code('barrier_timeout', { ...ofBarrier, timeoutMs: duration }).describe(
    '`agent_barrier_timeout` (`timeoutMs`) passed while the barrier waited for `agents`',
  ),
  code('results_too_large', { stage: text, bytes: count, bytesMax: count }).describe(
    "the `bytes` of all agents' results of `stage` exceed `bytesMax`",
  ),
  code('too_few', { ...tooFew, unheard }).describe(
    'without the missing `agents`, the `members` have no majority. It is unknown how the plan ended for those in `unheard`',
  ),
  code('path_blocked', { path: pathFault, ...some(name), unheard }).describe(
    "large messages didn't pass between `path.leader` and `agents`, so it had no majority",
  ),
  code('excluded', { sequence: count, leader: name, as: exclusionReason.optional() }).describe(
    'the `leader` excluded this agent at the barrier `sequence`',
  ),
  code('replaced', { name, sequence: count }).describe("another peer took this agent's `name`"),
  code('left_run', {}).describe('this agent was told to leave'),
  code('peers_lost', { mayHaveFinished: mark }).describe('the command lost all agents before the end'),
  code('peers_silent', some(name)).describe("`agents` were connected, but didn't answer the command"),
  code('resume_refused', { name, message: text, error: text }).describe(
    "the agent `name` can't resume the run. `error` is an error code",
  ),
  code('other', { text: z.string().max(100_000) }).describe(
    'only the `text` is known, as in some folders of older releases',
  ),
  // No result folder has these: its plan has started, and isn't a group.
  code('not_started', { text }),
  code('meeting_failed', some(blamed)),
  code('data_too_large', { bytesMax: count }),
  code('older_group', {}),
])

export type Ending = z.infer<typeof ending>
export type EndingOf<Code extends Ending['code']> = Extract<Ending, { code: Code }>
/** A person or a program asks to abort a plan. */
export type StopRequest = z.infer<typeof stopRequest>
export type TooFew = NonNullable<EndingOf<'stopped'>['tooFew']>
export type Blamed = z.infer<typeof blamed>
