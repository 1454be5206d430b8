/** What Paceline concludes from measurements: values of metrics, diagnostics, the answer of each stage, and the verdict. */

import { z } from 'zod'
import { knownValues } from '../work/results/cause-row.ts'
import { stepsSchema } from './outline.ts'

const text = z.string().max(100_000)
const number = z.number()

/** From the best to the worst. */
export const verdictSchema = z.enum(['passed', 'doubtful', 'not_met', 'unfinished', 'failed', 'data_lost'])

/** Returns the worst of these verdicts, or `passed` if there are none. */
export function worstOf(verdicts: readonly Verdict[]): Verdict {
  return verdictSchema.options.findLast((verdict) => verdicts.includes(verdict)) ?? 'passed'
}

export const unitSchema = z.enum(['ops/s', 'MiB/s', 'us', 's', '%', 'count'])

export const readingSchema = z.object({
  name: text.describe('name of the [metric](../guide/results.md#metrics)'),
  op: text
    .nullable()
    .describe('the operation that was measured; null for all operations together, or for the stage as a whole'),
  value: number.describe(
    'the median of all iterations, or the [worst value](../guide/results.md#the-answer-of-a-stage) for metrics such as `max`',
  ),
  atLeast: number
    .optional()
    .describe(
      'the lower bound, if only [bounds](../guide/failover.md#the-longest-pause) are known. `value` is then the upper one',
    ),
  unit: unitSchema,
  lowest: number.optional().describe('the range of the values, if there are several iterations'),
  highest: number.optional().describe('the range of the values, if there are several iterations'),
  worstIn: text.optional().describe('name of the worst iteration, if `value` comes from it'),
  unknown: number
    .optional()
    .describe('number of iterations without a value. If there are any, limits on this metric are unchecked'),
})

export const diagnosticSchema = z.object({
  code: text.describe('a stable [code](causes.md)'),
  severity: z.enum(['error', 'warning', 'note']).describe('`error`, `warning` or `note`'),
  agents: z.array(text).describe('agents that it is about; empty if it is about the whole stage'),
  values: z
    .record(text, z.unknown())
    .transform(knownValues)
    .describe('the numbers and names that appear in the message'),
  text: text.describe('the message'),
  advice: text.describe('what to do about it; may be empty'),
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
  /** The fastest step of its curve that wasn't overloaded. Since format 13. */
  isFastest: z.boolean().optional(),
  /** From this step on, more load mostly raises the latency. */
  isKnee: z.boolean(),
  /** The agents whose work this step of a sweep lacks. It is never chosen. Since format 12. */
  lacksAgents: z.array(text).optional(),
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
  sequences: z.array(number).describe("the numbers of the stage's iterations that ran, as in `stages[].sequence`"),
  verdict: verdictSchema,
  metrics: z.array(readingSchema).describe("the stage's overall figures, the most important one first"),
  text: text
    .default('')
    .describe(
      'a one-line summary. Only some stages have one, such as [failover tests](../guide/failover.md) and load curves with a latency limit',
    ),
  main: z.array(text).describe('names of the metrics that comparisons use for this stage'),
  expectations: z.array(expectationResultSchema).describe('each limit of `expect`, and the value that was reached'),
  points: z
    .array(pointSchema)
    .describe(
      [
        'one item for each step or part of the stage, so three for `concurrency: [1, 8, 64]`. The main fields of a step are:',
        "`counted`: the repeats from which the step's metrics were calculated, as values of `stages[].sequence`",
        "`isChosen`: true if the stage's overall result is taken from the step",
        "`isFastest`: true in the fastest step of a sweep that ran to its end and wasn't overloaded; `isKnee`: true in its [knee](../guide/sweeps.md#the-knee)",
        '`lacksAgents`: agents whose work a step of a sweep lacks',
        '`limitedBy`: the bottleneck in a search for the [peak rate](../guide/sweeps.md#maximum-iops-and-throughput)',
        '`outside`: why a step of a sweep was rejected: it missed the latency limit, or overloaded the storage',
        '`scaling`: `speedUp` and `efficiency`, relative to the step with the fewest agents',
        '`slow`: agents that were slow',
      ].join('\n  - '),
    ),
})

export type Verdict = z.infer<typeof verdictSchema>
export type Unit = z.infer<typeof unitSchema>
export type Reading = z.infer<typeof readingSchema>
export type StageDiagnostic = z.infer<typeof diagnosticSchema>
export type AnswerPoint = z.infer<typeof pointSchema>
export type Answer = z.infer<typeof answerSchema>
