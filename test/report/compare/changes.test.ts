/** Seeded series of nightly runs: steps and drifts are found, noise and outliers aren't. */

import { describe, expect, it } from 'vitest'
import { type History, historyOfValues } from '../../../src/report/compare/history.ts'
import { changeOfFew } from '../../../src/report/compare/trend.ts'
import { Prng } from '../../sim/prng.ts'

const SERIES = 200

const courseOf = (values: readonly (number | null)[]): History | null =>
  historyOfValues({ metric: 'ops', op: null }, values)

/** The changes of many series of `length` runs, whose values vary by 3 % around 1,000 times `level`. */
function changesOf(length: number, level: (at: number) => number) {
  const random = new Prng(length)
  const normal = () => Array.from({ length: 12 }, () => random.next()).reduce((sum, value) => sum + value, -6)
  const values = () => Array.from({ length }, (_, at) => 1000 * level(at) * (1 + 0.03 * normal()))
  return Array.from({ length: SERIES }, () => courseOf(values())?.changes ?? [])
}

const shareOf = <T>(all: readonly T[], isRight: (one: T) => boolean): number => all.filter(isRight).length / all.length

describe('many runs', () => {
  it.each([5, 8, 30, 200])('noise alone is rarely a change: %i runs', (length) => {
    expect(
      shareOf(
        changesOf(length, () => 1),
        (changes) => changes.length > 0,
      ),
    ).toBeLessThanOrEqual(0.02)
  })

  it.each([0, 1, 15, 28])('one outlier is no change: run %i of 30', (outlier) => {
    const all = changesOf(30, (at) => (at === outlier ? 0.5 : 1))
    expect(shareOf(all, (changes) => changes.length > 0)).toBeLessThanOrEqual(0.02)
  })

  it('an outlier at the end is only about the newest run', () => {
    const all = changesOf(30, (at) => (at === 29 ? 0.5 : 1))
    expect(shareOf(all, ([first]) => first?.kind === 'newest' && first.since === 29)).toBeGreaterThan(0.97)
  })

  it.each([
    [30, 18],
    [30, 28],
    [10, 5],
    [200, 185],
  ])('a step is found with its first run: %i runs, at %i', (length, since) => {
    const all = changesOf(length, (at) => (at < since ? 1 : 0.75))
    const found = shareOf(
      all,
      ([one, more]) =>
        one?.kind === 'step' && one.since === since && Math.abs(one.to / one.from - 0.75) < 0.06 && !more,
    )
    expect(found).toBeGreaterThan(0.93)
  })

  it('a drift that is smaller from run to run than the noise is found', () => {
    const all = changesOf(60, (at) => 1 - 0.006 * Math.max(0, at - 20))
    const found = shareOf(
      all,
      ([one]) => one?.kind === 'drift' && Math.abs(one.since - 21) <= 8 && one.to < 0.82 * one.from,
    )
    expect(found).toBeGreaterThan(0.9)
  })

  it('a loss after an earlier gain is a change of its own', () => {
    const all = changesOf(90, (at) => (at < 30 ? 1 : at < 80 ? 1.5 : 1.25))
    expect(shareOf(all, (changes) => changes.map(({ since }) => since).join() === '30,80')).toBeGreaterThan(0.9)
  })

  it('may have gaps and zeros', () => {
    expect(courseOf([0, 0, null, 0, 0, 2, null, 2, 2])?.changes).toEqual([{ kind: 'step', since: 5, from: 0, to: 2 }])
    expect(courseOf([7, 7, 7, 7, 7])?.changes).toEqual([])
    expect(courseOf([7, null, 7, 7, 7])).toBeNull()
  })
})

it('the change of a few runs begins at its largest jump, unless they go up and down', () => {
  expect(changeOfFew([100, 101, 80])).toEqual([{ kind: 'step', since: 2, from: 100, to: 80 }])
  expect(changeOfFew([100, 41, 40])).toMatchObject([{ since: 1 }])
  expect(changeOfFew([100, 130, 80])).toEqual([])
  expect(changeOfFew([19, 36, 10, 74])).toEqual([])
})
