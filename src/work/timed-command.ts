/** The commands of `before` and `during`, which any stage can have, and what became of each. */

import { z } from 'zod'

/** Commands under one key of a stage. */
export const ACTIONS_MAX = 100

/** A command of `before` or `during`. */
export interface TimedCommand {
  readonly name: string
  /** From the start of the stage; 0 for a command of `before`. */
  readonly atMs: number
  readonly command: string
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly timeoutMs: number | null
}

export const actionSchema = z.object({
  name: z.string().max(256),
  /** When it began, from the start of the stage, and how long it took. */
  atMs: z.number().min(0),
  ms: z.number().min(0),
  /** Null if it never ran, or was killed. */
  exitCode: z.number().int().nullable(),
  /** Why it failed; empty if it didn't. */
  reason: z.string().max(1000),
})

/** The end of a failed command's output that is kept. */
export const QUOTE_CHARS = 300

/** No result has the `output`: reports carry it apart, because it is private. It is missing unless the command has failed. */
const withOutput = actionSchema.extend({ output: z.string().max(QUOTE_CHARS).exactOptional() })
export type Action = z.infer<typeof withOutput>

/** Returns the end of an output on one line. */
export function quoteOf(output: string): string {
  return output.trim().replace(/\s+/g, ' ').slice(-QUOTE_CHARS)
}

/** A command that has begun, or never will. Until it has ended, only its name and `atMs` are known. */
export const toldActionSchema = withOutput.extend({ hasEnded: z.boolean() })
export type ToldAction = z.infer<typeof toldActionSchema>

/** All that the submitter or an agent knows about its own commands in one stage. */
export const commandNewsSchema = z.object({
  sequence: z.number().int().min(1),
  actions: z.array(toldActionSchema).max(2 * ACTIONS_MAX),
})
export type CommandNews = z.infer<typeof commandNewsSchema>
