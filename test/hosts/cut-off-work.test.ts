/** A host loses the other hosts for 10 s, but not its storage. Its work is counted once, as the server's own log shows. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { CountingBucket, counted, PUTS_PER_SECOND, putStage } from '../e2e/counted-puts.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const CUT_MS = 10_000
const OWNERS = [undefined, 'h1', 'h2', 'h3']
const test = it.skipIf(whyNoNamespaces() !== null)

/** Runs the plan, and cuts h3 off in the fifth second of the stage `first`. `atCut`: its puts until then. */
async function runWithCut(
  network: HostNetwork,
  cluster: Cluster,
  plan: object,
  mayHeal: () => boolean,
): Promise<{ bucket: CountingBucket; atCut: number }> {
  const on = ({ namespace }: Host) => ({ prefix: ['ip', 'netns', 'exec', namespace] })
  const bucket = await CountingBucket.start(cluster, network.hub.address, on(network.hub))
  const mesh = [...namedKey(), '--no-rendezvous', '--listen', '0.0.0.0:4001', '--join', 'host1:4001']
  for (const host of network.hosts) cluster.start(host.name, { ...on(host), ...bucket.access(host.name, mesh) })
  await cluster.met()
  const text = JSON.stringify({ target: 's3://bucket/', ...plan })
  const submitter = await cluster.submit(text, ['--peer', 'host1:4001', '--agents', '3'], on(network.host(0)))

  const puts = (): number => bucket.served('first').h3 ?? 0
  await expect.poll(puts, { timeout: 60_000 }).toBeGreaterThan(4 * PUTS_PER_SECOND)
  const atCut = puts()
  network.split([network.host(2)], network.hosts.slice(0, 2))
  await Promise.all([sleep(CUT_MS), cluster.until('the network may heal', mayHeal)])
  network.heal()

  await submitter.ended
  const completed = (): number => cluster.of('run.finished').filter(({ status }) => status === 'completed').length
  await cluster.until('all have their results', () => completed() === 3)
  return { bucket, atCut }
}

test('a host that is back before the barrier has exactly its work in every folder', async () => {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  const plan = { barrier: { type: 'majority', rejoin: '1m' }, stages: [putStage('first', '20s')] }
  const { bucket } = await runWithCut(network, cluster, plan, () => true)

  for (const owner of OWNERS) expect(await counted(cluster, 'first', owner), owner).toEqual(bucket.served('first'))
}, 180_000)

test('a host that a barrier has dropped keeps its work until the cut, and adds none of it again when it returns', async () => {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  const stages = [putStage('first', '8s'), putStage('second', '20s'), putStage('third', '2s')]
  const isDropped = (): boolean => cluster.of('barrier.released').some(({ sequence }) => sequence === 1)
  const { bucket, atCut } = await runWithCut(
    network,
    cluster,
    { barrier: { type: 'majority', rejoin: '1s' }, stages },
    isDropped,
  )

  const served = bucket.served('first')
  const { h3 } = await counted(cluster, 'first')
  expect(h3).toBeGreaterThanOrEqual(atCut - 2 * PUTS_PER_SECOND)
  expect(h3).toBeLessThanOrEqual(served.h3 ?? 0)
  expect(bucket.served('third').h3).toBeGreaterThan(0)
  for (const owner of OWNERS) {
    expect(await counted(cluster, 'first', owner), owner).toEqual({ ...served, h3 })
    for (const stage of ['second', 'third'])
      expect(await counted(cluster, stage, owner), owner).toEqual(bucket.served(stage))
  }
}, 180_000)
