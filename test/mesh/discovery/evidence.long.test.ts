/** A node only blames a secret or a port if it has evidence of that cause. */

import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { endpointOf, withoutPeer } from '../../../src/mesh/discovery/addresses.ts'
import { describeUnreached } from '../../../src/mesh/discovery/dial-errors.ts'
import { Joiner, type Unjoined } from '../../../src/mesh/discovery/join.ts'
import { generateSecret, normalizeSecret } from '../../../src/mesh/mod.ts'
import { openingOf } from '../../../src/mesh/transport/first-bytes.ts'
import { met, World } from '../helpers.ts'

const options = { rendezvousDir: null, listen: ['/ip4/127.0.0.1/tcp/0'] }
const newSecret = (): Uint8Array => new TextEncoder().encode(generateSecret())

it.each([
  ['another named key', newSecret(), newSecret()],
  ["the user's key at a named one", newSecret(), null],
  ["a named key at the user's", null, newSecret()],
])('both sides learn at once of %s', async (_, own, other) => {
  await using world = await World.create()
  const a = await world.peer('a', { ...options, secret: own })
  const b = await world.peer('b', { ...options, secret: other, join: [a.address] })

  expect(await a.untilRefused('handshake')).toMatchObject({ got: 'a peer with another secret' })
  expect(await b.untilRefused('join')).toMatchObject({ problem: 'handshake' })
})

it('a handshake that breaks off for another cause is not blamed on the secret', async () => {
  await using world = await World.create()
  const secret = newSecret()
  const [a, former] = [
    await world.peer('a', { ...options, secret }),
    await world.peer('former', { ...options, secret }),
  ]

  // It expects another process there, as after a restart.
  const b = await world.peer('b', { ...options, secret, join: [`${withoutPeer(a.address)}/p2p/${former.mesh.peerId}`] })
  expect(await b.untilRefused('join')).toMatchObject({ problem: 'other_peer' })

  // It has begun a handshake, and stops waiting.
  const impatient = connect(endpointOf(a.address) ?? { port: 0 })
  impatient.write(openingOf(normalizeSecret(secret)))
  await once(impatient, 'data')
  impatient.resetAndDestroy()

  await met([a, await world.peer('c', { ...options, secret, join: [a.address] })])
  expect(a.of('refused').map(({ reason }) => reason)).not.toContain('handshake')
})

it('a process that accepts connections and says nothing is not blamed on the secret', async () => {
  await using world = await World.create()
  const suspended = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1')
  onTestFinished(() => void suspended.close())
  await once(suspended, 'listening')

  const join = [`/ip4/127.0.0.1/tcp/${(suspended.address() as AddressInfo).port}`]
  const a = await world.peer('a', { ...options, secret: newSecret(), join })
  expect(await a.untilRefused('join')).toMatchObject({ problem: 'no_handshake', got: 'no handshake' })
})

it("a --join address has its newest cause, and its port isn't blamed once it has answered", async () => {
  const closing = new AbortController()
  const results = ['ETIMEDOUT', 'EHOSTUNREACH', 'ECONNREFUSED', undefined, 'ETIMEDOUT']
  const failures: Unjoined[] = []
  const events = {
    dial: async () => {
      if (results.length === 0) closing.abort()
      const code = results.shift()
      if (code !== undefined) throw new Error(code)
      return 'peer'
    },
    isConnected: () => false,
    hasAgentAt: () => false,
    isOwn: () => false,
    onNamed: () => undefined,
    onFailure: (failure: Unjoined) => failures.push(failure),
  }
  await new Joiner(events, closing.signal, 1).keep('/ip4/192.0.2.1/tcp/4001')

  expect(failures.map(({ address, why }) => describeUnreached(address, why))).toEqual([
    expect.stringMatching(/no answer.*open that TCP port/),
    expect.stringMatching(/connection refused/),
    expect.stringMatching(/no answer\)\. A node has answered there earlier[^.]*$/),
  ])
})
