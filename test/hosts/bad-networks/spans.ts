/** Spans of time. All hosts of a story have the same clock. Pure. */

/** Unix time, ms. */
export interface Span {
  readonly from: number
  readonly until: number
}

export function lengthOf({ from, until }: Span): number {
  return until - from
}

/** Returns how much time two spans have in common, ms. */
export function overlapMs(a: Span, b: Span): number {
  return Math.max(0, Math.min(a.until, b.until) - Math.max(a.from, b.from))
}

/** Returns for how much of a window at least `depth` of the spans were going on, ms. */
export function coveredMs(spans: readonly Span[], window: Span, depth = 1): number {
  const edges = spans.flatMap(({ from, until }) => [
    { at: from, step: 1 },
    { at: until, step: -1 },
  ])

  let covered = 0
  let open = 0
  let last = 0
  for (const { at, step } of edges.sort((a, b) => a.at - b.at)) {
    if (open >= depth) covered += overlapMs({ from: last, until: at }, window)
    open += step
    last = at
  }
  return covered
}
