/** What the results of a resumed run keep of each attempt that ended early. */

import { z } from 'zod'
import { aboutSchema } from '../shared/about.ts'
import { causeSchema, checkSchema } from './check-schema.ts'
import { figuresSchema } from './stage-schema.ts'

const text = z.string().max(100_000)
const sequence = z.number().int().min(1)

const interruptedSchema = z.object({ sequence, name: text, seconds: z.number(), ops: z.array(figuresSchema) })

/** `sequence`: of its iteration. */
const standingSchema = causeSchema.extend({
  ...checkSchema.pick({ limit: true, value: true, unit: true }).shape,
  check: text,
  sequence,
})

export const attemptSchema = z.object({
  folder: text.describe('name of its result folder'),
  plan: z.number().describe('number of its plan'),
  id: text.describe('unique ID that the plan received when this attempt was submitted'),
  status: text.describe("how the attempt ended, like the run's `status`"),
  reason: text.describe('why it ended'),
  isClean: z
    .boolean()
    .describe('true if the attempt ended with an orderly abort, without losing an agent in its last iteration'),
  sequence: sequence.describe("the first iteration that the attempt didn't complete. The next attempt began there"),
  mayHaveGoneOn: z.boolean().describe('true if the attempt may have started one more iteration, which left no results'),
  interrupted: z
    .array(interruptedSchema)
    .describe(
      "the iterations that were cut off, with `sequence`, `name`, `seconds` and `ops`. They don't count in the stages' results",
    ),
  machines: z
    .array(z.object({ name: text, ...aboutSchema.shape }))
    .optional()
    .describe('the hosts of this attempt. The top-level `machines` lists those of the last attempt'),
  causes: z
    .array(standingSchema)
    .describe(
      'problems in this attempt that still affect the verdict, each with its `check` and iteration number (`sequence`)',
    ),
})

export type EndedAttempt = z.infer<typeof attemptSchema>
export type StandingCause = z.infer<typeof standingSchema>

/** Returns the name for an iteration that was interrupted, to tell it from its repetition after a resume. */
export function interruptedName(name: string): string {
  return `${name} before the interruption`
}
