/** What a report of format 5 says about the loads of other processes. */

import { z } from 'zod'
import { failingSchema } from '../../work/results/failing.ts'
import { outageSchema } from '../../work/results/outages.ts'
import { resultSchema } from '../../work/results/result-schema.ts'
import type { Data } from '../../work/results/result-values.ts'
import { pauseSchema } from '../../work/results/spans.ts'

const number = z.number()

const heardSchema = z.object({
  agent: z.string(),
  /** Tells the processes of one agent apart. 0: it began the stage. */
  lateByMs: number,
  serial: number,
  /** The start of its load after that of the stage, and its length. */
  fromMs: number,
  ms: number,
  /** The longest time that may hide a pause. */
  unsureMs: number,
  /** How long its oldest operation had waited. */
  waitingMs: number,
  hasStalled: z.boolean(),
  pauses: z.array(pauseSchema),
  partialOutages: z.array(outageSchema),
  failing: failingSchema.exactOptional(),
  failures: resultSchema.shape.failures,
  stats: z.array(
    z.object({ op: z.string(), count: number, errors: number, unanswered: number, p90Us: number, maxUs: number }),
  ),
})

/** `openedAt`: the start of the stage by the reporter's clock. `lateByMs`: that of the reporter. */
export const witnessedSchema = z.object({ openedAt: number, lateByMs: number, heard: z.array(heardSchema) })
export type Witnessed = Data<typeof witnessedSchema>
