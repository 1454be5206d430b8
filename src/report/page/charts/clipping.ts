/**
 * Keeps short peaks from setting the scale of a rate. A prepare of 60 ms may be twenty times as fast as the measured stages, and so may a
 * fixed rate that catches up after a stall. The load would be a flat line on their scale. Pure.
 */

type Values = readonly (number | null)[]

/** The top of a chart is this many times its highest value. */
export const HEADROOM = 1.08

/** A peak after a stall is only cut off if it is over this many times as high as all other values. */
const CATCH_UP_TIMES = 2

interface Interval {
  readonly from: number
  readonly to: number
}

export interface Clipping {
  /** The value that sets the scale. */
  readonly highest: number
  /** The intervals that go beyond the top. */
  readonly parts: readonly Interval[]
  /** The highest value in them. */
  readonly peak: number
}

/**
 * Finds where lines go beyond the top of a chart whose scale comes only from the points marked in `setsScale`. That list and each of the
 * `lines` have an item for each of `xs`. Null if everything fits, or nothing sets a scale. `stalls`: the times in which the load fell
 * behind.
 */
export function clippingOf(
  xs: readonly number[],
  lines: readonly Values[],
  setsScale: readonly boolean[],
  stalls: readonly Interval[] = [],
): Clipping | null {
  const tops = xs.map((_, at) => highestOf(lines.map((values) => values[at] ?? null)))
  const scaling = tops.map((top, at) => (setsScale[at] ? top : 0))
  const usual = highestOf(
    scaling.filter((_, at) => !mayCatchUp(xs[at] ?? 0, xs[at + 1] ?? Number.POSITIVE_INFINITY, stalls)),
  )
  const highest = highestOf(scaling.filter((top) => usual === 0 || top <= CATCH_UP_TIMES * usual))
  if (highest === 0) return null

  const parts = xs.flatMap((from, at) => ((tops[at] ?? 0) > highest * HEADROOM ? { from, to: xs[at + 1] ?? from } : []))
  return parts.length === 0 ? null : { highest, parts, peak: highestOf(tops) }
}

/** Tells whether a time touches a stall, or as much time after it. */
function mayCatchUp(from: number, to: number, stalls: readonly Interval[]): boolean {
  return stalls.some((stall) => to > stall.from && from <= 2 * stall.to - stall.from)
}

function highestOf(values: Values): number {
  return values.reduce<number>((highest, value) => Math.max(highest, value ?? 0), 0)
}
