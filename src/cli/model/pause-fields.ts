/** Pauses of the storage in summary.json. */

import { z } from 'zod'

const text = z.string().max(100_000)
const number = z.number()

/** Fields of an entry in `stages`. */
export const pauseFields = {
  watchesPauses: z.boolean().default(false).describe('whether this kind of stage looks for pauses'),
  pauses: z
    .array(z.object({ agents: z.array(text), op: text, fromMs: number, ms: number, isOpen: z.boolean() }))
    .default([])
    .describe(
      'times in which operations of one kind waited or failed and none succeeded, from the start of the stage; `isOpen`: the stage ended first',
    ),
  longestPauseMs: number.default(0).describe('the longest of `pauses`; 0 without one'),
}

/** "8.1": pauses are measured to about a tenth of a second. */
export function tenths(ms: number): number {
  return Number((ms / 1000).toFixed(1))
}
