/** How often the true length of an outage lies outside its bounds. docs/reference/known-limits.md states these shares. */

import { expect, it } from 'vitest'
import { outageOf, playOutage } from './outage-histories.ts'

const TOLERANCE_SECONDS = 0.2

it('an outage is never below its lower bound, and seldom above its upper one', { timeout: 300_000 }, () => {
  const played = Array.from({ length: 6000 }, (_, at) => {
    const history = outageOf(at + 1)
    const [{ fromMs, untilMs }] = history.faults
    const { boundsOf, hits } = playOutage(history)
    return { seed: history.seed, hits, seconds: (untilMs - fromMs) / 1000, ...boundsOf() }
  })
  const shareAbove = (own: typeof played): number =>
    own.filter(({ seconds, upper }) => seconds > upper + TOLERANCE_SECONDS).length / own.length

  expect(played.filter(({ seconds, lower }) => seconds < lower - TOLERANCE_SECONDS)).toEqual([])
  expect(shareAbove(played.filter(({ hits }) => hits >= 20))).toBeLessThan(0.01)
  // An outage that hits nothing leaves no trace.
  expect(shareAbove(played.filter(({ hits }) => hits >= 1 && hits < 20))).toBeLessThan(0.05)
})
