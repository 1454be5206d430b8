/** The size of a heartbeat for 1,000 members. */

import { expect, it } from 'vitest'
import { type Message, schemas } from '../../src/barrier/mod.ts'
import { packHeartbeat, unpackHeartbeat } from '../../src/barrier/plan/packed-heartbeat.ts'
import type { PlanState } from '../../src/barrier/state.ts'

/** The run's ID, the author and the signature. */
const ENVELOPE_BYTES = 350

const members = Array.from({ length: 1000 }, (_, at) => ({
  peer: `${at}`.padStart(52, 'x'),
  name: `host${at}`,
  incarnation: '0123456789abcdef',
}))
const peers = members.map(({ peer }) => peer)
const ref = { number: 1, uid: `1/1/${peers[0]}/0123456789abcdef/1` }
const plan = {
  ref,
  members,
  decisions: [{ members }],
  group: null,
  openSlot: 2,
  openSequence: 2,
} as unknown as PlanState

/** A third is ready, and 300 have fallen silent during the last minute. */
const silent = peers.slice(700).map((peer, at) => ({ peer, forMs: 16_000 + 100 * at, lostInMs: 44_000 - 100 * at }))
const heartbeat: Extract<Message, { type: 'heartbeat' }> = {
  type: 'heartbeat',
  ballot: { term: 1, peer: peers[0] ?? '' },
  plan: ref,
  sequence: 2,
  planMax: 1,
  clock: null,
  changes: 0,
  silentMs: peers.map((_, at) => silent[at - 700]?.forMs ?? (37 * at) % 3900),
  digest: {
    plan: ref,
    sequence: 2,
    digestSequence: 9,
    ready: peers.slice(0, 333),
    failed: peers.slice(333, 335),
    waiting: peers.slice(340),
    dead: peers.slice(335, 340),
    ended: peers.slice(335, 337),
    silent,
  },
}

it('a heartbeat tells 1,000 members who is ready in under 2 KB, also if hundreds are silent', () => {
  const small = packHeartbeat(plan, heartbeat)

  expect(JSON.stringify(small).length + ENVELOPE_BYTES).toBeLessThan(2000)
  expect(schemas.message.safeParse(small).success).toBe(true)
  const { silent: _, ...lists } = heartbeat.digest ?? {}
  expect(unpackHeartbeat(plan, small).digest).toMatchObject(lists)
})

it('no sign of life becomes newer than it is, which could make a late proof of an end count', () => {
  const small = packHeartbeat(plan, heartbeat)

  const errors = unpackHeartbeat(plan, small).silentMs?.map((ms, at) => ms - (heartbeat.silentMs?.[at] ?? 0)) ?? []

  expect(errors).toHaveLength(1000)
  expect(Math.min(...errors)).toBeGreaterThanOrEqual(0)
  expect(Math.max(...errors)).toBeLessThan(small.packed?.stepMs ?? 0)
})

it('a member that lacks a change of members gets no digest, because it would blame the wrong ones', () => {
  expect(unpackHeartbeat({ ...plan, openSlot: 1 }, packHeartbeat(plan, heartbeat)).digest).toBeNull()
})
