/** The work and the result of a checkpoint. See docs/reference/ai.md. */

import { z } from 'zod'
import { amount, count } from '../../results/result-values.ts'

/** One checkpoint, written or read. The stage's only op says where it is. */
export interface CheckpointSpec {
  /** Of all parts together. */
  readonly bytes: number
  /** Null: one for each agent. */
  readonly ranks: number | null
  /** The stage reads what was written this many stages earlier. Null: it writes. */
  readonly stagesAgo: number | null
  /** Least time since the start of the previous checkpoint, ms. */
  readonly everyMs: number
  /** Agents that see the same objects, including this one. Default: all. */
  readonly sharers?: readonly string[]
}

export interface CheckpointWork {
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
