/** What pauses and outages have in common: each is a span of a stage's time, for one kind of operation. Pure. */

import { z } from 'zod'

/** Pauses in one agent's result, and the same number of outages. If there are more, the longest are kept. */
export const PAUSES_MAX = 200
/** Shorter times count neither as a pause nor as an outage. */
export const PAUSE_MS_MIN = 1000

export const pauseSchema = z.object({
  op: z.string().max(32),
  /** From the start of the stage. */
  fromMs: z.number().min(0),
  ms: z.number().min(0),
  /** The stage ended first, so it was at least this long. */
  isOpen: z.literal(true).exactOptional(),
})
export type Pause = z.infer<typeof pauseSchema>

export type Span = Pick<Pause, 'fromMs' | 'ms'>

export function longest<T extends Span>(spans: readonly T[]): T[] {
  return spans.toSorted((a, b) => b.ms - a.ms).slice(0, PAUSES_MAX)
}

export function overlapMs(a: Span, b: Span): number {
  return Math.max(0, Math.min(a.fromMs + a.ms, b.fromMs + b.ms) - Math.max(a.fromMs, b.fromMs))
}
