/** The message in which an agent says on which mounts it has found its targets. */

import { z } from 'zod'
import { mountSchema } from '../results/evidence.ts'
import type { Data } from '../results/result-values.ts'
import type { Topic } from './topic.ts'

export const TARGETS_MAX = 64
const stateSchema = z.object({
  agent: z.string().max(256),
  sequence: z.int(),
  all: z.array(mountSchema).max(TARGETS_MAX),
})

export const mountsTopic: Topic<Data<typeof stateSchema>> = {
  name: 'mounts',
  schema: stateSchema,
  authorOf: ({ agent }) => agent,
  state: { keyOf: ({ agent }) => agent, serialOf: ({ sequence }) => sequence },
}
