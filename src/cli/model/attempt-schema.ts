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
  id: text.describe('unique ID of its plan'),
  status: text.describe('how it ended, as `status` of the run'),
  reason: text.describe('why it ended'),
  isClean: z.boolean().describe('it ended with an abort, and no agent was lost in its last iteration'),
  sequence: sequence.describe('its first iteration without a release, with which the next attempt began'),
  mayHaveGoneOn: z.boolean().describe('the iteration after the interrupted ones may have begun without a trace'),
  interrupted: z
    .array(interruptedSchema)
    .describe('the iterations that it had begun, with `sequence`, `name`, `seconds` and `ops`; they are in no answer'),
  machines: z
    .array(z.object({ name: text, ...aboutSchema.shape }))
    .optional()
    .describe('as `machines` of the run, which has those of the last attempt; since format 8'),
  causes: z.array(standingSchema).describe('its causes that still count, each with its `check` and `sequence`'),
})

export type EndedAttempt = z.infer<typeof attemptSchema>
export type StandingCause = z.infer<typeof standingSchema>

/** Tells an interrupted iteration from its repetition. */
export function interruptedName(name: string): string {
  return `${name} before the interruption`
}
