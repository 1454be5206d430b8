/** What a report says about its step of a load curve. */

import { z } from 'zod'

/** One agent's part. It is in its report beside the whole result, which takes longer to read. */
export const stepLoadSchema = z.object({
  ops: z.number(),
  bytes: z.number().optional(),
  seconds: z.number(),
  /** Of all operations, see OpStats. */
  histogram: z.string(),
  /** Share of the time in which the consumers of its reads were busy, 0..1. */
  busy: z.number().optional(),
  consumers: z.number().optional(),
  /** Failed operations. Missing if there are none. */
  errors: z.number().optional(),
  /** See `StepRun`. */
  hasOtherErrors: z.boolean().optional(),
  exceedsErrorShare: z.boolean().optional(),
  isBelowRate: z.boolean().optional(),
  /** See `Measuring`. */
  hungMs: z.number().optional(),
})
export type StepLoad = z.infer<typeof stepLoadSchema>
