/** The metrics of a command, which changes the agent that it follows, and may be left and attached again. */

import { expect, it, onTestFinished, vi } from 'vitest'
import type { CounterStore } from '../../../src/agent/live/mod.ts'
import { madeUpFeed } from './made-up-feed.ts'

const NAMES = ['a', 'b', 'c']
const opsOf = (agent: string): string => `paceline_operations_total{agent="${agent}"}`
const TIMED = 'paceline_latency_seconds_count{plan="1",sequence="2",stage="read",op="get"}'

function newStore(): CounterStore {
  const store = {
    earlier: null as unknown,
    async save(counters: unknown) {
      store.earlier = JSON.parse(JSON.stringify(counters))
    },
  }
  return store
}

it('the next command knows how far a lost agent had come', async () => {
  const store = newStore()
  const first = await madeUpFeed(NAMES, { store })
  first.begin()
  const filled = await first.scraped(opsOf('a'))
  for (const name of NAMES) first.report(name, { seconds: 60, ops: 6000 })
  expect([await first.scraped(opsOf('a')), await first.scraped(TIMED)]).toEqual([filled + 6000, 18_000])

  const second = await madeUpFeed(NAMES, { store, isAttached: true })
  // It must wait for what comes next.
  const early = second.scraped(opsOf('b'))
  second.begin()
  second.digest({ dead: ['peer-a'] })
  for (const name of ['b', 'c']) second.report(name, { seconds: 90, ops: 9000 })
  expect([await early, await second.scraped(opsOf('a')), await second.scraped(TIMED)]).toEqual([
    filled + 9000,
    filled + 6000,
    24_000,
  ])
})

it('a lost agent only has a rate of zero if its process is known to have ended', async () => {
  const feed = await madeUpFeed(NAMES)
  feed.begin()
  for (const name of NAMES) feed.report(name, { seconds: 60, ops: 6000 })
  feed.digest({ dead: ['peer-b', 'peer-c'], ended: ['peer-c'] })

  const rateOf = (agent: string) => feed.scraped(`paceline_operations_per_second{agent="${agent}"}`)
  expect([await rateOf('b'), await rateOf('c')]).toEqual([Number.NaN, 0])
})

it('what was saved for another plan, or is damaged, counts for nothing', async () => {
  const work = [{ agent: 'a', sequence: 2, peer: 'peer-a', seconds: 1, work: [5], total: [5], latencies: [] }]
  for (const earlier of [
    { uid: 'other', work, elected: [7, 8], lost: [] },
    { uid: 'made-up', work: 3 },
  ]) {
    const feed = await madeUpFeed(NAMES, { store: { earlier, save: async () => {} } })
    feed.begin()
    expect(await feed.scraped(opsOf('a'))).toBe(await feed.scraped(opsOf('b')))
    expect(await feed.scraped('paceline_leaders_elected_total')).toBe(1)
  }
})

it('nothing counts twice if another agent repeats it', async () => {
  const feed = await madeUpFeed(NAMES)
  feed.begin()
  const filled = await feed.scraped(opsOf('a'))
  for (const seconds of [10, 9, 20]) feed.report('a', { seconds, ops: 100 * seconds })
  for (const by of NAMES) {
    const observation = { by, at: NAMES.indexOf(by), event: 'leader.lost', name: 'a', term: 1, reason: '' } as const
    feed.take({ type: 'observed', observation })
  }
  expect([await feed.scraped(opsOf('a')), await feed.scraped('paceline_leaders_lost_total')]).toEqual([
    filled + 2000,
    1,
  ])
})

it('an agent that comes back adds to the work of its former process', async () => {
  const feed = await madeUpFeed(NAMES)
  feed.begin()
  feed.report('a', { seconds: 10, ops: 1000 })
  const members = ['a2', 'b', 'c'].map((peer) => ({ peer: `peer-${peer}`, name: peer.slice(0, 1), incarnation: '2' }))
  feed.take({ type: 'members', sequence: 2, members })
  feed.report('a2', { seconds: 5, ops: 500 })
  expect(await feed.scraped(TIMED)).toBe(1500)
})

it('after the end, a regular scraper gets the final values', async () => {
  const feed = await madeUpFeed(NAMES)
  feed.begin()
  await feed.pages.unread(null)

  for (let scrapes = 0; scrapes < 2; scrapes++) await feed.scraped(TIMED)
  // The next scrape never gets late.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now())
  try {
    const steps: string[] = []
    const unread = feed.pages.unread(null).then(() => steps.push('closed'))
    await fetch(`${feed.url}/healthz`)
    steps.push('scraped')
    await feed.scraped(TIMED)
    await unread
    expect(steps).toEqual(['scraped', 'closed'])
  } finally {
    clock.mockRestore()
  }
})

it('leaves out the load while it hears no agent, and until all have reported again', async () => {
  const feed = await madeUpFeed(NAMES)
  feed.begin()
  const filled = await feed.scraped(opsOf('a'))
  for (const name of NAMES) feed.report(name, { seconds: 60, ops: 6000, opsPerSecond: 100 })
  const load = [opsOf('a'), TIMED, 'paceline_operations_per_second{agent="a"}']
  expect(await Promise.all(load.map(feed.scraped))).toEqual([filled + 6000, 18_000, 100])

  // A laptop has slept, so only its wall clock has moved.
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_600_000)
  onTestFinished(() => clock.mockRestore())
  expect(await Promise.all(load.map(feed.scraped))).toEqual([Number.NaN, Number.NaN, Number.NaN])
  expect(await feed.scraped('paceline_plan_running')).toBe(1)

  feed.report('b', { seconds: 3660, ops: 366_000 })
  const early = feed.scraped(opsOf('a'))
  await fetch(`${feed.url}/healthz`)
  for (const name of ['a', 'c']) feed.report(name, { seconds: 3660, ops: 366_000 })
  expect(await early).toBe(filled + 366_000)
})
