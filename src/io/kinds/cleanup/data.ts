/** The data of an earlier run whose names don't follow from its plan and its ID. */

import { z } from 'zod'
import { type Data, text } from '../../shared/results/result-values.ts'
import { groupSchema } from '../fio/data.ts'

export const leftBehindSchema = z.object({
  /** Below the targets. They are deleted with all that is in them, so no other name is accepted. */
  folders: z.array(z.string().regex(/^(integrity|consistency)-[0-9a-f]{12}\/$/)),
  /** Those of fio. `madeBefore`: wall clock, ms. */
  files: z.array(groupSchema.extend({ agent: text(256), madeBefore: z.number() })),
})
export type LeftBehind = Data<typeof leftBehindSchema>
