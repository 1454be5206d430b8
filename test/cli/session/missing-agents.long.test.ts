/** A refusal names the agents that another node than the leader has rejected. Real nodes on loopback. */

import { expect, it } from 'vitest'
import { serveClients } from '../../../src/agent/control/serve-clients.ts'
import { TurnedAwayList } from '../../../src/agent/control/turned-away.ts'
import { explainRefusal } from '../../../src/cli/session/missing-agents.ts'
import { generateSecret, normalizeSecret } from '../../../src/mesh/mod.ts'
import { idleFeed } from '../../agent/control/idle-feed.ts'
import { barrierPlan } from '../../mesh/barriers.ts'
import { type TestPeer, World } from '../../mesh/helpers.ts'

const newSecret = () => normalizeSecret(new TextEncoder().encode(generateSecret()))

function serve({ mesh, name }: TestPeer): void {
  const turnedAway = new TurnedAwayList()
  mesh.onEvent((event) => turnedAway.note(event))
  const unused = { untilWritten: async () => null, onCommands: () => {}, onRefused: () => {}, onDefect: () => {} }
  serveClients({ mesh, feed: idleFeed(name), turnedAway, version: '', runtime: '', ...unused })
}

it('a refusal names a node with another run ID, and the host of one with another secret', async () => {
  await using world = await World.create()
  const options = { rendezvousDir: null, secret: newSecret(), listen: ['/ip4/127.0.0.1/tcp/0'] }
  const a = await world.peer('a', options)
  await a.until('it leads', () => a.of('leader_elected').length > 0)
  const b = await world.peer('b', { ...options, join: [a.address] })
  for (const peer of [a, b]) serve(peer)
  await b.until('it has a leader', () => b.of('leader_elected').length > 0)

  await world.peer('stray', { ...options, join: [b.address], runId: 'other' })
  await world.peer('locked', { ...options, join: [b.address], secret: newSecret() })
  await Promise.all([b.untilRefused('hello'), b.untilRefused('handshake')])
  const client = await world.peer('client', { ...options, join: [a.address], role: 'client' })
  await client.until('it is connected', () => client.connected().length > 0)

  const spec = { ...barrierPlan(['a', 'b', 'stray', 'locked'], 1, 'first'), agentReadyTimeoutMs: 300 }
  b.mesh.submit(spec)
  await b.until('the plan is refused', () => b.of('submit_outcome').length > 0)
  const outcome = b.of('submit_outcome')[0]?.outcome
  if (outcome?.status !== 'refused') throw new Error(`The plan was ${outcome?.status}`)

  const text = await explainRefusal({ mesh: client.mesh, plan: spec }, outcome)
  expect(text).toContain('Missing: stray. It was rejected, because it belongs to run other. Start it with the --run-id')
  expect(text).toContain('Missing: a process on 127.0.0.1. It failed the handshake, probably with another secret')
})
