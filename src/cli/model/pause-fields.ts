/** Pauses and outages of the storage in summary.json. */

import { z } from 'zod'

const text = z.string().max(100_000)
const number = z.number()

const span = z.object({ agents: z.array(text), op: text, fromMs: number, ms: number, isOpen: z.boolean() })

/** Fields of an entry in `stages`. */
export const pauseFields = {
  watchesPauses: z.boolean().default(false).describe('whether this kind of stage looks for pauses'),
  pauses: z
    .array(span)
    .default([])
    .describe('its [pauses](pauses.md#the-timeline), from the start of the stage; `isOpen`: the stage ended first'),
  longestPauseMs: number
    .default(0)
    .describe('the longest of `pauses`; 0 without one. The metric `pause` also counts outages'),
  partialOutages: z
    .array(span.extend({ hasHung: z.boolean() }))
    .optional()
    .describe('the same for outages, with `hasHung`'),
  longestOutageMs: number
    .optional()
    .describe("the longest of `partialOutages`; 0 without one; missing if the stage doesn't look for them"),
}

/** "8.1": pauses are measured to about a tenth of a second. */
export function tenths(ms: number): number {
  return Number((ms / 1000).toFixed(1))
}
