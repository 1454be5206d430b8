/** Networks that fail and heal: peers find each other, and results say who was away. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { limits as meshLimits } from '../../src/mesh/limits.ts'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { HELD, heldPlan, hold, letGo, untilWaiting } from '../e2e/plans.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
const test = it.skipIf(whyNoNamespaces() !== null)

function start(cluster: Cluster, host: Host, joined: readonly Host[]): void {
  const join = joined.flatMap(({ prefix }) => ['--join', `${prefix}/tcp/${PORT}`])
  cluster.start(host.name, {
    prefix: ['ip', 'netns', 'exec', host.namespace],
    args: [...namedKey(), '--no-rendezvous', '--listen', `${host.prefix}/tcp/${PORT}`, ...join],
  })
}

test('peers that started in a split network find each other when it heals', async () => {
  await using network = HostNetwork.create({ hosts: 4 })
  await using cluster = await Cluster.create()
  const [h1, h2, h3, h4] = [network.host(0), network.host(1), network.host(2), network.host(3)]
  const [left, right] = [
    [h1, h2],
    [h3, h4],
  ]
  network.split(left, right)
  // As usual, all hosts get the same list of addresses, including their own.
  for (const host of network.hosts) start(cluster, host, [h1, h3])
  await cluster.met(left.map(({ name }) => name))
  await cluster.met(right.map(({ name }) => name))
  expect(cluster.of('peer.joined', 'h1').map(({ name }) => name)).toEqual(['h2'])
  // Wait until the first attempts to connect have failed.
  await sleep(meshLimits.dialMs + 500)
  network.heal()
  await cluster.met(network.hosts.map(({ name }) => name))
  await cluster.until('one leads them all', () => {
    const known = network.hosts.map(({ name }) => cluster.of('leader.elected', name).at(-1)?.leader)
    return new Set(known).size === 1
  })
})

test('results say which agent was cut off for a while, and contain its work', async () => {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  const [h1, h2, h3] = [network.host(0), network.host(1), network.host(2)]
  for (const host of network.hosts) start(cluster, host, [h1])
  await cluster.met()
  await hold(cluster, h1.name)
  const prefix = ['ip', 'netns', 'exec', h2.namespace]
  const join = ['--peer', `${h2.address}:${PORT}`, '--agents', '3']
  const client = await cluster.submit(
    heldPlan(cluster, { policy: 'majority', settings: ['straggler_grace: 60s'] }),
    join,
    { prefix },
  )
  await untilWaiting(cluster, [h2.name, h3.name], HELD)
  const elections = () => cluster.of('leader.elected', h3.name).length
  // It may have lost a leader already, while the peers met.
  const losses = () => cluster.of('leader.lost', h3.name).length
  const [before, lostBefore] = [elections(), losses()]
  network.isolate(h3)
  await cluster.until('h3 has lost the others', () => losses() > lostBefore)
  // Shorter outages aren't worth a line.
  await sleep(2000)
  network.heal()
  await cluster.until('h3 has a leader again', () => elections() > before)
  await letGo(cluster, h1.name)
  expect((await client.ended).code).toBe(0)
  const { stages } = JSON.parse(JSON.stringify(await cluster.summary()))
  const outages = stages.flatMap((stage: { outages: unknown[] }) => stage.outages)
  expect(outages.map(({ agent }: { agent: string }) => agent)).toEqual([h3.name])
  const [{ from, until }] = outages
  expect(until - from).toBeGreaterThan(4000)
  expect(stages.at(-1).counted).toContain(h3.name)
})
