/** The timeline in summary.json: when something was wrong, and the windows of the faults that the user asked for. */

import { z } from 'zod'
import { HUNG_MS_MIN } from '../../io/mod.ts'

const text = z.string().max(100_000)
const number = z.number()

const disturbanceSchema = z.object({
  kind: z
    .enum(['pause', 'outage', 'errors', 'slow', 'absence'])
    .describe('what was wrong: see [the timeline](pauses.md#the-timeline)'),
  agents: z.array(text).describe('agents that saw it, or that were absent'),
  op: text.nullable().describe('the operation of a pause or an outage; otherwise null'),
  fromMs: number.describe("its start, ms after the start of its iteration's load"),
  ms: number.describe('its length'),
  isOpen: z.boolean().describe('it had not ended when the iteration did, so `ms` is a lower bound'),
  failed: number
    .optional()
    .describe('of errors: failed operations; a failed read that a write waited for counts twice'),
  hasHung: z.boolean().optional().describe('of an outage: one operation got no answer'),
  hasTimedOut: z.boolean().optional().describe('`op_timeout` ended it, so the storage may have been back earlier'),
  fault: text.optional().describe('name of the fault in whose window it lies; missing if there is none'),
})

export const runDisturbanceSchema = z.object({
  sequence: number.describe('`sequence` of its iteration'),
  ...disturbanceSchema.shape,
  isResult: z.boolean().describe('a fault that you asked for excuses it'),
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
  disturbances: z
    .array(disturbanceSchema)
    .optional()
    .describe(
      'the [disturbances](#disturbances) of its load; `pauses`, `partialOutages` and `recoveries` show parts of them',
    ),
  windows: z
    .array(windowSchema)
    .optional()
    .describe(
      'for each command, and each agent that came back within `rejoin`: the [time that this fault excuses](pauses.md#the-rules), ms; `untilMs` is null if the storage never recovered; `lateMs`: how long after its end a command acted',
    ),
  unseen: z
    .array(unseenSchema)
    .optional()
    .describe(
      'if it was released, and an agent has no final report of the whole stage: [what nobody saw](policies.md#what-nobody-saw); empty if all limits can be judged',
    ),
  atWorst: z
    .array(
      z.object({ agent: text.optional(), entry: text.optional(), op: text.nullable(), values: z.record(text, number) }),
    )
    .optional()
    .describe(
      'if [a fixed rate or count](policies.md#a-fixed-rate-or-count) bounds the unseen operations: the `values` of metrics if all of them failed or never ended, for the stage, an `entry` or an `agent`',
    ),
  replaced: z
    .object({
      mayHideMs: number.nullable(),
      ops: z.array(z.object({ op: text, count: number, errors: number, unanswered: number, maxUs: number })),
    })
    .optional()
    .describe(
      'only if processes were lost in its load. Its `mayHideMs` is the longest pause that their loss may hide, or null if that is unknown. Its `ops` lists their operations in format 5, and is empty from format 6 on, where the totals include them',
    ),
}

export type Disturbance = z.infer<typeof disturbanceSchema>
export type RunDisturbance = z.infer<typeof runDisturbanceSchema>
export type Unseen = z.infer<typeof unseenSchema>
export type FaultWindow = z.infer<typeof windowSchema>

/** Whether the process may have done more operations than its report has. */
export function mayHaveDoneMore({ why }: Pick<Unseen, 'why'>): boolean {
  return why === 'no_report' || why === 'worked_on' || why === 'gap'
}

/** Whether operations are missing from the figures, and not only a detail of them. */
export function lacksWork({ why }: Unseen): boolean {
  return mayHaveDoneMore({ why }) || why === 'figures'
}

export function endOf({ fromMs, ms }: Pick<Disturbance, 'fromMs' | 'ms'>): number {
  return fromMs + ms
}

/** Such an outage counts for `pause_below`, but raises no doubt. */
export function isSlowAnswer({
  hasHung,
  hasTimedOut,
  isOpen,
  ms,
}: Pick<Disturbance, 'hasHung' | 'hasTimedOut' | 'isOpen' | 'ms'>): boolean {
  return hasHung === true && hasTimedOut !== true && !isOpen && ms < HUNG_MS_MIN
}
