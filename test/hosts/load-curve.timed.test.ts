/** A host that misses the end of a step in an outage leaves out the same steps as the others. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { SHORT_CURVE } from '../e2e/plans.ts'
import { HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
/** Longer than a step, and too short to count as lost. */
const OUTAGE_MS = 2500

it.skipIf(whyNoNamespaces() !== null)('a short outage at the end of a step changes nothing', async () => {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  const names = network.hosts.map(({ name }) => name)
  const first = network.host(0)
  for (const host of network.hosts) {
    const join = ['--join', `${first.prefix}/tcp/${PORT}`]
    cluster.start(host.name, {
      prefix: ['ip', 'netns', 'exec', host.namespace],
      args: [...namedKey(), '--no-rendezvous', '--listen', `${host.prefix}/tcp/${PORT}`, '--once', ...join],
    })
  }
  await cluster.met()
  const peer = `${first.prefix}/tcp/${PORT}`
  const submit = await cluster.submit(SHORT_CURVE, ['--agents', '3', '--peer', peer], {
    prefix: ['ip', 'netns', 'exec', first.namespace],
  })
  await cluster.until('all run the second step', () =>
    names.every((name) => cluster.of('stage.started', name).some(({ stage }) => stage === 'curve-2')),
  )
  const leader = cluster.leader()
  const cut = network.hosts.filter(({ name }) => name !== leader && name !== first.name).slice(0, 1)
  network.split(
    cut,
    network.hosts.filter((host) => !cut.includes(host)),
  )
  await sleep(OUTAGE_MS)
  network.heal()
  for (const name of names) expect(await cluster.ended(name)).toEqual({ code: 0, signal: null })
  expect((await submit.ended).code).toBe(0)
  const stepsOf = (name: string) => cluster.of('stage.finished', name).map(({ stage, skipped }) => [stage, skipped])
  const reason = expect.stringMatching(/^operations per second .*, at concurrency 2$/)
  expect(stepsOf(names[0] ?? '')).toEqual([
    ['curve-1', undefined],
    ['curve-2', undefined],
    ['curve-3', reason],
    ['curve-4', reason],
  ])
  for (const name of names) expect(stepsOf(name)).toEqual(stepsOf(names[0] ?? ''))
})
