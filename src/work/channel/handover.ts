/** The messages with which an agent that comes back asks the others for the states that it has missed. */

import { z } from 'zod'
import type { Data } from '../results/result-values.ts'
import { askingTopic } from './asking.ts'

/** A page ends with the state that passes this many characters. */
export const PAGE_CHARS = 50_000

const pageSchema = z.object({
  posts: z.array(z.object({ topic: z.string().max(64), message: z.unknown() })).max(PAGE_CHARS),
  isLast: z.boolean(),
})
export type Page = Data<typeof pageSchema>

/** The question is the index of the page's first state. */
export const handoverTopic = askingTopic<number, Page>('handover', z.number().int().min(0), pageSchema)
