/** Log-uniform and weighted sizes, as prepares and puts draw them. */

import { describe, expect, it } from 'vitest'
import { objectSize } from '../../../src/plan/language/schema-sizes.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { meanBytes } from '../../../src/work/objects/amounts.ts'
import { putSizeOf } from '../../../src/work/objects/put-sizes.ts'
import { isWithin, sizeOf } from '../../../src/work/objects/sizes.ts'

const COUNT = 100_000
const LOG_UNIFORM = objectSize.parse({ type: 'log_uniform', min: '4KiB', max: '1MiB' })
const WEIGHTED = objectSize.parse([
  { size: 100, weight: 70 },
  { size: 500, weight: 0 },
  { size: { min: 1000, max: 2999 }, weight: 30 },
])

const shareOf = (sizes: readonly number[], from: number, below: number): number =>
  sizes.filter((size) => size >= from && size < below).length / sizes.length

describe.each([
  ['a prepare', sizeOf],
  ['a put', putSizeOf],
])('in %s', (_, draw) => {
  const sizesOf = (spec: typeof WEIGHTED): number[] => Array.from({ length: COUNT }, (_, at) => draw(spec, 7, at))

  it('each doubling is equally likely', () => {
    const sizes = sizesOf(LOG_UNIFORM)
    for (let from = 4096; from < 2 ** 20; from *= 2) expect(shareOf(sizes, from, 2 * from)).toBeCloseTo(1 / 8, 2)
  })

  it('both bounds occur', () => {
    expect(new Set(sizesOf({ kind: 'log_uniform', min: 1, max: 3 }))).toEqual(new Set([1, 2, 3]))
  })

  it('each size has the share of its weight, and a range stays even', () => {
    const sizes = sizesOf(WEIGHTED)
    expect(shareOf(sizes, 100, 101)).toBeCloseTo(0.7, 2)
    expect(shareOf(sizes, 101, 1000)).toBe(0)
    expect(shareOf(sizes, 1000, 2000)).toBeCloseTo(0.15, 2)
    expect(shareOf(sizes, 2000, 3000)).toBeCloseTo(0.15, 2)
  })

  it.each([LOG_UNIFORM, WEIGHTED])('the announced mean of $kind sizes is right', (size) => {
    expect(Math.abs(sum(sizesOf(size)) / COUNT / meanBytes({ size }) - 1)).toBeLessThan(0.02)
  })
})

it('a size between two weighted ones was not written', () => {
  expect([99, 100, 500, 1000, 2999, 3000].filter((bytes) => isWithin([WEIGHTED], bytes))).toEqual([100, 1000, 2999])
})
