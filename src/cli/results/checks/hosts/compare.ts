/** Compares a host or an endpoint with the others, and chooses the hosts that are measured again. Pure. */

/** The thresholds of a diagnosis. docs/reference/diagnose.md lists them. */
export const LIMITS = {
  /** This many times as slow as the others, twice, is a culprit. */
  slow: 2,
  /** This many times as slow is a suspect. */
  suspect: 1.5,
  /** A host whose requests take long must also have a rate that is lower by this factor. */
  lowerRate: 1.25,
  /** The rate of all hosts together, as a share of the sum of their own rates: up to `shared`, and from `clients` on. */
  shared: 0.65,
  clients: 0.8,
  /** Share of its speed at which an interface is full. */
  fullLink: 0.85,
  /** Share of a host's packets that were sent again or arrived out of order. */
  loss: 0.01,
  /** Share of failed operations above which a load isn't judged. */
  errors: 0.01,
} as const

/**
 * How many times as long as the others something takes. `others`: their times. Of two in the middle the slower one counts, so that
 * one that is unusually fast makes nobody look slow. 1 if there is nothing to compare.
 */
export function lagOf(time: number | undefined, others: readonly (number | undefined)[]): number {
  const usual = usualOf(others)
  return time === undefined || usual === undefined ? 1 : time / usual || 1
}

function usualOf(times: readonly (number | undefined)[]): number | undefined {
  const known = times.filter((time) => time !== undefined).sort((a, b) => a - b)
  return known[Math.floor(known.length / 2)]
}

/** The same for each of several rates, by name. It sorts only once, because there may be a thousand. */
export function lagsOf(rates: Iterable<readonly [string, number]>): Map<string, number> {
  const sorted = [...rates].sort((a, b) => b[1] - a[1])
  const middle = Math.floor((sorted.length - 1) / 2)
  const usualFor = (at: number): number => sorted[at <= middle ? middle + 1 : middle]?.[1] ?? Number.NaN
  return new Map(sorted.map(([name, rate], at) => [name, usualFor(at) / rate || 1]))
}

/** `comparisons`: rates by agent, measured in the same way. The suspects come slowest first. At least one agent is typical, at most two. */
export function chooseSuspects(
  agents: readonly string[],
  comparisons: readonly ReadonlyMap<string, number>[],
): { suspects: string[]; typical: string[] } {
  const lags = comparisons.map(lagsOf)
  const ranked = agents
    .map((name) => ({ name, lag: Math.max(0, ...lags.map((one) => one.get(name) ?? 0)) }))
    .sort((a, b) => b.lag - a.lag || 0)
  const count = ranked.slice(0, -1).filter(({ lag }) => lag >= LIMITS.suspect).length
  const names = ranked.map(({ name }) => name)
  const middle = Math.max(count, Math.floor((count + names.length) / 2) - 1)
  return { suspects: names.slice(0, count), typical: names.slice(middle, middle + 2) }
}
