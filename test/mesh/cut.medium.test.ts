/** `cut` drops every message between one agent and the others, and closes nothing. */

import { expect, it } from 'vitest'
import { barrierPlan, Walk } from './barriers.ts'
import { led, met, type TestPeer, World } from './helpers.ts'

const NAMES = ['a', 'b', 'c']
const HOUR = 3_600_000

it('a leader that is cut off hears nothing, reaches nobody and releases nothing, and the others replace it', async () => {
  await using world = await World.create()
  const peers = await Promise.all(NAMES.map((name) => world.peer(name)))
  await met(peers)
  await led(peers)
  const walk = new Walk(peers, 0)
  const plan = barrierPlan(NAMES, 2)
  const stages = plan.stages.map((stage) => ({ ...stage, barrier: { ...stage.barrier, policy: 'majority' as const } }))
  peers[0]?.mesh.submit({ ...plan, stages })
  await walk.reached(1)

  const old = peers.find(({ mesh }) => mesh.status().role === 'leader') as TestPeer
  const others = peers.filter((peer) => peer !== old)
  const posts: string[] = []
  for (const { mesh } of peers) mesh.posts.onPost((_, text) => posts.push(`${mesh.name} got ${text}`))

  old.mesh.cut(HOUR)
  const cutAt = performance.now()
  for (const { mesh } of peers) {
    mesh.publishProgress('news', true)
    for (const to of peers) if (to.mesh !== mesh) mesh.posts.send(to.mesh.peerId, mesh.name)
  }
  walk.goOn(1)
  for (const peer of others) await peer.until('it is in stage 2', () => peer.of('run_stage').length === 2)

  const [one, other] = others.map(({ name }) => name)
  expect(posts.sort()).toEqual([`${one} got ${other}`, `${other} got ${one}`])
  expect(peers.map((peer) => peer.of('agent_progress').map(({ name }) => name))).toEqual(
    peers.map(({ name }) => (name === old.name ? [] : [name === one ? other : one])),
  )
  const heardMsAgo = Math.min(...old.mesh.status().peers.map(({ lastHeardMs }) => lastHeardMs))
  expect(heardMsAgo).toBeGreaterThanOrEqual(performance.now() - cutAt - 50)

  expect(old.of('decided').map(({ decision }) => decision.sequence)).toEqual([0])
  expect(others[0]?.of('decided')[1]?.decision).toMatchObject({ kind: 'release', excluded: [{ name: old.name }] })
  expect(peers.flatMap((peer) => peer.of('peer_left'))).toEqual([])
})
