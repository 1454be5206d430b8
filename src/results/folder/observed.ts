/**
 * observed.jsonl: what one peer observed about the others during a plan, on its own clock. The peers don't agree on it:
 * others may have seen it earlier, later, or not at all.
 */

import { z } from 'zod'

const name = z.string().max(256)
export const REASON_MAX = 1000
const HEARD_ROWS_MAX = 600

const amount = z.number().min(0)
/** What an agent did from the end of the row before until `second` of the stage. */
const heardRow = z.object({ second: amount, ops: amount, bytes: amount, errors: amount, p99Us: amount })

export const observationSchema = z.object({
  /** The observing peer, and the time, ms. */
  by: name,
  at: z.number(),
  event: z.enum(['leader.elected', 'leader.lost', 'peer.joined', 'peer.left', 'barrier.aborted', 'work.heard']),
  /** The peer that the event is about; for an abort, the one that announced it. */
  name,
  /** For leaders and aborts; otherwise null. */
  term: z.number().int().min(0).nullable(),
  reason: z.string().max(REASON_MAX),
  /** For `work.heard`, which only format 5 has: the progress of a process that was lost before its report. It is only for the chart. */
  work: z.object({ sequence: z.number().int().min(1), rows: z.array(heardRow).max(HEARD_ROWS_MAX) }).optional(),
})

export type Observation = z.infer<typeof observationSchema>

/** Enough for almost any plan. Later observations are dropped. */
export const OBSERVATIONS_MAX = 10_000
