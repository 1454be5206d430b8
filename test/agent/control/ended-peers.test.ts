/** What the agents learn from a launcher, over real connections. */

import { expect, it, vi } from 'vitest'
import { waitForAgent } from '../../../src/agent/control/ask-peers.ts'
import { EndedPeers } from '../../../src/agent/control/ended-peers.ts'
import { type AgentView, newPlanView } from '../../../src/agent/control/progress.ts'
import { serveClients } from '../../../src/agent/control/serve-clients.ts'
import { World } from '../../mesh/helpers.ts'
import { idleFeed } from './idle-feed.ts'

it('agents hear of the end of a process that the launcher has started, and when it exited', async () => {
  await using world = await World.create()
  const { mesh } = await world.peer('a')
  const client = await world.peer('client', { role: 'client', join: mesh.addrs() })
  const members = ['exited', 'working', 'b1', 'b2', 'spare'].map((peer) => ({ peer, name: 'b', incarnation: '1' }))
  const status = { ...mesh.status(), members }
  vi.spyOn(mesh, 'status').mockReturnValue(status)

  const told: string[] = []
  mesh.noteEvidence = ({ peer }, evidence) =>
    void told.push(`${peer} ${evidence.kind === 'gone' && evidence.msAgo !== undefined ? 'exited' : evidence.kind}`)
  const unused = { untilWritten: vi.fn(), onCommands: vi.fn(), onRefused: vi.fn(), onDefect: vi.fn() }
  serveClients({ mesh, feed: idleFeed('a'), version: '', runtime: '', ...unused })
  await waitForAgent(client.mesh, 60_000)

  const ended = new EndedPeers(client.mesh)
  const see = (peer: string, state: AgentView['state']): void =>
    ended.see({ ...newPlanView('run', [], 0), agents: [{ peer, name: 'b', state, progress: null }] })

  see('exited', 'dead')
  await ended.exited('b')
  expect(told.splice(0)).toEqual(['exited exited'])
  await ended.replaced('b', true)
  expect(told.splice(0)).toEqual(['exited exited'])

  // Only a scheduler says that its pod is gone.
  see('working', 'dead')
  await ended.replaced('b', false)
  expect(told).toEqual([])

  see('b1', 'dead')
  await ended.replaced('b', true)
  expect(told.splice(0)).toEqual(['b1 gone'])

  for (const peer of ['b1', 'b2', 'spare']) see(peer, 'working')
  await ended.exited('b')
  expect(told).toEqual(['b2 exited'])
})
