/** A restarted peer has a new peer ID, and may know nobody. */

import { expect, it, vi } from 'vitest'
import { withoutPeer } from '../../../src/mesh/discovery/addresses.ts'
import { generateSecret } from '../../../src/mesh/mod.ts'
import { askListener, runEchoKey } from '../../../src/mesh/transport/echo.ts'
import { barrierPlan, Walk } from '../barriers.ts'
import { led, met, World } from '../helpers.ts'

it("the leader finds a new process at a lost member's address, and the plan admits it", async () => {
  await using world = await World.create()
  const alone = { rendezvousDir: null, listen: ['/ip4/127.0.0.1/tcp/0'] }
  const a = await world.peer('a', alone)
  const b = await world.peer('b', { ...alone, join: [a.address] })
  const c = await world.peer('c', { ...alone, join: [a.address] })
  await met([a, b, c])
  await led([a, b, c])
  const plan = barrierPlan(['a', 'b', 'c'], 3)
  const stages = plan.stages.map((one) => ({
    ...one,
    barrier: { ...one.barrier, policy: 'majority', rejoinMs: 60_000 } as const,
  }))
  const [staying, lost] = [new Walk([a, b]), new Walk([c], 1)]
  a.mesh.submit({ ...plan, stages })
  await lost.reached(2)
  const address = withoutPeer(c.address)
  await c.mesh.close()

  const fresh = await world.peer('c', { ...alone, listen: [address] })
  await new Walk([fresh]).completed()
  await staying.completed()
  // It enters the stage in which its predecessor was lost.
  expect(fresh.of('run_stage').map(({ sequence }) => sequence)).toEqual([2, 3])
  expect(fresh.of('decided').map(({ decision }) => decision)).toEqual(a.of('decided').map(({ decision }) => decision))
})

it('without a plan, a restarted node that joins nobody is found at its former address', async () => {
  await using world = await World.create()
  const alone = { rendezvousDir: null, listen: ['/ip4/127.0.0.1/tcp/0'], secret: newSecret() }
  const a = await world.peer('a', alone)
  const b = await world.peer('b', { ...alone, join: [a.address] })
  await met([a, b])
  const address = withoutPeer(b.address)
  await b.mesh.leave()
  await a.until('b has left', () => a.connected().length === 0)
  // Only a refusal ends the search for the former process itself.
  await vi.waitFor(() => expect(a.mesh.peers()[1]?.isSought).toBeUndefined(), { timeout: 30_000 })

  await met([a, await world.peer('b', { ...alone, listen: [address] })])
})

it('the greeting tells this run from another run, another secret and a free port, and nobody logs it', async () => {
  await using world = await World.create()
  const alone = { rendezvousDir: null, listen: ['/ip4/127.0.0.1/tcp/0'], secret: newSecret() }
  const peers = [
    await world.peer('ours', alone),
    await world.peer('run', { ...alone, runId: 'another' }),
    await world.peer('secret', { ...alone, secret: newSecret() }),
    await world.peer('open', { ...alone, secret: null }),
    await world.peer('gone', alone),
  ]
  const addresses = peers.map(({ address }) => address)
  await peers.at(-1)?.mesh.close()

  const key = runEchoKey(alone.secret, world.runId)
  const listeners = addresses.map((address) => askListener(address, key, new AbortController().signal))
  expect(await Promise.all(listeners)).toEqual(['this_run', 'stranger', 'stranger', 'stranger', 'nobody'])
  await Promise.all(peers.map(({ mesh }) => mesh.close()))
  expect(peers.flatMap((peer) => peer.of('refused'))).toEqual([])
})

function newSecret(): Uint8Array {
  return new TextEncoder().encode(generateSecret())
}
