/** Pauses and outages of the storage in summary.json. */

import { z } from 'zod'

const text = z.string().max(100_000)
const number = z.number()

const span = z.object({ agents: z.array(text), op: text, fromMs: number, ms: number, isOpen: z.boolean() })

const possiblePauseSchema = span.omit({ agents: true }).extend({ why: z.enum(['failures', 'stall', 'idle']) })
export type PossiblePause = z.infer<typeof possiblePauseSchema>

/** Fields of an entry in `stages`. */
export const pauseFields = {
  watchesPauses: z
    .boolean()
    .default(false)
    .describe('whether the stage looks for pauses. All do, except validation, prepare, cleanup and custom stages'),
  pauses: z
    .array(span)
    .default([])
    .describe(
      'the [pauses](../guide/failover.md#the-longest-pause), timed from the start of the stage. `isOpen` is true if the stage ended during the pause',
    ),
  longestPauseMs: number
    .default(0)
    .describe(
      'length of the longest pause, or 0. Unlike the metric `pause`, it ignores `partialOutages` and `possiblePauses`',
    ),
  partialOutages: z
    .array(span.extend({ hasHung: z.boolean() }))
    .optional()
    .describe(
      'periods in which an operation hung while others went on. Each has the fields of `pauses`, plus `hasHung`, which is only false in folders of format 12 or older',
    ),
  longestOutageMs: number
    .optional()
    .describe("length of the longest outage, or 0; missing if the stage doesn't look for outages"),
  possiblePauses: z
    .array(possiblePauseSchema)
    .optional()
    .describe(
      'the [upper bound](../guide/failover.md#the-longest-pause) of the longest pause of each `op`, if it is above the measured pauses and outages. `why` is `failures`, the `stall` of an agent, or `idle` if an agent tried no operation for that long. `isOpen` is true if it reaches the end of the load',
    ),
}

/** Converts milliseconds to seconds with one decimal, such as 8.1, because pauses are measured to about a tenth of a second. */
export function roundedSeconds(ms: number): number {
  return Number((ms / 1000).toFixed(1))
}
