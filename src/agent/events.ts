/** The events that a node logs. Names and fields are public interface; docs/reference/events.md is generated from this table. */

import { z } from 'zod'

const text = z.string()
const number = z.number()
const names = z.array(text).readonly()
const plan = number.describe('1 for the first plan submitted under this run ID, and so on')
const sequence = number.describe('number of the barrier: 0 before the first stage, 1 after the first stage, and so on')
const stage = text.describe("the stage's name")
const term = number.describe('sequence number of the election that chose the leader')
const leader = text.describe('name of the leader')
const policy = z.enum(['all_or_nothing', 'majority', 'best_effort'])
const status = z.enum(['ok', 'failed'])

/** `event` and its fields. Peers are given by name. */
export const logEventSchema = z.discriminatedUnion('event', [
  z
    .strictObject({
      event: z.literal('node.listening'),
      addrs: names.describe('multiaddrs where other peers can connect, each ending with the peer ID'),
      http: text.optional().describe('address of the live view and metrics; absent without --http'),
    })
    .describe('the node accepts connections'),
  z
    .strictObject({
      event: z.literal('node.leaving'),
      reason: text.describe('the signal that stopped the node, or another cause'),
    })
    .describe('the node is leaving the run cleanly'),
  z
    .strictObject({
      event: z.literal('node.warning'),
      code: text.describe('stable code, see troubleshooting.md'),
      message: text,
    })
    .describe('something went wrong that does not end the node'),
  z
    .strictObject({ event: z.literal('peer.joined'), name: text, peerId: text.describe('libp2p peer ID') })
    .describe('another peer of the run is connected and identified'),
  z
    .strictObject({ event: z.literal('peer.left'), name: text, peerId: text.describe('libp2p peer ID') })
    .describe('the last connection to a peer has closed'),
  z
    .strictObject({ event: z.literal('leader.elected'), term, leader })
    .describe('a new leader was elected, possibly this peer'),
  z
    .strictObject({ event: z.literal('leader.lost'), term, leader, reason: text })
    .describe('this peer has no leader until the next election'),
  z
    .strictObject({
      event: z.literal('plan.accepted'),
      plan,
      hash: text.describe('SHA-256 of the plan without its private texts'),
      agents: names.describe('the agents that take part'),
      stages: names.describe('stages in order'),
      uid: text.optional().describe('unique ID of this run of the plan'),
    })
    .describe('all agents have agreed to take part'),
  z
    .strictObject({
      event: z.literal('plan.running'),
      plan,
      returning: z
        .boolean()
        .describe(
          'true if this agent asks to replace the lost agent of the same name; false if it waits for the next plan',
        ),
      message: text.describe('a readable explanation'),
    })
    .describe('other agents are running a plan without this agent, which may have just restarted'),
  z
    .strictObject({
      event: z.literal('stage.started'),
      plan,
      sequence,
      stage,
      at: number.describe("start time on this peer's clock, ms since 1970, fractional"),
      offsetMs: number.describe("leader's clock minus this peer's, ms"),
    })
    .describe('this peer started a stage'),
  z
    .strictObject({
      event: z.literal('stage.finished'),
      plan,
      sequence,
      stage,
      status,
      ops: number,
      bytes: number,
      errors: number,
      seconds: number.describe('measured run time, without waiting'),
      reason: text.optional().describe('why it failed; absent if ok'),
      code: text.optional().describe('stable error code; absent if ok'),
      skipped: text
        .optional()
        .describe('why this step of a load curve, or this round of `until_steady`, was skipped; absent if it ran'),
    })
    .describe('this peer finished a stage'),
  z
    .strictObject({ event: z.literal('share.taken'), plan, sequence, stage, excluded: names, helpers: names })
    .describe(
      "agents were excluded from a prepare or cleanup stage. The agents in `helpers` finish the excluded agents' work, and then wait at the barrier again",
    ),
  z
    .strictObject({ event: z.literal('barrier.waiting'), plan, sequence, stage })
    .describe('this peer is ready and is waiting for the others'),
  z
    .strictObject({
      event: z.literal('barrier.progress'),
      ...{ plan, sequence, stage, policy, ready: names, waiting: names, failed: names },
      lost: names.optional().describe('the agents that the leader has lost; absent if there are none'),
      awaited: names
        .optional()
        .describe('if `rejoin` is set, the lost agents that the barrier waits for; absent if there are none'),
      silent: names
        .optional()
        .describe("the agents that don't answer the leader, but aren't lost; absent if there are none"),
    })
    .describe('the leader reported that the set of ready agents changed'),
  z
    .strictObject({
      event: z.literal('barrier.released'),
      plan,
      sequence,
      term,
      leader,
      stage: text.describe('the stage before the barrier; empty for barrier 0'),
      policy,
      members: names.describe('agents that continue'),
      late: names
        .optional()
        .describe("those of `members` that weren't ready, under `best_effort`; absent if there are none"),
      last: z
        .strictObject({ name: text, afterMs: number })
        .readonly()
        .optional()
        .describe(
          'if the others waited for an agent: its `name`, and the time from the first ready agent to the release, `afterMs`',
        ),
      excluded: z
        .array(z.strictObject({ name: text, reason: text }).readonly())
        .readonly()
        .describe(
          'the excluded agents. The reason is `dead`, `failed`, `straggler`, `left` or `unreachable`. Only an agent that continues alone logs `unreachable`',
        ),
      startAt: number.describe(
        "planned start of the next stage, in ms since 1970 on the leader's clock. The real start is later if agents need longer to get ready, or if the leader is lost",
      ),
      waitedMs: number.describe('how long this peer waited, ms'),
      unilateral: z.boolean().describe('true if this peer released the barrier alone, without a quorum'),
    })
    .describe(
      'the agents agreed to continue. Under `best_effort`, the agent that logs this event may instead be continuing alone, without a quorum',
    ),
  z
    .strictObject({
      event: z.literal('agent.returned'),
      plan,
      sequence,
      name: text,
      peerId: text.describe('libp2p peer ID of the new process'),
    })
    .describe(
      "a new process has replaced a lost agent during this stage. The new process's log first repeats the events of all earlier barriers",
    ),
  z
    .strictObject({ event: z.literal('barrier.aborted'), plan, sequence, term, leader, reason: text })
    .describe('the agents agreed to abort the plan'),
  z
    .strictObject({
      event: z.literal('message.rejected'),
      reason: text.describe('such as stale_term, stale_sequence, stranger, malformed; see troubleshooting.md'),
      from: text.describe('name of the sender if known, else its peer ID'),
      expected: text,
      got: text,
      problem: text
        .optional()
        .describe('only for the reason `join`: `got` as a code, such as `refused`, `no_answer` or `handshake`'),
    })
    .describe('a message was ignored; at most 20 per second are logged'),
  z
    .strictObject({
      event: z.literal('run.finished'),
      plan,
      status: z.enum(['completed', 'aborted', 'quorum_lost', 'excluded']),
      exit: number.describe('exit code of `node --once`; 130 after Ctrl-C'),
      reason: text.describe('empty if completed'),
      unilateral: z
        .boolean()
        .describe('true if this peer acted without a quorum: it passed a barrier alone, or stopped alone'),
      results: text.describe('result folder of this peer; empty if none could be written'),
      mayStillWork: z
        .array(z.strictObject({ name: text, forMs: number.optional(), wasExcluded: z.literal(true).optional() }))
        .optional()
        .describe(
          "after an abort: the `name` of each agent that this peer doesn't know to have stopped. `forMs`: its load ends within this time. `wasExcluded`: it was lost in an earlier stage",
        ),
    })
    .describe('the plan has ended for this peer'),
])

export type LogEvent = Readonly<z.infer<typeof logEventSchema>>

/** Fields of every line. */
export const logLineFields = {
  level: z.union([z.literal(30), z.literal(40)]).describe('30 for information, 40 for a warning'),
  time: number.describe("this peer's clock, ms since 1970, fractional"),
  run: text.describe('the run ID'),
  peer: text.describe('name of the agent that wrote the line'),
}

/** One line of a JSON log. */
export type LogLine = LogEvent & Readonly<z.infer<z.ZodObject<typeof logLineFields>>>
