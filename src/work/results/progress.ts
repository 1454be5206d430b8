/** How far an agent is in its running stage, as it tells the others about once a second. */

import { z } from 'zod'
import { DELAY_KINDS } from '../../shared/deeds.ts'
import { waitingSchema } from './pauses.ts'

export type Progress = Readonly<z.infer<typeof progressSchema>>
export const progressSchema = z.object({
  /** The time since the start of the load. 0: the load hasn't begun yet. */
  seconds: z.number(),
  ops: z.number(),
  bytes: z.number(),
  errors: z.number(),
  /** The rate over the last interval, which the next two fields cover too. */
  opsPerSecond: z.number(),
  bytesPerSecond: z.number(),
  p99Ns: z.number(),
  /** The share of the stage that is done, 0..1. Null if unknown. */
  done: z.number().nullable(),
  /** Names that the agent has listed for this stage so far. Missing if it has listed none. */
  listed: z.number().optional(),
  /** Bytes that operations have moved which haven't ended yet. They aren't in `bytes`. Missing if there are none. */
  unfinishedBytes: z.number().optional(),
  /** The name of the command of `before` that the agent runs, or waits for. */
  command: z.string().max(256).optional(),
  /** The folder in which the agent waits for another run's lock, which nobody renews. */
  lockedFolder: z.string().optional(),
  /** The agent waits for the others to finish their arming. */
  isArmed: z.boolean().optional(),
  /** Why operations failed so far: the reason that most lanes met. Empty if none failed. */
  failure: z.string().max(1000).optional(),
  /** The pause of the storage that is going on, if any. */
  waiting: waitingSchema.optional(),
  /** The agent's work has ended, and it waits for the submitter's commands or has a planned fault. */
  isOver: z.boolean().optional(),
  /** This is its last report, because `--kill` ends its process. */
  isKilled: z.boolean().optional(),
  /** The fault that keeps it from the barrier now. */
  delay: z.enum(DELAY_KINDS).optional(),
})
