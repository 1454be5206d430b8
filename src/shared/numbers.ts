/** Arithmetic that several folders need. Pure, and without imports: browsers run it too. */

/** Adds up numbers, or one number of each item. */
export const sum: {
  (values: readonly number[]): number
  <T>(items: readonly T[], of: (item: T) => number): number
} = (items: readonly unknown[], of: (item: unknown) => number = Number) =>
  items.reduce((total: number, item) => total + of(item), 0)

/** Returns the median, or 0 without values. */
export function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = sorted.length / 2
  return ((sorted[Math.ceil(middle) - 1] ?? 0) + (sorted[Math.floor(middle)] ?? 0)) / 2
}

/** Adds up decoded histograms. */
export function sumOfCounts(histograms: readonly Float64Array[]): Float64Array {
  const sum = new Float64Array(Math.max(0, ...histograms.map(({ length }) => length)))
  for (const counts of histograms) for (let i = 0; i < counts.length; i++) sum[i] = (sum[i] ?? 0) + (counts[i] ?? 0)
  return sum
}

/** Returns the weighted mean of the values. Null if there are none, or if one of them is unknown. */
export function meanOfAll(
  values: readonly (number | null | undefined)[],
  weights: readonly number[] = values.map(() => 1),
): number | null {
  const known = values.filter((value) => value != null)
  if (known.length === 0 || known.length < values.length) return null
  return sum(known.map((value, at) => value * (weights[at] ?? 0))) / sum(weights)
}

/** Returns the position of the first item that passes a test, or the length. It bisects, so all later items must pass too. */
export function firstIndexWhere<T>(items: readonly T[], passes: (item: T) => boolean): number {
  let [low, high] = [0, items.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (passes(items[middle] as T)) high = middle
    else low = middle + 1
  }
  return low
}

/**
 * Adds up the rates of several kinds of operations. A rate that refers to a pass only counts for that share of the time: 100 writes a second
 * for 3 s, and then 300 reads a second for 1 s, are 150 operations a second.
 */
export function totalRate<One extends { readonly timeShare?: number | undefined }>(
  all: readonly One[],
  rateOf: (one: One) => number,
): number {
  return sum(all, (one) => rateOf(one) * (one.timeShare ?? 1))
}
