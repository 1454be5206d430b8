/** A figure that is judged has two bounds. This file has their type, the one rule that judges a limit by them, and their words. Pure. */

/** Why a value can't show that its limit is met or broken. causes/limits.ts has the words for each code. */
export interface LimitCause {
  readonly code:
    | 'LIMIT_NOT_MEASURED'
    | 'LIMIT_NO_SUCCESS'
    | 'LIMIT_NO_OPERATION'
    | 'LIMIT_NO_STEP'
    | 'LIMIT_NO_VALUE'
    | 'LIMIT_TIMED_OUT'
    | 'LIMIT_TOO_FINE'
    | 'LIMIT_OUTAGE_UNSURE'
    | 'LIMIT_ROUNDED'
    | 'LIMIT_STILL_OPEN'
    | 'LIMIT_STILL_FAILING'
    | 'LIMIT_NOT_BACK'
    | 'LIMIT_NO_LEVEL'
    | 'LIMIT_NOT_RUN'
    | 'LIMIT_CUT_SHORT'
    | 'LIMIT_WORKED_ON'
    | 'LIMIT_GAP'
    | 'LIMIT_ONLY_AT_END'
    | 'LIMIT_LACKS_SAMPLES'
    | 'LIMIT_LEFT_OPEN'
    | 'LIMIT_LACKS_AGENTS'
    | 'LIMIT_IDLE'
    | 'LIMIT_NO_SCALING'
  readonly values?: Readonly<Record<string, string | number>>
}

/** What is known about a figure: its true value lies between `lower` and `upper`. They are equal if everything was seen. */
export interface Bounds {
  readonly lower: number
  /** Infinite if nothing limits the figure, as for a pause that hadn't ended. JSON can't hold that. */
  readonly upper: number
  /** Why the bounds differ. A limit between them is unchecked for this reason. */
  readonly widenedBy?: LimitCause | undefined
}

/** "below 10 ms", "above 500 ops/s". */
export interface Limit {
  readonly side: 'above' | 'below'
  readonly limit: number
}

export type Judgement =
  { readonly is: 'met' | 'broken' } | { readonly is: 'unchecked'; readonly why: LimitCause | undefined }

/** The bounds of a figure of which everything was seen. */
export function exactly(value: number): Bounds {
  return { lower: value, upper: value }
}

/** The bounds of a figure that may be any higher one. */
export function atLeast(lower: number, widenedBy?: LimitCause): Bounds {
  return { lower, upper: Number.POSITIVE_INFINITY, widenedBy }
}

/** The bounds of the highest of one or more figures. The first with the highest upper bound gives the reason. */
export function highestOf(all: readonly Bounds[]): Bounds {
  const widest = all.reduce((highest, one) => (one.upper > highest.upper ? one : highest))
  return { ...widest, lower: Math.max(...all.map(({ lower }) => lower)) }
}

/**
 * Judges a limit. It is met only if the worse bound meets it, and broken only if the better bound breaks it. A pause of 2 to 15 s meets
 * "below 20 s", breaks "below 1.5 s", and leaves "below 5 s" unchecked.
 */
export function judgeBounds({ lower, upper, widenedBy }: Bounds, limit: Limit): Judgement {
  const better = limit.side === 'below' ? lower : upper
  const worse = limit.side === 'below' ? upper : lower

  if (isWithin(worse, limit)) return { is: 'met' }
  if (!isWithin(better, limit)) return { is: 'broken' }
  return { is: 'unchecked', why: widenedBy }
}

function isWithin(value: number, { side, limit }: Limit): boolean {
  if (side === 'above') return value > limit

  // `errors_below: 0%` means none.
  return value < limit || value === 0
}

/** Puts bounds into words: "6.9 s", "2 to 15 s", "800 ms to 15 s" or "at least 3.9 s". `format` writes one value with its unit. */
export function describeBounds({ lower, upper }: Bounds, format: (value: number) => string): string {
  const from = format(lower)
  if (upper === Number.POSITIVE_INFINITY) return `at least ${from}`

  const to = format(upper)
  if (from === to) return from

  // "1m 05s" has no unit that could be left out.
  const [, number, unit] = /^([\d.,]+)( .+)$/.exec(from) ?? []
  const sharesUnit = unit !== undefined && to.endsWith(unit)
  return `${sharesUnit ? number : from} to ${to}`
}
