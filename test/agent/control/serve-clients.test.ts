/** The node's side of a client's request, over a real connection. */

import { expect, it } from 'vitest'
import { serveClients } from '../../../src/agent/control/serve-clients.ts'
import { World } from '../../mesh/helpers.ts'
import { madeUpRun } from '../../results/samples.ts'
import { idleFeed } from './idle-feed.ts'

const { start } = madeUpRun({
  agents: ['a'],
  stages: [{ name: 'one', leader: 'a', term: 1, works: { a: { seconds: 1 } } }],
})

it('a node stops sending to a client that has moved on to another peer', async () => {
  await using world = await World.create()
  const [{ mesh }, client] = [await world.peer('a'), await world.peer('client', { role: 'client' })]
  const feed = idleFeed('a')
  feed.onMeshEvent({ type: 'decided', decision: start, unilateral: false, waitedMs: 0 })
  const troubles: unknown[] = []
  const note = (trouble: unknown) => void troubles.push(trouble)
  serveClients({
    mesh,
    feed,
    untilWritten: async () => null,
    version: '',
    runtime: '',
    onCommands: note,
    onRefused: note,
    onDefect: note,
  })
  const channel = await client.mesh.openClient(mesh.peerId, AbortSignal.timeout(60_000), mesh.addrs())
  await channel.send({ type: 'follow', submission: null, after: -1 })
  const documents: unknown[] = []
  // The plan goes on, so only the node can end this loop.
  for await (const document of channel.documents) if (documents.push(document) === 1) await channel.close()
  expect(documents[0]).toMatchObject({ type: 'decision' })
  expect(troubles).toEqual([])
})
