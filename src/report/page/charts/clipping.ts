/** A prepare of 60 ms may be twenty times as fast as the measured stages, which would be a flat line on its scale. Pure. */

type Values = readonly (number | null)[]

/** The top of a chart is this many times its highest value. */
export const HEADROOM = 1.08

export interface Clipping {
  /** The value that sets the scale. */
  readonly highest: number
  /** The intervals that go beyond the top. */
  readonly parts: readonly { readonly from: number; readonly to: number }[]
  /** The highest value in them. */
  readonly peak: number
}

/**
 * Finds where lines go beyond the top of a chart whose scale comes only from the points marked in `setsScale`. That list and each of the
 * `lines` have an item for each of `xs`. Null if everything fits, or nothing sets a scale.
 */
export function clippingOf(
  xs: readonly number[],
  lines: readonly Values[],
  setsScale: readonly boolean[],
): Clipping | null {
  const tops = xs.map((_, at) => highestOf(lines.map((values) => values[at] ?? null)))
  const highest = highestOf(tops.filter((_, at) => setsScale[at]))
  if (highest === 0) return null

  const parts = xs.flatMap((from, at) => ((tops[at] ?? 0) > highest * HEADROOM ? { from, to: xs[at + 1] ?? from } : []))
  return parts.length === 0 ? null : { highest, parts, peak: highestOf(tops) }
}

function highestOf(values: Values): number {
  return values.reduce<number>((highest, value) => Math.max(highest, value ?? 0), 0)
}
