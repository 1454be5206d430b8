/** A check is one claim about a stage, with what the evidence says about it. These are its fields in summary.json. */

import { z } from 'zod'
import { diagnosticSchema, unitSchema, type Verdict, verdictSchema } from './answer-schema.ts'

const text = z.string().max(100_000)

/** From the best to the worst. */
export const checkResultSchema = z.enum(['held', 'unchecked', 'broken'])

export const causeSchema = z.object({
  code: text.describe('a stable code of a [cause](causes.md)'),
  agents: z.array(text).describe('agents that it is about; empty if it is about all'),
  iterations: z.array(text).describe('names of the iterations that it is about; empty if it is about the whole stage'),
  values: diagnosticSchema.shape.values,
})

/** A cause as its iteration lists it. */
export const iterationCauseSchema = causeSchema.omit({ iterations: true }).extend({
  disturbances: z
    .array(z.number())
    .optional()
    .describe("of a pause or an outage: its positions in the iteration's `disturbances`, from 0"),
  excuse: z
    .enum(['fault', 'kill', 'return', 'overload', 'no_answer'])
    .optional()
    .describe(
      "why no check counts it: it is the result of a `fault` that you asked for, of a `kill`, of a `return` within `rejoin`, or of the `overload` of a step. `no_answer` means that the iteration doesn't give the answer of its stage, such as a set-up, or a step outside the limit of its curve",
    ),
})

export const checkSchema = z.object({
  stage: text.nullable().describe('name of the stage in the plan; null for the whole run'),
  name: text.describe('name of the [check](results.md#checks)'),
  result: checkResultSchema.describe('`held`, `broken` or `unchecked`'),
  causes: z
    .array(causeSchema)
    .default([])
    .describe('why it has this result, the decisive one first; those that held are only listed if the check held'),
  text: text.describe('its first causes as sentences for people, which may change between releases'),
  verdict: verdictSchema.describe('what it means for the verdict; `passed` if it held or is only listed'),
  limit: z.number().optional(),
  value: z.number().optional().describe('the value that was reached; missing if it is unknown'),
  isLowerBound: z.boolean().optional().describe('the true value is `value` or more'),
  unit: unitSchema.optional(),
  agents: z.array(text).optional().describe('agents that it is about; missing if it is about all'),
})

export type Check = z.infer<typeof checkSchema>
export type IterationCause = z.infer<typeof iterationCauseSchema>
export type Excuse = NonNullable<IterationCause['excuse']>

/** A row of the table of checks. */
export interface CheckRule {
  /** What is true if it held. */
  readonly claim: string
  /** The weight of the causes that break it, and of those that leave it unchecked, unless they have their own. `passed`: only listed. */
  readonly broken: Verdict
  readonly unchecked: Verdict
  /** Other agents can prove it for an agent whose report is missing. */
  readonly survivesLoss?: true
  /** Its text begins with its name, so reports only add the stage if several stages have this check. */
  readonly namesItself?: true
}
