/** The program and machine that results come from. Every agent reports it. */

import { z } from 'zod'

const text = z.string().max(256)

export const aboutSchema = z.object({
  version: text,
  /** "node 26.15.1" or "deno 2.9.10". */
  runtime: text,
  host: text,
  /** "linux 6.1.0 x64". */
  system: text,
  cores: z.number().int().min(0),
  /** Null if Deno's permissions forbid reading it. */
  cpu: text.nullable(),
  memoryBytes: z.number().min(0).nullable(),
})

export type About = z.infer<typeof aboutSchema>
