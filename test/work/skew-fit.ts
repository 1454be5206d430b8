/** Compares drawn ranks with the distribution that a skew promises. It shares no formula with the code that draws them. */

import type { SkewSpec } from '../../src/work/objects/skew.ts'

export const zipf = (exponent: number): SkewSpec => ({ kind: 'zipf', exponent })
export const hot = (part: number, share: number): SkewSpec => ({ kind: 'hot', hot: part, share })

const SPECS = [...[0.01, 0.5, 0.99, 1, 1.0000001, 1.00001, 1.1, 2, 10].map(zipf), hot(0.2, 0.8), hot(0.001, 1)]
const COUNTS = [1, 2, 3, 100, 100_000_000, 2 ** 40 + 1]
export const SKEW_CASES = SPECS.flatMap((spec) => COUNTS.map((count) => ({ spec, count })))

const SUMMED_RANKS = 1000

/** The weight of the first ranks. After 1,000 of them, an integral is right to seven digits. */
function zipfWeight(ranks: number, exponent: number): number {
  const summed = Math.min(ranks, SUMMED_RANKS)
  let weight = 0
  for (let rank = 1; rank <= summed; rank++) weight += rank ** -exponent

  const power = 1 - exponent
  if (power === 0) return weight + Math.log((ranks + 0.5) / (summed + 0.5))
  return weight + ((ranks + 0.5) ** power - (summed + 0.5) ** power) / power
}

function shareUpTo(rank: number, spec: SkewSpec, count: number): number {
  if (rank === 0 || rank === count) return rank / count
  if (spec.kind === 'zipf') return zipfWeight(rank, spec.exponent) / zipfWeight(count, spec.exponent)

  const hotRanks = Math.max(1, Math.round(spec.hot * count))
  if (rank <= hotRanks) return (spec.share * rank) / hotRanks
  return spec.share + ((1 - spec.share) * (rank - hotRanks)) / (count - hotRanks)
}

/** The groups of ranks (1, 2, 3 to 4, 5 to 8, ...) whose draws are more than five standard deviations off. */
export function misfits(ranks: ArrayLike<number> & Iterable<number>, spec: SkewSpec, count: number): string[] {
  const drawn = new Array<number>(Math.ceil(Math.log2(count)) + 1).fill(0)
  for (const rank of ranks) {
    if (!(Number.isInteger(rank) && rank >= 1 && rank <= count)) return [`${rank} isn't one of ${count} ranks`]
    const group = Math.ceil(Math.log2(rank))
    drawn[group] = (drawn[group] ?? 0) + 1
  }

  return drawn.flatMap((got, group) => {
    const last = Math.min(count, 2 ** group)
    const share = shareUpTo(last, spec, count) - shareUpTo(Math.floor(2 ** (group - 1)), spec, count)
    const expected = share * ranks.length
    const deviation = Math.sqrt(Math.abs(expected * (1 - share)))
    if (Math.abs(got - expected) <= 5 * deviation + 2) return []
    return `${JSON.stringify(spec)} of ${count}, up to rank ${last}: ${got} instead of ${expected}`
  })
}
