/** Nodes that are started by hand on hosts with two networks, a firewall, a wrong MTU or only IPv6. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, vi } from 'vitest'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { HELD, heldPlan, hold, letGo, untilWaiting } from '../e2e/plans.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
const CUT_MS = 30_000
const WAIT_MS = 60_000
/** How the addresses of eth0, which the names mean, and those of eth1 begin. */
const NAMED = '10.77.'
const STORAGE = '10.8'

const test = it.skipIf(whyNoNamespaces() !== null)

function on({ namespace }: Host): string[] {
  return ['ip', 'netns', 'exec', namespace]
}

/** The first host joins nobody, so it has to learn from the others which network they have named. */
function startAll(cluster: Cluster, network: HostNetwork, listen = (_: Host) => '0.0.0.0', first = 'host1'): void {
  for (const host of network.hosts) {
    const join = host === network.host(0) ? [] : ['--join', `${first}:${PORT}`]
    const args = [...namedKey(), '--no-rendezvous', '--listen', `${listen(host)}:${PORT}`, ...join]
    cluster.start(host.name, { prefix: on(host), args })
  }
}

async function untilOnlyOn(network: HostNetwork, hosts: readonly Host[], start: string): Promise<void> {
  const check = (): void => {
    for (const host of hosts) {
      const ips = network.connectedTo(host).filter((ip) => ip !== '127.0.0.1')
      expect(ips.length).toBeGreaterThanOrEqual(network.hosts.length - 1)
      expect(ips.filter((ip) => !ip.startsWith(start))).toEqual([])
    }
  }
  await vi.waitFor(check, { timeout: WAIT_MS, interval: 500 })
}

async function warningOf(cluster: Cluster, name: string, code: string): Promise<unknown> {
  const find = () => cluster.of('node.warning', name).find((warning) => warning.code === code)
  await cluster.until(`${name} warns with ${code}`, () => find() !== undefined, WAIT_MS)
  return find()?.message
}

for (const [whose, device] of [
  ['the leader', 'eth0'],
  ['a follower', 'eth0'],
  ['the leader', 'eth1'],
] as const) {
  test(`nobody is lost while ${device} of ${whose} is cut for 30 s`, { timeout: 4 * WAIT_MS }, async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    network.addStorageNetwork(4)
    startAll(cluster, network)
    await cluster.met(undefined, WAIT_MS)
    await untilOnlyOn(network, network.hosts, NAMED)

    await hold(cluster, 'h1')
    const plan = heldPlan(cluster, { policy: 'all_or_nothing' })
    const flags = ['--peer', `127.0.0.1:${PORT}`, '--agents', '3']
    const client = await cluster.submit(plan, flags, { prefix: on(network.host(0)) })
    await untilWaiting(cluster, ['h2', 'h3'], HELD, WAIT_MS)

    const leader = cluster.of('leader.elected', 'h1').at(-1)?.leader
    const victim = network.host(network.hosts.findIndex(({ name }) => (name === leader) === (whose === 'the leader')))
    network.unplug(victim, device)
    await sleep(CUT_MS)

    // The remaining barriers are passed while the network is still down.
    await letGo(cluster, 'h1')
    expect((await client.ended).code).toBe(0)
    await untilOnlyOn(network, [victim], device === 'eth0' ? STORAGE : NAMED)

    network.heal()
    await untilOnlyOn(network, network.hosts, NAMED)
    expect(cluster.of('peer.left')).toEqual([])
  })
}

test('all peers use the network of --join, even if it is not their first one', async () => {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  network.addStorageNetwork(3)
  startAll(cluster, network, undefined, '10.81.0.1')

  await cluster.met(undefined, WAIT_MS)
  await untilOnlyOn(network, network.hosts, '10.81.')
})

test('nodes that listen on their names meet each other', async () => {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  startAll(cluster, network, ({ name }) => name)

  await cluster.met(undefined, WAIT_MS)
  expect(cluster.of('node.listening', 'h2')[0]?.addrs).toEqual([expect.stringContaining(network.host(1).prefix)])
})

