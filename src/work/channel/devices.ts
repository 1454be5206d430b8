/** The message in which an agent says which raw device it is about to use. */

import { z } from 'zod'
import type { Topic } from './topic.ts'

export const TEXT_CHARS_MAX = 2000
const newsSchema = z.object({
  agent: z.string().max(200),
  path: z.string().max(4096),
  text: z.string().max(TEXT_CHARS_MAX),
})

/** What an agent found on a device before the plan used it. Only that agent's host can see this, so it tells the submitter. */
export const deviceTopic: Topic<z.output<typeof newsSchema>> = {
  name: 'device',
  schema: newsSchema,
  authorOf: ({ agent }) => agent,
  state: { keyOf: ({ agent, path }) => `${agent} ${path}`, serialOf: () => 0 },
}
