/** The timeline in summary.json: when something was wrong, and the windows of the faults that the user asked for. */

import { z } from 'zod'
import { HUNG_MS_MIN } from '../work/results/spans.ts'

const text = z.string().max(100_000)
const number = z.number()

const disturbanceSchema = z.object({
  kind: z
    .enum(['pause', 'outage', 'errors', 'slow', 'absence'])
    .describe(
      'what was wrong: a [`pause` or an `outage`](../guide/failover.md#the-longest-pause), `errors`, a `slow` load after a command, or the `absence` of an agent',
    ),
  agents: z.array(text).describe('agents that saw it, or that were absent'),
  op: text.nullable().describe('the operation that a pause or an outage affected; otherwise null'),
  fromMs: number.describe("its start, in ms after the iteration's load began"),
  ms: number.describe('its length'),
  isOpen: z.boolean().describe('true if it was still going on when the iteration ended, so `ms` is a lower bound'),
  failed: number.optional().describe('number of failed operations, if `kind` is `errors`'),
  hasHung: z.boolean().optional().describe('true if an operation got no response during an outage'),
  hasTimedOut: z
    .boolean()
    .optional()
    .describe(
      'true if the period lasted until a stuck operation hit `op_timeout`. The storage itself may have recovered earlier',
    ),
  fault: text
    .optional()
    .describe(
      'name of the injected fault that this period is [attributed to](../guide/failover.md#when-the-run-passes), if any',
    ),
})

export const runDisturbanceSchema = z.object({
  sequence: number.describe('`sequence` of its iteration'),
  ...disturbanceSchema.shape,
  isResult: z.boolean().describe("true if a deliberate fault or overload explains it, so it doesn't lower the verdict"),
})

const windowSchema = z.object({
  cause: z.enum(['command', 'loss']),
  /** Of the command, or of the agent that was lost. */
  name: text,
  fromMs: number,
  /** Null if it never closed. */
  untilMs: number.nullable(),
  /** Only if a command acted late: from its end to its first disturbance. */
  lateMs: number.optional(),
})

const unseenSchema = z.object({
  agent: text,
  why: z.enum(['no_report', 'worked_on', 'gap', 'figures', 'findings', 'samples', 'waiting', 'failing']),
  /** After the start of the load. */
  fromMs: number,
  /** Only for `waiting` and `failing`, and only if they are known: the operation, and the longest that it can have lasted. */
  op: text.optional(),
  atMostMs: number.optional(),
  /** Only if a fixed rate or count bounds them: the most operations that nobody saw end. */
  atMostOps: number.optional(),
})

/** Fields of an entry in `stages`. They are missing if they would be empty. */
export const timelineFields = {
  disturbances: z.array(disturbanceSchema).optional().describe("the iteration's [disturbances](#disturbances)"),
  windows: z
    .array(windowSchema)
    .optional()
    .describe(
      'the [periods in which errors are expected](../guide/failover.md#when-the-run-passes), in ms. Each `during` command has one, as does each agent that came back within `rejoin`. `untilMs` is null if the storage never recovered',
    ),
  unseen: z
    .array(unseenSchema)
    .optional()
    .describe(
      '[work that an agent may have done but never reported](../guide/lost-agents.md#what-nobody-saw); absent if the plan was aborted in this iteration',
    ),
  atWorst: z
    .array(
      z.object({ agent: text.optional(), entry: text.optional(), op: text.nullable(), values: z.record(text, number) }),
    )
    .optional()
    .describe(
      "worst-case metrics, which assume that a lost agent's unreported operations all failed or hung; only for loads with [a fixed rate or count](../guide/lost-agents.md#a-fixed-rate-or-count)",
    ),
  replaced: z
    .object({
      mayHideMs: number.nullable(),
      ops: z.array(z.object({ op: text, count: number, errors: number, unanswered: number, maxUs: number })),
    })
    .optional()
    .describe("describes the gap in the measurements if an agent's process was lost during the load"),
}

export type Disturbance = z.infer<typeof disturbanceSchema>
export type RunDisturbance = z.infer<typeof runDisturbanceSchema>
export type Unseen = z.infer<typeof unseenSchema>
export type FaultWindow = z.infer<typeof windowSchema>

/**
 * Tells whether an agent with a gap in its results may have done operations that it never reported: it left no results (`no_report`), may
 * have worked after its last ones (`worked_on`), or those were too old (`gap`).
 */
export function mayHaveDoneMore({ why }: Pick<Unseen, 'why'>): boolean {
  return why === 'no_report' || why === 'worked_on' || why === 'gap'
}

/**
 * Tells whether a gap in an agent's results means that operations are missing from the figures, and not only a detail of them. True if
 * `mayHaveDoneMore` is, or if the agent was lost before it reported any figures.
 */
export function lacksWork({ why }: Unseen): boolean {
  return mayHaveDoneMore({ why }) || why === 'figures'
}

/**
 * Tells whether an outage was only a slow answer: an operation hung for less than `HUNG_MS_MIN`, and then ended without a timeout. Such an
 * outage counts for `pause_below`, but raises no doubt.
 */
export function isSlowAnswer({
  hasHung,
  hasTimedOut,
  isOpen,
  ms,
}: Pick<Disturbance, 'hasHung' | 'hasTimedOut' | 'isOpen' | 'ms'>): boolean {
  return hasHung === true && hasTimedOut !== true && !isOpen && ms < HUNG_MS_MIN
}
