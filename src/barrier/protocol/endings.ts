/** Why a plan didn't complete: a code with values. Result folders keep it, so a code or value is never renamed. ../ending-words.ts words it. */

import { z } from 'zod'
import { policy } from './plans.ts'
import { count, type Data, duration, mark, name, perMember, text } from './values.ts'

/**
 * `dead`: it was lost, so the members continued without it. `unreachable`: only the peer that continues alone can't reach it, or
 * can't form a majority with it.
 */
export type ExclusionReason = Data<typeof exclusionReason>
export const exclusionReason = z.enum(['dead', 'failed', 'straggler', 'left', 'unreachable'])

/**
 * Why a member is missing. `dead`: its process is gone. `restarted`: its process is a new one that isn't a member. `refusing connections`:
 * it has died, or a firewall rejects them.
 */
export type AbsenceReason = Data<typeof absentee>['reason']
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

/**
 * A message that doesn't arrive: a member's `report` or `ping`, or a `decision` for it. `any`: messages between a leader and so many
 * members that it had no majority left.
 */
export type StuckMessage = Data<typeof stuckMessage>
const stuckMessage = z.enum(['report', 'ping', 'decision', 'any'])

/** Evidence that the network has failed between a member and the leader, while the member was running. */
export type PathFault = Data<typeof pathFault>
export const pathFault = z.strictObject({
  leader: name,
  /** Only if the two were still in contact: the message that made no progress, and for how long. */
  stuck: z.strictObject({ message: stuckMessage, forMs: duration }).optional(),
  /** Other members heard it while the leader didn't. */
  isHeardByOthers: mark,
  /** The result of the leader's last trial of this path with large packets. */
  largePackets: z.enum(['passed', 'lost']).optional(),
})

/** What the leader knew about a member when it was lost. What it didn't know is missing. */
export type Loss = Data<typeof loss>
const loss = z.strictObject({
  hasEnded: mark,
  /** It hadn't answered for this long. */
  silentMs: duration.optional(),
  /** Its host refused connections. Its process may have ended, or a firewall rejects them. */
  isRefusing: mark,
  path: pathFault.optional(),
})

export type Blamed = Data<typeof blamed>
export const blamed = z.strictObject({ name, reason: exclusionReason, ...loss.shape })

/** Every member's pings repeat the ending of an abort, so it lists only the first few agents, and counts the rest in `more`. */
const some = <Item extends z.ZodType>(item: Item) => ({ agents: perMember(item).readonly(), more: count })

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
