import { expect, it } from 'vitest'
import { drawRank, type SkewSpec, scatter, skewOf } from '../../../src/work/objects/skew.ts'
import { Random } from '../../../src/work/random.ts'
import { hot, misfits, SKEW_CASES, zipf } from '../skew-fit.ts'

function ranksOf(spec: SkewSpec, count: number, draws: number): Float64Array {
  const skew = skewOf(spec, count)
  const random = new Random(count)
  return new Float64Array(draws).map(() => drawRank(skew, random))
}

function hottestOf(count: number, ranks: number): number[] {
  const skew = skewOf(zipf(1), count)
  return Array.from({ length: ranks }, (_, at) => scatter(skew, at + 1))
}

it('draws ranks as often as the skew says, from one object to 2 ** 40 blocks', () => {
  expect(SKEW_CASES.flatMap(({ spec, count }) => misfits(ranksOf(spec, count, 10_000), spec, count))).toEqual([])
})

it('gives the second rank its own weight, not the area around it', () => {
  expect(misfits(ranksOf(zipf(3), 3, 100_000), zipf(3), 3)).toEqual([])
})

it.each([zipf(0.1), hot(0.5, 0.6)])('leaves no gaps between more than 2 ** 32 ranks: %o', (spec) => {
  expect(new Set(ranksOf(spec, 2 ** 40, 2000).map((rank) => rank % 64)).size).toBe(64)
})

it('gives each object exactly one rank', () => {
  expect(hottestOf(100, 3)).toEqual([73, 46, 19])
  for (let count = 1; count < 200; count++) {
    expect(hottestOf(count, count).sort((a, b) => a - b)).toEqual([...Array(count).keys()])
  }
})

it.each([5000, 65_536, 100_000_000, 2 ** 52])('scatters the 1,000 hottest of %i evenly', (count) => {
  const tenths = Map.groupBy(hottestOf(count, 1000), (number) => Math.floor((10 * number) / count))
  for (const { length } of tenths.values()) expect(Math.abs(length - 100)).toBeLessThan(6)
})
