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
    .describe(
      'if the cause is a pause or outage, the zero-based positions of the matching items in `stages[].disturbances`',
    ),
  excuse: z
    .enum(['fault', 'kill', 'return', 'overload', 'no_answer'])
    .optional()
    .describe(
      [
        'why checks ignore this cause. Its value is one of:',
        '`fault`: the problem is due to a fault that you injected, such as a `during` command',
        '`kill`: the problem is due to `--kill`',
        '`return`: the problem is a lost agent that rejoined within the `rejoin` time',
        '`overload`: a step overloaded the storage on purpose',
        "`no_answer`: the problem only affects figures that the overall result doesn't use, such as those of an overloaded step",
      ].join('\n  - '),
    ),
})

export const checkSchema = z.object({
  stage: text.nullable().describe('name of the stage in the plan; null for the whole run'),
  name: text.describe('name of the [check](../guide/results.md#checks)'),
  result: checkResultSchema.describe('`held`, `broken` or `unchecked`'),
  causes: z
    .array(causeSchema)
    .default([])
    .describe(
      'the reasons for the result, the decisive one first. Unless `result` is `held`, only the problems are listed',
    ),
  text: text.describe(
    'the messages of up to three `causes` that determined `result`. Their wording may change between releases',
  ),
  verdict: verdictSchema.describe(
    "the verdict that this check implies; `passed` if it doesn't lower the run's verdict",
  ),
  limit: z.number().optional(),
  value: z.number().optional().describe('the value that was reached; missing if it is unknown'),
  isLowerBound: z.boolean().optional().describe('true if the real value may be higher than `value`'),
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
