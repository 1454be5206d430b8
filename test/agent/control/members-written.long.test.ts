/** A command hears of the lock files that stay, also from an agent to which it has no route. Real nodes on loopback. */

import { expect, it } from 'vitest'
import type { AskedMesh } from '../../../src/agent/control/ask-peers.ts'
import { untilWritten } from '../../../src/agent/control/members-written.ts'
import { serveClients } from '../../../src/agent/control/serve-clients.ts'
import type { Decision } from '../../../src/barrier/mod.ts'
import { met, type TestPeer, World } from '../../mesh/helpers.ts'
import { idleFeed } from './idle-feed.ts'

const leftBy = (name: string) => ({ folder: `file:///${name}/`, names: ['.paceline-in-use'], reason: 'it is busy' })

function serve({ mesh, name }: TestPeer): void {
  const unused = { version: '', runtime: '', onCommands: () => {}, onRefused: () => {}, onDefect: () => {} }
  const untilWritten = async () => ({ type: 'written' as const, isWhole: true, left: [leftBy(name)] })
  serveClients({ mesh, feed: idleFeed(name), untilWritten, ...unused })
}

it('a connected agent asks the others', async () => {
  await using world = await World.create()
  const near = await world.peer('near', { rendezvousDir: null })
  const far = await world.peer('far', { rendezvousDir: null, join: [near.address] })
  await met([near, far])
  for (const peer of [near, far]) serve(peer)
  const client = await world.peer('client', { rendezvousDir: null, join: [near.address], role: 'client' })
  await client.until('it is connected', () => client.connected().length > 0)

  const { mesh } = client
  const withOneRoute: AskedMesh = {
    peerId: mesh.peerId,
    peers: () => mesh.peers().filter(({ name }) => name !== 'far'),
    openClient: (_, signal) => mesh.openClient(near.mesh.peerId, signal),
  }
  const start = { kind: 'start', members: [near, far].map((one) => ({ peer: one.mesh.peerId })) }

  const { left } = await untilWritten(withOneRoute, 'plan', [start as unknown as Decision])
  expect(left).toEqual(['near', 'far'].map((agent) => ({ ...leftBy(agent), agent })))
})
