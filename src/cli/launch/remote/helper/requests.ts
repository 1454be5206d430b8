/**
 * What a command asks the helper on a host, and what it answers. Each request and each reply is one line of JSON. The helper takes the next
 * request once it has answered the last one.
 */

import { z } from 'zod'

/** A helper ends when its input does. A network that fails closes nothing, so it also ends after this time without a request. */
export const IDLE_MS = 15_000

/** The folder of a peer, except in `remove`. */
const folder = z.string()

export type Request = z.infer<typeof requestSchema>
export const requestSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('look'), folder }),
  z.object({ type: z.literal('describe'), folder }),
  /** Asks the peer to leave, and then kills it. */
  z.object({ type: z.literal('stop'), folder }),
  /** Makes the peer abort its plan, and waits for that. */
  z.object({ type: z.literal('abort'), folder, reason: z.string(), waitMs: z.number() }),
  /** `patterns`: names of files in the folder, perhaps with `*`. */
  z.object({ type: z.literal('fetch'), folder, patterns: z.array(z.string()).readonly() }),
  z.object({ type: z.literal('remove'), folder }),
])

/** A peer's last event about its plan. Without a status, it has only accepted the plan. */
export type PlanEvent = z.infer<typeof planEventSchema>
export const planEventSchema = z.object({
  plan: z.number().default(0),
  status: z.string().default(''),
  reason: z.string().default(''),
  unilateral: z.boolean().default(false),
  mayStillWork: z
    .array(z.object({ name: z.string(), forMs: z.number().optional(), wasExcluded: z.literal(true).optional() }))
    .default([]),
})

const recorded = z.object({
  /** The name of the peer's result folder. */
  folder: z.string().regex(/^(?!\.\.$)[^/]+$/),
  /** The number of its decisions: of the group, and without the others. */
  agreed: z.number(),
  alone: z.number(),
})

export type AnswerTo<Type extends Request['type']> = z.infer<(typeof answerSchemas)[Type]>
export const answerSchemas = {
  look: z.object({
    /**
     * `idle`: it runs, but has no plan. `decided`: it has written the end on which its group agreed. `ended`: its process has ended without
     * that. `gone`: nothing is left of it.
     */
    state: z.enum(['working', 'idle', 'decided', 'ended', 'gone']),
    /** How often the main thread of a working peer has waited for an event. Missing if the kernel doesn't count that. */
    pulse: z.number().optional(),
    /** Only Slurm says that it has `ended`. */
    isPresumed: z.boolean().optional(),
  }),
  /** Null if the folder is gone. */
  describe: z
    .object({
      /** The text of started.json; empty for releases that didn't write it. */
      started: z.string(),
      /** The unique ID of the plan that the peer has accepted, if its log has one. */
      planId: z.string().optional(),
      /** Null if it has started no plan. */
      recorded: recorded.nullable(),
    })
    .nullable(),
  /** Whether the peer has ended. `presumed`: only Slurm says so. */
  stop: z.enum(['yes', 'presumed', 'no']),
  abort: z.object({ isAlive: z.boolean(), event: planEventSchema.nullable() }),
  /** It comes after the last file. */
  fetch: z.null(),
  remove: z.null(),
}

/** Exactly `bytes` of the file's content follow this line. */
export type FileHeader = z.infer<typeof fileHeader>
const fileHeader = z.object({
  name: z.string().refine((name) => !name.split('/').includes('..')),
  bytes: z.int().min(0),
  /** Only its owner may read it. */
  isPrivate: z.boolean(),
})

export type Reply = z.infer<typeof replySchema>
export const replySchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('file'), ...fileHeader.shape }),
  z.object({ type: z.literal('answer'), answer: z.unknown() }),
  z.object({ type: z.literal('error'), message: z.string() }),
])
