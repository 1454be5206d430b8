/** A name with four addresses on loopback, of which some have no server. */

import dns from 'node:dns'
import { once } from 'node:events'
import net, { type AddressInfo } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Addresses } from '../../../../src/io/stores/http/addresses.ts'
import { Connections } from '../../../../src/io/stores/http/connections.ts'

const ALL = [1, 2, 3, 4].map((last) => ({ address: `127.0.0.${last}`, family: 4 }))
const PATIENTLY = { timeout: 10_000, interval: 2 }

async function listen(last: number, port: number): Promise<number> {
  const server = net.createServer((socket) => socket.on('error', () => {}).resume())
  await once(server.listen(port, `127.0.0.${last}`), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

async function gateways(alive: readonly number[]) {
  let port = 0
  for (const last of alive) port = await listen(last, port)

  const { lookup } = dns
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(((host: string, options: object, done: never) => {
    if (host === 'gateways.test') setImmediate(done, null, ALL)
    else lookup(host, options, done)
  }) as never)
  const missed: string[] = []
  const connections = new Connections(`http://gateways.test:${port}`, null, null, {
    onConnect: () => {},
    onAttempt: ({ address }) => missed.push(address),
  })
  onTestFinished(() => {
    connections.close()
    spy.mockRestore()
  })

  /** How many of these requests each address gets. */
  async function spread(requests: number): Promise<number[]> {
    const used: unknown[] = []
    for (let at = 0; at < requests; at++) {
      const connection = connections.take()
      await vi.waitUntil(() => !connection.isConnecting, PATIENTLY)
      used.push(connection.address)
      connections.giveBack(connection, true)
    }
    return ALL.map(({ address }) => used.filter((one) => one === address).length)
  }
  return { port, missed, spread }
}

it.each([
  { alive: [1, 2, 3, 4], shares: [15, 15, 15, 15] },
  { alive: [1, 2, 3], shares: [20, 20, 20, 0] },
  { alive: [1, 4], shares: [30, 0, 0, 30] },
  { alive: [2], shares: [0, 60, 0, 0] },
])('the gateways $alive get equal shares, and each turn of a dead one is reported', async ({ alive, shares }) => {
  const { missed, spread } = await gateways(alive)
  await spread(4)
  expect(await spread(60)).toEqual(shares)

  const dead = ALL.filter((_, at) => shares[at] === 0).map(({ address }) => address)
  await expect.poll(() => missed.length, PATIENTLY).toBeGreaterThanOrEqual((dead.length * 60) / alive.length)
  expect(new Set(missed)).toEqual(new Set(dead))
})

it('a gateway that comes back gets its share again', async () => {
  const { port, missed, spread } = await gateways([1, 2, 3])
  await spread(12)
  await vi.waitUntil(() => missed.length > 1, PATIENTLY)

  await listen(4, port)
  await expect.poll(() => spread(8), PATIENTLY).toEqual([2, 2, 2, 2])
})

function addressesAt(port: number) {
  const missed: string[] = []
  const addresses = new Addresses(port, (address) => missed.push(address))
  onTestFinished(() => addresses.close())
  const positions = () => new Set(ALL.map(() => addresses.nextTicket() % ALL.length))
  return { addresses, missed, positions }
}

it('a healthy address that a socket gave up is only blamed for that one turn', async () => {
  const { addresses, missed, positions } = addressesAt(await listen(1, 0))
  addresses.connected(addresses.ordered(ALL, 0), '127.0.0.2', 0)

  expect(positions()).not.toContain(0)
  await expect.poll(positions, PATIENTLY).toContain(0)
  expect(missed).toEqual(['127.0.0.1'])
})

it('an address is only blamed once its IP version has worked', async () => {
  const { addresses, missed } = addressesAt(await listen(2, 0))
  const both = [...ALL, { address: '::1', family: 6 }]

  addresses.connected(addresses.ordered(both, 0), '::1', 0)
  expect(missed).toEqual([])
  addresses.connected(addresses.ordered(both, 1), '127.0.0.2', 1)
  expect(missed).toEqual(['127.0.0.1'])
})

it('a new address of the name takes the turns of a dead one that is gone', async () => {
  const { addresses, positions } = addressesAt(await listen(2, 0))
  addresses.connected(addresses.ordered(ALL, 0), '127.0.0.2', 0)

  const spare = { address: '127.0.0.5', family: 4 }
  expect(addresses.ordered([...ALL.slice(1), spare], 0)[0]).toEqual(spare)
  expect(positions().size).toBe(4)
})
