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
        dip: z.object({ fromMs: number, ms: number, opsPerSecond: number, p99Us: number.nullable() }).optional(),
      }),
    )
    .default([])
    .describe(
      "the commands of `during`: where and when each ran, for how long, and why it failed. `before` and `after` have the load's rate and p99 on either side of the command. If the rate fell after it, `dip` has that time, with its rate and p99",
    ),
  recoveries: z
    .array(
      z.object({ name: text, fromMs: number, ms: number.nullable(), isOpen: z.boolean(), sampleMs: number.optional() }),
    )
    .optional()
    .describe(
      'the time that the load needed to [recover](../guide/failover.md#the-recovery-time) after each command; null if too little load ran before or after it. `isOpen` is true if the stage ended first',
    ),
}
