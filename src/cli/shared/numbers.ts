/** Arithmetic that several folders need. Pure, and without imports: browsers run it too. */

/** Adds up numbers, or one number of each item. */
export const sum: {
  (values: readonly number[]): number
  <T>(items: readonly T[], of: (item: T) => number): number
} = (items: readonly unknown[], of: (item: unknown) => number = Number) =>
  items.reduce((total: number, item) => total + of(item), 0)

/** 0 without values. */
export function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = sorted.length / 2
  return ((sorted[Math.ceil(middle) - 1] ?? 0) + (sorted[Math.floor(middle)] ?? 0)) / 2
}
