/** What Paceline concludes from measurements: values of metrics, diagnostics, the answer of each stage, and the verdict. */

import { z } from 'zod'
import { knownValues } from '../../io/mod.ts'
import { stepsSchema } from './outline.ts'

const text = z.string().max(100_000)
const number = z.number()

/** From the best to the worst. */
export const verdictSchema = z.enum(['passed', 'doubtful', 'not_met', 'unfinished', 'failed', 'data_lost'])

export function worstOf(verdicts: readonly Verdict[]): Verdict {
  return verdictSchema.options.findLast((verdict) => verdicts.includes(verdict)) ?? 'passed'
}

export const unitSchema = z.enum(['ops/s', 'MiB/s', 'us', 's', '%', 'count'])

export const readingSchema = z.object({
  name: text.describe('name of the [metric](results.md#metrics)'),
  op: text.nullable().describe('its operation; null for all operations together, or for the stage as a whole'),
  value: number.describe('of several iterations: their median, unless the metric takes the worst'),
  unit: unitSchema,
  lowest: number.optional().describe('of several iterations'),
  highest: number.optional().describe('of several iterations'),
  worstIn: text.optional().describe('name of the iteration that the value is from, if it is the worst of several'),
  unknown: number.optional().describe('number of iterations that have no value; a limit for it is then unchecked'),
})

export const diagnosticSchema = z.object({
  code: text.describe('a stable [code](causes.md)'),
  severity: z.enum(['error', 'warning', 'note']).describe('`error`, `warning` or `note`'),
  agents: z.array(text).describe('agents that it is about; empty if it is about the whole stage'),
  values: z.record(text, z.unknown()).transform(knownValues).describe('the numbers and names in the text'),
  text: text.describe('a sentence for people'),
  advice: text.describe('may be empty'),
})

export const expectationResultSchema = z.object({ text, value: text, isMet: z.boolean() })

/** Iterations with the same settings. Points of one part that differ in their steps are a load curve. */
const pointSchema = z.object({
  part: text,
  steps: stepsSchema,
  /** What one of its iterations is called: run, round, or a word of its kind, such as epoch. Null if there is only one. */
  repeat: text.nullable(),
  /** Iterations that ran. */
  sequences: z.array(number),
  /** Iterations that `metrics` is made from: those that ran to their end, and of rounds only the last ones. */
  counted: z.array(number),
  /** False if no iteration ran to its end. The metrics then come from the work that was done. */
  isWhole: z.boolean(),
  /** The answer of the stage is made from this point. */
  isChosen: z.boolean(),
  /** The answer misses a lower limit on the rate, but this step meets all limits. So such limits are judged here. */
  provesRate: z.boolean().optional(),
  /** From this step on, more load mostly raises the latency. */
  isKnee: z.boolean(),
  /** Only in the chosen step of a curve with `answer: peak`. `depth`: the rate still grew with the last step. */
  limitedBy: z.enum(['storage', 'client', 'depth', 'space', 'unknown']).optional(),
  /** A step of such a curve in which operations failed, all with "busy" answers. */
  wasBusy: z.boolean().optional(),
  metrics: z.array(readingSchema),
  /** Ranges and slopes are shares of the mean rate of the last `window` rounds. */
  steady: z
    .object({
      rounds: number,
      window: number,
      isSteady: z.boolean(),
      range: number,
      slope: number,
      allowedRange: number,
      allowedSlope: number,
    })
    .nullable(),
  /** Why the steps or rounds after it were left out; empty if none were. */
  ended: text,
  /** Why this step is outside the limit of its curve. Missing if it is within, or if there is no limit. */
  outside: text.optional(),
  /** The same as a name and figures. `late`: names of agents. */
  outsideBy: z
    .object({
      why: z.enum(['errors', 'late', 'rate', 'no_latency', 'p99', 'refuted']),
      errorShare: z.number().optional(),
      late: z.array(text).optional(),
      reachedP99Us: z.number().optional(),
    })
    .optional(),
  /** With `steps: { agents }`: its rate divided by that of the fewest agents, and that divided by the growth in agents. */
  scaling: z.object({ speedUp: number, efficiency: number }).optional(),
  /** Agents that were slow in most of the iterations in `counted`. Missing if there are none. */
  slow: z.array(text).optional(),
})

export const answerSchema = z.object({
  name: text.describe('name of the stage in the plan'),
  type: text,
  sequences: z.array(number).describe('its iterations that ran: entries of `stages`'),
  verdict: verdictSchema,
  metrics: z.array(readingSchema).describe('the result of the stage, its headline first'),
  text: text
    .default('')
    .describe(
      'the answer in one line, if it is a sentence as in a [failover test](failover.md) or a curve with a limit; otherwise empty',
    ),
  main: z.array(text).describe('names of the metrics by which comparisons judge it'),
  expectations: z.array(expectationResultSchema).describe('what the plan expects, and what was reached'),
  points: z
    .array(pointSchema)
    .describe(
      'one for each step and part, so three for `concurrency: [1, 8, 64]`. `counted` lists the iterations that its metrics come from. `isChosen` marks the points that give the answer: the best step of a curve, or all turns (`isTurn`), of which the worst counts. `provesRate`: lower limits on the rate judge this step instead. `limitedBy`: what limited a [peak](peaks.md); `wasBusy`: its failures were "busy" answers. `outside`: why a step is outside the limit; `scaling`: `speedUp` and `efficiency` over the fewest agents; `slow`: slow agents',
    ),
})

export type Verdict = z.infer<typeof verdictSchema>
export type Unit = z.infer<typeof unitSchema>
export type Reading = z.infer<typeof readingSchema>
export type StageDiagnostic = z.infer<typeof diagnosticSchema>
export type AnswerPoint = z.infer<typeof pointSchema>
export type PeakLimit = NonNullable<AnswerPoint['limitedBy']>
export type Answer = z.infer<typeof answerSchema>
