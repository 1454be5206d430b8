/** A figure of Paceline beside its truth, and how far apart they may be. Pure. */

/** A figure may deviate by `share` of the truth, or by `amount` if that is more. */
export const TOLERANCES = {
  count: { share: 0, amount: 0, unit: '' },
  rate: { share: 0.02, amount: 0, unit: '/s' },
  busy: { share: 0.02, amount: 0, unit: ' %' },
  latency: { share: 0.05, amount: 2, unit: ' ms' },
  pause: { share: 0, amount: 0.2, unit: ' s' },
  search: { share: 0.1, amount: 0, unit: '/s' },
} as const

export interface Comparison {
  readonly name: string
  readonly kind: keyof typeof TOLERANCES
  readonly truth: number
  /** NaN if Paceline doesn't show it. */
  readonly figure: number
}

/** The deviation as a share of what is allowed: up to 1 is within the tolerance. Infinite if a value is unknown. */
export function strain({ kind, truth, figure }: Comparison): number {
  if (!Number.isFinite(truth) || !Number.isFinite(figure)) return Number.POSITIVE_INFINITY
  if (figure === truth) return 0
  const { share, amount } = TOLERANCES[kind]
  return Math.abs(figure - truth) / Math.max(share * truth, amount)
}

export function isWithin(comparison: Comparison): boolean {
  return strain(comparison) <= 1
}

/** What became of one case. */
export interface Outcome {
  readonly name: string
  readonly comparisons: readonly Comparison[]
  /** Why the case couldn't run, or didn't run as it claims. */
  readonly obstacle?: string
}

export function verdictOf({ comparisons, obstacle }: Outcome): 'within' | 'OUTSIDE' | 'NOT RUN' {
  if (obstacle !== undefined || comparisons.length === 0) return 'NOT RUN'
  return comparisons.every(isWithin) ? 'within' : 'OUTSIDE'
}
