/** Restarted hosts, and hosts whose list of addresses contains their own. */

import { expect, it } from 'vitest'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
const WAIT_MS = 120_000

const test = it.skipIf(whyNoNamespaces() !== null)

function start(cluster: Cluster, host: Host, joined: readonly string[]): void {
  const join = joined.flatMap((address) => ['--join', address])
  cluster.start(host.name, {
    prefix: ['ip', 'netns', 'exec', host.namespace],
    args: [...namedKey(), '--no-rendezvous', '--listen', `0.0.0.0:${PORT}`, ...join],
  })
}

test(
  'a host that restarts before others notice its power failure can use its name again',
  async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    const [h1, h2] = [network.host(0), network.host(1)]
    start(cluster, h1, [])
    start(cluster, h2, [`${h1.address}:${PORT}`])
    await cluster.met(undefined, WAIT_MS)
    const reborn = network.reboot(h2, network.host(2))
    await cluster.kill(h2.name)
    start(cluster, reborn, [`${h1.address}:${PORT}`])
    const joins = () => cluster.of('peer.joined', h1.name).length
    const left = () => cluster.of('peer.left', h1.name).length > 0
    await cluster.until('both processes were seen, and the first one is gone', () => left() && joins() === 2, WAIT_MS)
    expect(cluster.of('node.warning').filter(({ code }) => code === 'NAME_TAKEN')).toEqual([])
  },
  2 * WAIT_MS,
)

test(
  'all hosts can be given the same list of addresses, by IP or by name, without rejections',
  async () => {
    await using network = HostNetwork.create({ hosts: 2 })
    await using cluster = await Cluster.create()
    const [h1, h2] = [network.host(0), network.host(1)]
    for (const host of [h1, h2]) start(cluster, host, [`${h1.address}:${PORT}`, `${h2.name}:${PORT}`])
    await cluster.met(undefined, WAIT_MS)
    // The other host may start a moment later. A host never rejects its own connections.
    expect(cluster.of('message.rejected').filter(({ reason }) => reason === 'handshake')).toEqual([])
  },
  2 * WAIT_MS,
)

test(
  'a node that restarts while the host of its --join is down is found by the others',
  async () => {
    await using network = HostNetwork.create({ hosts: 3, family: 'public ipv4' })
    await using cluster = await Cluster.create()
    const [h1, h2, h3] = [network.host(0), network.host(1), network.host(2)]
    const joined = [`${h1.address}:${PORT}`]
    for (const host of network.hosts) start(cluster, host, joined)
    await cluster.met(undefined, WAIT_MS)

    await cluster.kill(h1.name)
    await cluster.kill(h3.name, 'SIGTERM')
    start(cluster, h3, joined)
    const meetings = () => cluster.of('peer.joined', h2.name).filter(({ name }) => name === h3.name)
    await cluster.until('h2 has met both processes of h3', () => meetings().length === 2, WAIT_MS)
    expect(cluster.of('message.rejected').filter(({ reason }) => reason === 'handshake')).toEqual([])
  },
  2 * WAIT_MS,
)
