/** Hosts with a second address that no other host reaches, such as that of a management network. */

import { expect, it } from 'vitest'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
/** Five processes take their time to start on a busy machine. */
const WAIT_MS = 120_000

const test = it.skipIf(whyNoNamespaces() !== null)

interface Case {
  readonly name: string
  readonly order: (reachable: string, unreachable: string) => string[]
}

const cases: readonly Case[] = [
  { name: 'an unreachable address before the good one', order: (good, bad) => [bad, good] },
  { name: 'an unreachable address after the good one', order: (good, bad) => [good, bad] },
]

function listenFlags(host: Host, unreachable: string, { order }: Case): string[] {
  return order(host.prefix, `/ip4/${unreachable}`).flatMap((prefix) => ['--listen', `${prefix}/tcp/${PORT}`])
}

for (const one of cases) {
  test(
    `hosts with ${one.name} all connect to each other`,
    async () => {
      await using network = HostNetwork.create({ hosts: 5 })
      await using cluster = await Cluster.create()
      const [first] = network.hosts
      for (const [at, host] of network.hosts.entries()) {
        const unreachable = `10.78.0.${at + 1}`
        network.addUnreachable(host, unreachable)
        const join = host === first ? [] : ['--join', `${network.host(0).prefix}/tcp/${PORT}`]
        const args = [...namedKey(), '--no-rendezvous', ...listenFlags(host, unreachable, one), ...join]
        cluster.start(host.name, { prefix: ['ip', 'netns', 'exec', host.namespace], args })
      }
      await cluster.until('all listen', () => cluster.of('node.listening').length === network.hosts.length, WAIT_MS)
      await cluster.met(undefined, WAIT_MS)
      expect(cluster.of('peer.left')).toEqual([])
    },
    2 * WAIT_MS,
  )
}
