import { expect, it } from 'vitest'
import { Pace } from '../../../../src/io/kinds/integrity/pace.ts'
import { plainResult } from '../../../../src/work/results/result.ts'

const { signal } = new AbortController()

function paced(perSecond: number | null) {
  let at = 5000
  const sleep = async (ms: number): Promise<void> => {
    at += ms
  }
  const clock = { now: () => at, sleep }
  return { clock, pace: new Pace(perSecond, clock) }
}

it('an integrity load catches up after a slow call, and counts the waits', async () => {
  const { clock, pace } = paced(10)
  await pace.ahead(signal, () => clock.sleep(350))
  const waits: number[] = []
  for (let count = 0; count < 5; count++) waits.push(await pace.untilDue(signal))
  expect([waits, clock.now()]).toEqual([[250, 150, 50, 0, 0], 5500])
})

it.each([
  [10, 9, 4500e6, ['INTEGRITY_RATE_MISSED']],
  [null, 0, 0, []],
])('at the rate %s, a hang of a second leaves %i operations unsent', async (rate, unsent, ns, codes) => {
  const { clock, pace } = paced(rate)
  await pace.ahead(signal, () => clock.sleep(1000))
  pace.end()
  await clock.sleep(60_000)

  const { stats, diagnostics = [] } = pace.complete(plainResult({ startedAt: 0, endedAt: 0 }), null)
  expect(stats.reduce((sum, { unanswered = 0 }) => sum + unanswered, 0)).toBe(unsent)
  expect(stats.reduce((sum, { totalNs }) => sum + totalNs, 0)).toBe(ns)
  expect(diagnostics.map(({ code }) => code)).toEqual(codes)
})

it('a missed rate names the rate of the plan, although one more operation was due', async () => {
  const { clock, pace } = paced(4)
  await pace.ahead(signal, () => clock.sleep(1010))

  const { diagnostics } = pace.complete(plainResult({ startedAt: 0, endedAt: 0 }), null)
  expect(diagnostics?.[0]?.values).toEqual({ reached: 1, planned: 4 })
})
