/** Shortens a list of evidence, so that a frequent kind can't push out a rare one. Pure. */

/**
 * Shortens a list to `max` items, in their order. It keeps the first item of each kind, and then the earliest others: three of a1, a2, a3
 * and b1 are a1, a2 and b1.
 */
export function shortenKeepingKinds<T>(items: readonly T[], max: number, kindOf: (item: T) => string): T[] {
  if (items.length <= max) return [...items]

  const firsts = [...Map.groupBy(items, kindOf).values()].flatMap((own) => own.slice(0, 1))
  const kept = new Set([...new Set([...firsts, ...items])].slice(0, max))
  return [...new Set(items)].filter((item) => kept.has(item))
}
