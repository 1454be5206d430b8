/** The work and the result of a checkpoint. See docs/guide/tenants-and-ai.md. */

import { z } from 'zod'
import { amount, count } from '../../results/result-values.ts'

/** One checkpoint, written or read. The stage's only op says where it is. */
export interface CheckpointSpec {
  /** The size of all parts together. */
  readonly bytes: number
  /** The number of parts, each with its own writer. Null: one for each agent. */
  readonly ranks: number | null
  /** How many stages earlier the checkpoint that this stage reads was written. Null: the stage writes one. */
  readonly stagesAgo: number | null
  /** Least time since the start of the previous checkpoint, ms. */
  readonly everyMs: number
  /** Agents that see the same objects, including this one. Default: all. */
  readonly sharers?: readonly string[]
}

export interface CheckpointWork {
  /** The settings that turn a workload into a checkpoint. */
  readonly checkpoint?: CheckpointSpec
}

export const checkpointResult = {
  /** `ranks`: of all agents. `slowest`: this agent's last part, and the time from the start to its end. Null if it finished none. */
  checkpoint: z
    .object({
      op: z.enum(['put', 'get']),
      ranks: count,
      slowest: z.object({ rank: count, seconds: amount }).nullable(),
    })
    .exactOptional(),
}

export const checkpointCauses = {
  READ_OWN_PARTS: {
    severity: 'limit',
    when: 'An agent read back its own checkpoint parts, because no other agent shares its storage',
    text: 'No other agent shares this storage, so the writer read its own parts',
  },
} as const
