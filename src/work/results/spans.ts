/** What pauses and outages have in common: each is a span of a stage's time, for one kind of operation. Pure. */

import { z } from 'zod'
import { shortenKeepingKinds } from '../shorten.ts'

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

/** `hasHung`: it is one operation that got no answer for this long. Reports up to format 12 also have outages of failures. */
export const outageSchema = pauseSchema.extend({ hasHung: z.literal(true).exactOptional() })
export type Outage = z.infer<typeof outageSchema>

/** A time in which the agent couldn't meet a fault, because it stood still. `isIdle`: because its load had no operation to try. */
export const stallSchema = pauseSchema.extend({ isIdle: z.literal(true).exactOptional() })
export type Stall = z.infer<typeof stallSchema>

export type Span = Pick<Pause, 'fromMs' | 'ms'>

/**
 * Returns the PAUSES_MAX longest spans, the longest first. Those that a limit is judged by always stay: for each operation the longest, and
 * the longest that hasn't ended. Otherwise 200 pauses of gets would hide a shorter one of puts from `put: { pause_below }`.
 */
export function longest<T extends Span & Partial<Pause>>(spans: readonly T[]): T[] {
  const sorted = spans.toSorted((a, b) => b.ms - a.ms)
  return shortenKeepingKinds(sorted, PAUSES_MAX, ({ op, isOpen }) => `${op} ${isOpen}`)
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

/** Keeps the longest of the hangs of one kind that mostly overlap, because many operations wait for the same fault. At most PAUSES_MAX. */
export function joinHangs(hangs: readonly Outage[]): Outage[] {
  const kept: Outage[] = []
  for (const one of hangs.toSorted((a, b) => b.ms - a.ms)) {
    const at = kept.findIndex((longer) => longer.op === one.op && isMostlyIn(one, longer))
    const longer = kept[at]
    if (longer === undefined) kept.push(one)
    else if (one.isOpen) kept[at] = { ...longer, isOpen: true }
  }
  return longest(kept)
}
