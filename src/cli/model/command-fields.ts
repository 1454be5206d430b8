/** The commands of `during` in summary.json. */

import { z } from 'zod'

const text = z.string().max(100_000)
const number = z.number()

/** `on` of a command that runs where the plan was submitted. */
export const SUBMITTER = 'submitter'

/** Missing without samples. `p99Us` is null if no operation succeeded. */
const loadSchema = z.object({ opsPerSecond: number, p99Us: number.nullable() }).optional()

/** Fields of an entry in `stages`. */
export const commandFields = {
  actions: z
    .array(
      z.object({
        name: text,
        on: text,
        atMs: number,
        ms: number,
        exitCode: number.nullable(),
        reason: text,
        before: loadSchema,
        after: loadSchema,
      }),
    )
    .default([])
    .describe(
      'commands of `during`: where and when each ran, for how long, and why it failed; rate and highest p99 of a sample `before` and `after` it, up to the neighbouring commands',
    ),
  recoveries: z
    .array(
      z.object({ name: text, fromMs: number, ms: number.nullable(), isOpen: z.boolean(), sampleMs: number.optional() }),
    )
    .optional()
    .describe(
      'for each command: the time until the load was [back at its level](pauses.md#thresholds); null without a level before it or samples after it; `isOpen`: the stage ended first; `sampleMs`: the length of the samples, if that is 2 s or more',
    ),
}
