/** Large results go from member to member, also between peers of one host that had no connection before. */

import { expect, it } from 'vitest'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { Walk } from './barriers.ts'
import { led, met, World } from './helpers.ts'

it('12 peers get the large results of all at each barrier', { timeout: 300_000 }, async () => {
  await using world = await World.create()
  for (let at = 10; at < 21; at += 1) await world.peer(`p${at}`)
  const { peers } = world
  // If all were on one host, the leader would send everything itself.
  await world.peer('p21', { rendezvousDir: null, join: peers.flatMap(({ mesh }) => mesh.addrs()) })
  await met(peers, 90_000)
  await led(peers)
  const payloadOf = (name: string): string => name.repeat(2000)
  const walk = new Walk(peers, Number.POSITIVE_INFINITY, payloadOf)
  const barrier = barrierSpec('all_or_nothing', { heartbeatIntervalMs: 5000, missedThreshold: 10 })
  peers[0]?.mesh.submit(planOf({ submission: 's', stages: 3, barrier, agents: peers.length }))
  await walk.completed(150_000)
  for (const peer of peers) {
    const reports = peer.of('decided').flatMap(({ decision }) => (decision.kind === 'release' ? decision.reports : []))
    expect(reports.filter(({ name, payload }) => payload === payloadOf(name)).length).toBe(3 * peers.length)
    expect(peer.of('refused').filter(({ reason }) => reason === 'malformed' || reason === 'rate')).toEqual([])
  }
})