test('nodes that listen on 0.0.0.0 with only IPv6 say so, and meet each other', async () => {
  await using network = HostNetwork.create({ hosts: 2, family: 'ipv6' })
  await using cluster = await Cluster.create()
  startAll(cluster, network)

  expect(await warningOf(cluster, 'h1', 'MESH_ONLY_IPV6')).toContain('[::]')
  await cluster.met(undefined, WAIT_MS)
})

test('a node names a firewall that rejects its --join', async () => {
  await using network = HostNetwork.create({ hosts: 2 })
  await using cluster = await Cluster.create()
  network.reject(network.host(0), PORT)
  startAll(cluster, network)

  expect(await warningOf(cluster, 'h2', 'MESH_UNREACHED')).toMatch(/host1:4001 \(rejected by a firewall/)
})

test('a node names a firewall that drops the packets for a peer of which it has only heard', async () => {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  for (const host of network.hosts.slice(1)) network.admitOnly(host, 22)
  startAll(cluster, network)

  const isNamed = (message: unknown) => /10\.77\.0\.3:4001.*firewall drops/.test(String(message))
  await cluster.until(
    'h2 warns',
    () => cluster.of('node.warning', 'h2').some(({ message }) => isNamed(message)),
    WAIT_MS,
  )
})

test('submit names the MTU while its plan is stuck', async () => {
  await using network = HostNetwork.create({ hosts: 2 })
  await using cluster = await Cluster.create()
  network.loseLargePackets()
  startAll(cluster, network)
  await warningOf(cluster, 'h1', 'MESH_UNREACHED')

  const plan = `${heldPlan(cluster, { policy: 'all_or_nothing' })}\n# ${'long '.repeat(1000)}\n`
  const flags = ['--peer', `127.0.0.1:${PORT}`, '--agents', '2']
  const client = await cluster.submit(plan, flags, { prefix: on(network.host(0)) })
  await client.ended
  expect(client.stdout + client.stderr).toMatch(/h1 reports: Cannot reach h2 .*MTU/)
})

test('nodes name a network that loses large packets, and move to the other one', async () => {
  await using network = HostNetwork.create({ hosts: 2 })
  await using cluster = await Cluster.create()
  network.addStorageNetwork(1)
  network.loseLargePackets()
  startAll(cluster, network)

  expect(await warningOf(cluster, 'h1', 'MESH_UNREACHED')).toContain('MTU')
  await untilOnlyOn(network, network.hosts, STORAGE)
})

test("a --join address behind a firewall isn't a problem once its node has dialled in", async () => {
  await using network = HostNetwork.create({ hosts: 2 })
  await using cluster = await Cluster.create()
  const [h1, h2] = [network.host(0), network.host(1)]
  network.reject(h1, PORT)
  const start = (host: Host, other: Host) => {
    const args = [...namedKey(), '--no-rendezvous', '--listen', `0.0.0.0:${PORT}`, '--join', `${other.name}:${PORT}`]
    cluster.start(host.name, { prefix: on(host), args })
  }
  start(h2, h1)
  await warningOf(cluster, 'h2', 'MESH_UNREACHED')
  start(h1, h2)
  await cluster.met(undefined, WAIT_MS)

  const flags = ['--run-id', cluster.runId, '--peer', `127.0.0.1:${PORT}`, '--json']
  const status = cluster.command(['status', ...flags], { prefix: on(h2) })
  await status.ended
  const { peers } = JSON.parse(status.stdout)
  const { status: own } = peers.find(({ name }: { name: string }) => name === 'h2')
  expect(own.unreached).toBeUndefined()
})

test('a refusal proves the end of a node, although its public address is behind a firewall', async () => {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  for (const [at, host] of network.hosts.entries()) network.addUnreachable(host, `11.78.0.${at + 1}`)
  startAll(cluster, network)
  await cluster.met(undefined, WAIT_MS)

  await hold(cluster, 'h3')
  const flags = ['--peer', `127.0.0.1:${PORT}`, '--agents', '3']
  await cluster.submit(heldPlan(cluster, { policy: 'all_or_nothing' }), flags, { prefix: on(network.host(0)) })
  await untilWaiting(cluster, ['h1', 'h2'], HELD, WAIT_MS)
  await cluster.kill('h3')
  // Without proof, the others would wait 60 s for it.
  await cluster.until('the plan ends', () => cluster.of('run.finished', 'h1').length > 0, CUT_MS)
})
