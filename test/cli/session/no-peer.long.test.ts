/** A command that finds no peer says why, for each kind of problem. Real nodes on loopback. */

import { afterAll, beforeAll, expect, it } from 'vitest'
import { describeSearch, type Search } from '../../../src/cli/session/no-peer.ts'
import { judgeHello } from '../../../src/mesh/links/greeting.ts'
import { wireVersion } from '../../../src/mesh/messages/wire.ts'
import { generateSecret, type MeshOptions, normalizeSecret } from '../../../src/mesh/mod.ts'
import { type TestPeer, World } from '../../mesh/helpers.ts'

const newSecret = () => normalizeSecret(new TextEncoder().encode(generateSecret()))
const [secret, otherSecret] = [newSecret(), newSecret()]

let world: World
let open: TestPeer
let closed: TestPeer

beforeAll(async () => {
  world = await World.create()
  open = await world.peer('open', { rendezvousDir: null })
  closed = await world.peer('closed', { rendezvousDir: null, secret, listen: ['/ip4/127.0.0.1/tcp/0'] })
})
afterAll(async () => await world[Symbol.asyncDispose]())

/** What the command would report after an address refused it. */
async function searchAt(address: string, options: Partial<MeshOptions> = {}): Promise<string> {
  const client = await world.peer('client', { rendezvousDir: null, role: 'client', join: [address], ...options })
  await client.until('it was refused', () => client.of('refused').length > 0)
  const flags = { runId: options.runId ?? world.runId, peer: [address], wait: 5000, noMdns: true }
  const search: Search = { ...flags, hasSecret: options.secret != null, refused: client.of('refused') }
  await client.mesh.close()
  return describeSearch(search)
}

const addressOf = (peer: TestPeer) => peer.address.split('/p2p/')[0] ?? ''

it('a command reports a wrong, missing or unnecessary secret', async () => {
  expect(await searchAt(addressOf(closed), { secret: otherSecret })).toMatch(/has another secret/)
  expect(await searchAt(addressOf(closed))).toMatch(/needs a secret/)
  expect(await searchAt(addressOf(open), { secret })).toMatch(/has another secret/)
})

it('a command reports that a peer has another run ID', async () => {
  expect(await searchAt(addressOf(open), { runId: 'other' })).toContain(`but one of run "${world.runId}"`)
  expect(await searchAt(addressOf(closed), { runId: 'other', secret })).toContain(`but one of run "${world.runId}"`)
})

it('a command reports a port on which nothing listens, and an unknown host name', async () => {
  expect(await searchAt('/ip4/127.0.0.1/tcp/9')).toMatch(/127\.0\.0\.1:9: connection refused/)
  expect(await searchAt('/dns/nowhere.invalid/tcp/9')).toMatch(/nowhere\.invalid:9: name not found/)
})

it('a command suggests a firewall, or an address if it had none', () => {
  const search: Search = { runId: 'demo', peer: [], wait: 5000, noMdns: false, hasSecret: true, refused: [] }
  expect(describeSearch(search)).toMatch(/on this host or by multicast DNS within 5 s.*--peer HOST:PORT$/)
  // Other hosts can't have the user's own key.
  expect(describeSearch({ ...search, hasSecret: false })).toContain('found on this host within 5 s')
  const address = '/ip4/10.0.0.7/tcp/4001'
  const silent = {
    type: 'refused',
    reason: 'join',
    from: address,
    expected: '',
    got: '',
    problem: 'no_answer',
  } as const
  const text = describeSearch({ ...search, peer: [address], refused: [silent] })
  expect(text).toMatch(/10\.0\.0\.7:4001: no answer\. A firewall/)
  expect(text).not.toContain('--peer')
})

it('a command names both versions if a peer has another release, whatever else its hello contains', () => {
  const greeting = judgeHello(
    { type: 'hello', wire: 9, version: '0.1.0', other: 1 },
    { run: 'r', version: '7.0.0' },
    undefined,
  )
  if (greeting.ok) throw new Error('The hello was accepted')
  const refused = [{ type: 'refused', reason: 'hello', from: 'p', ...greeting, ...greeting.mismatch }] as const
  expect(describeSearch({ runId: 'r', peer: [], wait: 5000, noMdns: true, hasSecret: false, refused })).toBe(
    `A peer runs Paceline 0.1.0 (wire version 9), but this command is Paceline 7.0.0 (wire version ${wireVersion}): install the same version everywhere`,
  )
})
