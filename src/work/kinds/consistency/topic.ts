/** The leader of a round asks agents for calls to the storage, and they answer. All that is judged is ordered by these messages. */

import { z } from 'zod'
import { askingTopic } from '../../channel/asking.ts'
import type { Topic } from '../../channel/topic.ts'
import { amount, count, type Data, text } from '../../results/result-values.ts'
import { agentOfWriter } from '../../writers.ts'
import { endpointSchema, PROMISES, type Report, reportSchema, TEXT_CHARS_MAX } from './data.ts'

/** Longer contents travel as one line and a length. */
export const CONTENTS_CHARS_MAX = 16_384
export const NAMES_MAX = 200

const askSchema = z.object({
  /** Of the leader, unless it is 0: see work/writers.ts. */
  writerNumber: count.exactOptional(),
  /** Which endpoint to use. Any number: the agent counts round its own. */
  endpointIndex: count,
  /** Below the leader's folder. `sharing` is for the rounds that only show that agents have the same storage; each has its own. */
  folder: z.enum([...PROMISES, 'sharing']),
  /** A `list` only looks for this name, or for all if it is empty. */
  name: z.string().regex(/^\d{0,16}$/),
  op: z.enum([
    ...(['create', 'mkdir', 'write', 'replace', 'swap', 'append', 'read', 'list', 'delete', 'rmdir'] as const),
    ...(['flock', 'range_lock', 'write under lock', 'unlock'] as const),
  ]),
  contents: text(CONTENTS_CHARS_MAX).exactOptional(),
  version: text(1000).exactOptional(),
  /** For a put: the metadata that it gets, and whether it is an upload in parts. */
  label: z.enum(['old', 'new']).exactOptional(),
  inParts: z.literal(true).exactOptional(),
  /** It is of a round that no promise needs, so it isn't in the stage's figures. */
  isExtra: z.literal(true).exactOptional(),
  /** The ID of the ask that got the lock. */
  lock: count.exactOptional(),
  /** When to begin, by the clock of the agent that is asked. Default: at once. */
  at: amount.exactOptional(),
  /** Another write to this name may be less than a second away, so a throttled call is a conflict and no failure. */
  isCrowded: z.boolean().exactOptional(),
})
export type Ask = Data<typeof askSchema>

/** What a put, a get or a listing has told about an object besides its contents. */
const factsSchema = z.object({ bytes: count.optional(), etag: text(200).optional(), label: text(200).optional() })
export type Facts = Data<typeof factsSchema>

const answerSchema = z.object({
  /** Of the ask. */
  id: count,
  /** See `Outcome`. */
  is: z.enum(['done', 'lost', 'missing', 'refused', 'unknown']),
  reason: text(TEXT_CHARS_MAX).exactOptional(),
  isConflict: z.literal(true).exactOptional(),
  isThrottled: z.literal(true).exactOptional(),
  requestId: text(200).exactOptional(),
  contents: text(CONTENTS_CHARS_MAX).exactOptional(),
  version: text(1000).exactOptional(),
  names: z.array(text(16)).max(NAMES_MAX).exactOptional(),
  facts: factsSchema.exactOptional(),
  endpoint: endpointSchema,
  /** How many endpoints the agent has. */
  endpointCount: z.int().min(1).max(100_000),
  /** By the clock of the agent that answers. */
  heard: amount,
  answered: amount,
  began: amount,
  ended: amount,
})
export type Answer = Data<typeof answerSchema>

export const roundsTopic = askingTopic<Ask, Answer>('rounds', askSchema, answerSchema)

const soleMountSchema = z.object({ run: text(12), agent: text(256), through: endpointSchema.shape.through.nullable() })

/** Before a check, each agent names its only mount of a file system that hosts may share. `through` is null if it has any other endpoints. */
export const soleMountTopic: Topic<Data<typeof soleMountSchema>> = {
  name: 'sole mount',
  schema: soleMountSchema,
  authorOf: ({ agent }) => agent,
  state: { keyOf: ({ run, agent }) => `${run} ${agent}`, serialOf: () => 0 },
}

/**
 * An agent that has seen a broken promise tells the others, because it may not live to the end of the stage. With extra time, the
 * same reports show whether all agents together have enough rounds.
 */
export const brokenTopic: Topic<Report> = {
  name: 'broken',
  schema: reportSchema,
  authorOf: ({ agent }) => agentOfWriter(agent),
  state: { keyOf: ({ run, agent }) => `${run} ${agent}`, serialOf: ({ serial }) => serial },
}
