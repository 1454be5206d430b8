/** Agents that were cut off and came back: what results say about them. */

import { expect, it } from 'vitest'
import { Outages } from '../../src/agent/outages.ts'
import type { CoreStatus } from '../../src/barrier/mod.ts'

const member = (name: string) => ({ peer: name, name, incarnation: '1' })

/** Of agent a, which last heard b and c so long ago, ms. `closed`: a peer without a connection. */
function status(silences: Readonly<Record<string, number>>, closed: string): CoreStatus {
  const members = ['a', ...Object.keys(silences)].map(member)
  const peers = Object.entries(silences).map(([name, lastHeardMs]) => ({
    member: member(name),
    connected: name !== closed,
    lastHeardMs,
  }))
  return { self: member('a'), members, peers } as unknown as CoreStatus
}

function watch() {
  let time = 100_000
  const outages = new Outages(() => time)
  return {
    outages,
    after: (
      ms: number,
      type: 'leader_lost' | 'leader_elected' | 'decided',
      silences: Record<string, number> = { b: 3000, c: 3100 },
      closed = '',
    ) => {
      time += ms
      outages.note({ type, ballot: { term: 1, peer: 'b' } } as Parameters<Outages['note']>[0], () =>
        status(silences, closed),
      )
    },
  }
}

it('an outage lasts from the last message of a majority until there is a leader again', () => {
  const { outages, after } = watch()
  after(0, 'leader_lost')
  after(5000, 'leader_elected')
  expect(outages.take()).toEqual([{ from: 97_000, until: 105_000 }])
  expect(outages.take()).toEqual([])
})

it('an outage begins no earlier than the last decision', () => {
  const { outages, after } = watch()
  after(0, 'decided')
  after(2000, 'leader_lost', { b: 40_000, c: 40_000 })
  after(5000, 'leader_elected')
  expect(outages.take()).toEqual([{ from: 100_000, until: 107_000 }])
})

it('a lost leader that is replaced at once is no outage', () => {
  const { outages, after } = watch()
  after(0, 'leader_lost')
  after(200, 'leader_elected')
  expect(outages.take()).toEqual([])
})

it.each([
  { what: 'died is no outage, however long the election takes', closed: 'b', count: 0 },
  { what: 'is connected again was out of reach', closed: '', count: 1 },
])('a leader that $what', ({ closed, count }) => {
  const { outages, after } = watch()
  after(0, 'leader_lost', undefined, 'b')
  after(4000, 'leader_elected', undefined, closed)
  expect(outages.take()).toHaveLength(count)
})

it.each([
  { what: 'is no outage of those that replace it', ms: 2000, count: 0 },
  { what: 'excuses no time without a leader that is longer than an election', ms: 20_000, count: 1 },
])('a leader that stays silent $what', ({ ms, count }) => {
  const { outages, after } = watch()
  after(0, 'leader_lost')
  after(ms, 'leader_elected', { b: 3000 + ms, c: 0 })
  expect(outages.take()).toHaveLength(count)
})

it("an outage begins with the leader's last heartbeat, although the other members haven't spoken for long", () => {
  const { outages, after } = watch()
  after(0, 'leader_lost', { b: 3000, c: 50_000, d: 50_000, e: 50_000 })
  after(2000, 'leader_elected', { b: 0, c: 52_000, d: 52_000, e: 52_000 })
  expect(outages.take()).toEqual([{ from: 97_000, until: 102_000 }])
})

it('an outage that lasts is not reported before its end', () => {
  const { outages, after } = watch()
  after(0, 'leader_lost')
  expect(outages.take()).toEqual([])
  after(2000, 'leader_lost')
  after(2000, 'leader_elected')
  expect(outages.take()).toEqual([{ from: 97_000, until: 104_000 }])
})

it("an agent that goes on alone isn't said to have come back", () => {
  let time = 100_000
  const outages = new Outages(() => time)
  const ballot = { term: 1, peer: 'a' }

  outages.note({ type: 'leader_lost', ballot, name: 'a', reason: 'no majority' }, () => status({ b: 100 }, 'b'))
  time += 120_000
  outages.note({ type: 'leader_elected', ballot, name: 'a' }, () => ({
    ...status({ b: 120_100 }, 'b'),
    unilateral: true,
  }))

  expect(outages.take()).toEqual([])
})

it.each([
  ['the only other agent', { b: 0 }, ['b'], []],
  ['both other agents', { b: 0, c: 0 }, ['b', 'c'], []],
  ['one of two other agents', { b: 0, c: 0 }, ['c'], [{ from: 97_000, until: 104_000 }]],
])('a time without a leader is no outage if too many others were suspended: %s', (_, silences, paused, expected) => {
  let time = 100_000
  const outages = new Outages(() => time)
  const note = (type: string, known: CoreStatus): void =>
    outages.note({ type, ballot: { term: 1, peer: 'b' } } as Parameters<Outages['note']>[0], () => known)
  note('leader_lost', status(Object.fromEntries(Object.keys(silences).map((name) => [name, 3000])), ''))

  time += 4000
  const after = status(silences, '')
  const pause = { fromMs: 6500, untilMs: 5 }
  const peers = after.peers.map((one) => (paused.includes(one.member.name) ? { ...one, pause } : one))
  note('leader_elected', { ...after, peers })
  expect(outages.take()).toEqual(expected)
})
