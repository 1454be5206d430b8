/** How often the true length of an outage lies outside its bounds. docs/reference/known-limits.md states these shares. */

import { expect, it } from 'vitest'
import { judgeBounds } from '../../../src/criteria/bounds.ts'
import { type OutageHistory, outageOf, playOutage } from './outage-histories.ts'

const TOLERANCE_SECONDS = 0.2

const historiesUpTo = (length: number) => Array.from({ length }, (_, at) => outageOf(at + 1))

function outcomeOf(history: ReturnType<typeof outageOf>) {
  const [{ fromMs, untilMs, share }] = history.faults
  const { boundsOf, hits, evidence } = playOutage(history)
  const { lower, upper } = boundsOf()
  const seconds = (untilMs - fromMs) / 1000
  const [isBelow, isAbove] = [seconds < lower - TOLERANCE_SECONDS, seconds > upper + TOLERANCE_SECONDS]
  return { history, share, hits, evidence, isBelow, isAbove }
}

it('an outage is never below its lower bound, and seldom above its upper one', { timeout: 300_000 }, () => {
  const played = historiesUpTo(6000).map(outcomeOf)
  const shareAbove = (own: typeof played): number => own.filter(({ isAbove }) => isAbove).length / own.length
  const {
    many = [],
    few = [],
    none = [],
  } = Object.groupBy(played, ({ hits }) => (hits >= 20 ? 'many' : hits > 0 ? 'few' : 'none'))

  expect(played.filter(({ isBelow }) => isBelow)).toEqual([])
  expect(shareAbove(many)).toBeLessThan(0.01)
  expect(shareAbove(few)).toBeLessThan(0.05)

  // No rule can know the others: they hit a part of the storage that no operation touched, and the agents report a healthy run.
  const unknowable = none.filter(({ isAbove }) => isAbove)
  for (const { history, share, evidence } of unknowable) {
    expect(share).toBeLessThan(1)
    expect(evidence).toEqual(playOutage({ ...history, faults: [] }).evidence)
  }

  const counts = [many, few, none].map((own) => `${own.filter(({ isAbove }) => isAbove).length} of ${own.length}`)
  expect(counts.join(', ')).toMatchInlineSnapshot(`"1 of 4405, 60 of 1342, 204 of 253"`)
})

it('a whole outage is within its bounds, also if the load is slow', { timeout: 300_000 }, () => {
  const played = historiesUpTo(2000).map((history, at) => {
    const rate = [0.05, 0.1, 0.2, 0.5, 1][at % 5] ?? 1
    return outcomeOf({ ...history, rate, strayShare: 0, faults: [{ ...history.faults[0], share: 1 }] })
  })

  expect(played.filter(({ hits }) => hits === 0).length).toBeGreaterThan(50)
  const above = played.filter(({ isAbove }) => isAbove)
  expect(above.filter(({ history }) => history.stalls?.length === 0)).toEqual([])
  // The time after an agent's last operation counts for nothing, and a stall may have swallowed that operation.
  expect(above.length / played.length).toBeLessThan(0.01)
})

it('only stray errors and stalls leave a limit of 10 s unchecked on healthy storage', { timeout: 300_000 }, () => {
  const kindOf = ({ strayShare, stalls = [] }: OutageHistory): string => {
    if (stalls.length > 0) return 'stalls'
    return strayShare === 0 ? 'calm' : 'stray errors'
  }
  const isUnchecked = (history: OutageHistory): boolean =>
    judgeBounds(playOutage({ ...history, faults: [] }).boundsOf(), { side: 'below', limit: 10 }).is !== 'met'

  const counts = [...Map.groupBy(historiesUpTo(2000), kindOf)].map(
    ([kind, own]) => `${kind}: ${own.filter(isUnchecked).length} of ${own.length}`,
  )
  expect(counts.sort()).toMatchInlineSnapshot(`
    [
      "calm: 0 of 729",
      "stalls: 191 of 512",
      "stray errors: 306 of 759",
    ]
  `)
})
