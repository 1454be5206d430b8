/** What summary.json says about the rounds of a consistency stage. */

import { z } from 'zod'
import { PROMISES, ROUND_KINDS } from '../../../work/kinds/consistency/data.ts'
import type { ValuesIn } from '../../findings.ts'

const text = z.string().max(100_000)
const number = z.number()

const times = z.array(number).readonly()

const kindSchema = z.object({
  kind: z.enum(ROUND_KINDS),
  contested: number,
  across: number,
  /** When the last 20 rounds of each count began, ms after the start. Only with `during` or `rejoin`, and since format 7. */
  lastMs: z.object({ contested: times, across: times }).optional(),
})

const promiseSchema = z.object({
  name: z.enum(PROMISES),
  /** Rounds with a verdict. `contested` and `broken` are among them. */
  rounds: number,
  contested: number,
  /** Contested rounds between different mounts or endpoints. */
  across: number,
  /** The same two counts for each kind of round. Missing in formats 4 and 5. */
  kinds: z.array(kindSchema).optional(),
  /** When the last round of `contested` and of `across` began, ms after the start. Missing in format 4. */
  latestMs: z.object({ contested: number, across: number }).optional(),
  /** Only races that no round broke: a fault in more than 1 of this many contested rounds would have shown. */
  reach: number.optional(),
  broken: number,
  /** Rounds without a verdict, because of errors or silent agents. `error` says why for one of them. */
  undecided: number,
  error: text,
  refusal: text,
  /** Only promises about visibility. `never`: rounds in which the reader gave up, so `longestMs` is a lower bound. */
  visible: z.object({ longestMs: number, never: number }).optional(),
  examples: z.array(
    z.object({
      what: text,
      /** `at`: ISO 8601, by the leader's clock. */
      calls: z.array(
        z.object({
          agent: text,
          uri: text,
          what: text,
          at: text,
          requestId: text.optional(),
          isMiss: z.boolean().optional(),
          isOfDeleted: z.boolean().optional(),
        }),
      ),
    }),
  ),
})
export type Tested = z.infer<typeof promiseSchema>
export type Example = Tested['examples'][number]

const consistencySchema = z.object({
  promises: z.array(promiseSchema),
  areNamed: z.boolean(),
  isOnFiles: z.boolean(),
  /** Different mounts or endpoints that the agents used. */
  ways: number,
  /** Different kinds of mounts among them, with the options that change what they promise. */
  mounts: z.array(z.object({ fileSystem: text, options: z.array(text) })).optional(),
  /** The reader never found what the writer had stored. Nothing is judged then. */
  apart: z.object({ writer: text, reader: text }).optional(),
})
export type Consistency = z.infer<typeof consistencySchema>

export const fields = {
  consistency: consistencySchema
    .optional()
    .describe(
      'for each promise of a [consistency stage](summary.md#the-rounds-of-a-consistency-stage), how often it was tested and broken, with examples of violations',
    ),
}

export type Own = ValuesIn<typeof fields>
