/** After `--attach`, the live page has the past of the running stage: its rates, its true percentiles, its events and its trends. */

import { expect, it } from 'vitest'
import type { PlanNow } from '../../../src/report/mod.ts'
import { History, type Plant } from '../../results/histories.ts'
import { attachTo } from './attached.ts'

const PLANTS: Plant[] = [
  { kind: 'stall', from: 100, until: 112 },
  { kind: 'errors', from: 200, until: 205, share: 0.5, agents: [1] },
  { kind: 'latency', from: 300, until: 501, factor: 3 },
]

function expectTruth({ series }: PlanNow, history: History): void {
  const { step = 0, total } = series ?? {}
  expect(total?.opsPerSecond.length).toBeGreaterThan(200)
  for (const [at, rate] of total?.opsPerSecond.entries() ?? []) {
    const truth = history.truth(at * step, (at + 1) * step)
    expect(Math.round(rate * step)).toBe(truth.ops)
    if (truth.ops > 0)
      expect(Math.abs((1000 * (total?.p50Us[at] ?? 0)) / truth.percentileNs(50) - 1)).toBeLessThan(0.05)
  }
}

/** The kinds of each event, its second in the stage, and its length. */
function eventsIn({ events, series }: PlanNow, origin: number): unknown[] {
  const start = origin + 1000 * (series?.from ?? 0)
  return (
    events?.marks.map(({ kinds, at, ms }) => [kinds[0], Math.round((at - start) / 1000), Math.round(ms / 1000)]) ?? []
  )
}

it('of three agents comes with the editions, and nobody is asked', async () => {
  const history = new History({ seed: 1, agents: 3, seconds: 500, plants: PLANTS })
  const { planNow, asked } = await attachTo(history)
  const plan = await planNow(({ averagedUntil }) => averagedUntil === undefined)

  expectTruth(plan, history)
  expect(eventsIn(plan, history.run().start.startAt)).toEqual([
    ['pause', 100, 12],
    ['throttling', 200, 5],
  ])
  expect(plan.trends).toEqual([expect.stringMatching(/p50 rose from 2\d.* to [56]\d/)])
  expect(asked).toEqual([])
})

it('of many agents is fetched from each, and from a witness for one that is lost', async () => {
  const history = new History({ seed: 2, agents: 13, seconds: 250, opsPerSecond: 10, plants: PLANTS.slice(0, 1) })
  const { planNow, asked } = await attachTo(history, { held: 4, lost: ['host-5'] })
  const plan = await planNow(({ averagedUntil }) => averagedUntil === undefined)

  expectTruth(plan, history)
  expect(plan.totals?.ops).toBe(history.truth(0, 250).ops)
  expect(plan.events?.marks.map(({ kinds }) => kinds[0])).toEqual(['pause', 'loss'])
  expect(asked.toSorted()).toEqual([['host-8', 'host-5'], ...history.names.slice(5).map((name) => [name, name])].sort())
})

it('is fetched too if the editions of an agent have stopped coming', async () => {
  const sketch = { seed: 4, agents: 13, opsPerSecond: 10 }
  const history = new History({ ...sketch, seconds: 250 })
  const { planNow } = await attachTo(history, { held: 4, earlier: new History({ ...sketch, seconds: 100 }) })

  expectTruth(await planNow(({ averagedUntil }) => averagedUntil === undefined), history)
})

it('of an agent that is out of reach stays an average, and the page says so', async () => {
  const history = new History({
    seed: 3,
    agents: 13,
    seconds: 100,
    plants: [{ kind: 'latency', from: 50, until: 101, factor: 3 }],
  })
  const { planNow, asked } = await attachTo(history, { held: 12, unreachable: ['host-13'] })
  const plan = await planNow(({ averagedAgents }) => averagedAgents === 1 && asked.length === 4)

  expect(plan.averagedUntil).toBeCloseTo(100, -1)
  expect(plan.trends).toEqual([])
})
