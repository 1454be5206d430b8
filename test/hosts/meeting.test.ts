/** Nodes that are started by hand meet on public addresses, by `--join` and by multicast DNS, and run a plan. */

import { expect, it } from 'vitest'
import { Cluster, hasDeno, namedKey, type Runtime } from '../e2e/cluster.ts'
import { HostNetwork, whyNoNamespaces } from './netns.ts'
import { meetings, runVariant } from './variants.ts'

const WAIT_MS = 60_000
const RUNTIMES: readonly Runtime[] = hasDeno ? ['node', 'deno'] : ['node']

const test = it.skipIf(whyNoNamespaces() !== null)

/** It needs announced addresses, and multicasts without a default route. */
const IN_THE_GATE = 'mDNS, public IPv4'

for (const variant of meetings) {
  test(`three hosts meet and run a plan: ${variant.name}`, {
    tags: variant.name === IN_THE_GATE ? [] : ['soak'],
  }, async () => {
    await runVariant(variant, 3, RUNTIMES)
  })
}

test.each(RUNTIMES)(
  'a node on %s that may not send multicasts warns once, and names --join',
  { tags: ['soak'] },
  async (runtime) => {
    await using network = HostNetwork.create({ hosts: 1 })
    await using cluster = await Cluster.create()
    network.addStorageNetwork(1)
    network.isolate(network.host(0), 'out')
    const prefix = ['ip', 'netns', 'exec', network.host(0).namespace]
    cluster.start('h1', { runtime, prefix, mdns: true, args: [...namedKey(), '--no-rendezvous'] })

    await cluster.met(undefined, WAIT_MS)
    await cluster.until('it warns', () => cluster.of('node.warning').length > 0, WAIT_MS)
    expect(cluster.of('node.warning')).toMatchObject([
      { code: 'MESH_MULTICAST', message: expect.stringMatching(/on eth[01] \(send .*--join HOST:PORT/) },
    ])
  },
)
