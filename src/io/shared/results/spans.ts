/** What pauses and outages have in common: each is a span of a stage's time, for one kind of operation. Pure. */

import { z } from 'zod'

/** Pauses in one agent's result, and the same number of outages. If there are more, the longest are kept. */
export const PAUSES_MAX = 200
/** Shorter times count neither as a pause nor as an outage. */
export const PAUSE_MS_MIN = 1000
/** Healthy networks delay single answers by a few seconds. From this length on, one wait raises a doubt. */
export const HUNG_MS_MIN = 5000
/** Their lengths are this exact. */
export const TOLERANCE_MS = 200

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

export function endOf({ fromMs, ms }: Span): number {
  return fromMs + ms
}

export function overlapMs(a: Span, b: Span): number {
  return Math.max(0, Math.min(endOf(a), endOf(b)) - Math.max(a.fromMs, b.fromMs))
}

/** Whether more than half of `span` lies in `other`. Edges are inexact, so that is how two views of one event are known. */
export function isMostlyIn(span: Span, other: Span): boolean {
  return overlapMs(span, other) > span.ms / 2
}
