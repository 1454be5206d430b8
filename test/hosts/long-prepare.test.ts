/**
 * A prepare of five real minutes with the default limits, in which one of three hosts is three times as slow.
 * @module-tag soak
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { startBucketOnHub } from '../bucket/process.ts'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { COMPLETED } from '../e2e/outputs.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const MINUTE = 60_000
const OBJECTS = 300

async function begin(network: HostNetwork, cluster: Cluster, policy: string, hangs = false) {
  const on = ({ namespace }: Host) => ({ prefix: ['ip', 'netns', 'exec', namespace] })
  const bucket = await startBucketOnHub(network, { habit: { is: 'uneven', hangs } })

  for (const host of network.hosts) {
    const mesh = [...namedKey(), '--no-rendezvous', '--listen', '0.0.0.0:4001', '--join', 'host1:4001']
    const storage = ['--allow', 's3://bucket/', '--endpoint', bucket.endpoint]
    const env = { AWS_ACCESS_KEY_ID: host.name, AWS_SECRET_ACCESS_KEY: 'made-up', AWS_REGION: 'us-east-1' }
    cluster.start(host.name, { ...on(host), args: [...mesh, ...storage], env })
  }
  await cluster.met(undefined, 3 * MINUTE)

  const plan = `
target: s3://bucket/
concurrency: 1
barrier: { type: ${policy} }
stages:
  - { type: prepare, ensure_objects: [{ base_uri: data/, count: ${OBJECTS}, size: 16 }] }
  - { type: custom, command: 'true' }
`
  const submitter = await cluster.submit(plan, ['--peer', 'host1:4001', '--agents', '3'], on(network.host(0)))
  await cluster.until('all are at work', () => cluster.of('stage.started').length === 3, 3 * MINUTE)
  return { bucket, submitter }
}

describe.skipIf(whyNoNamespaces() !== null).concurrent('a long prepare', { timeout: 12 * MINUTE }, () => {
  it.each(['all_or_nothing', 'majority', 'best_effort'])(
    'survives an outage in its fourth minute: %s',
    async (policy) => {
      await using network = HostNetwork.create({ hosts: 3 })
      await using cluster = await Cluster.create()
      const { bucket, submitter } = await begin(network, cluster, policy)
      await sleep(3.7 * MINUTE)
      network.split(network.hosts.slice(0, 1), network.hosts.slice(1))
      network.split([network.host(1)], [network.host(2)])
      await sleep(MINUTE / 2)
      network.heal()

      await submitter.ended
      expect(submitter.stdout, submitter.stderr).toMatch(COMPLETED)
      expect(submitter.stderr).toMatch(/ left, waiting for h3/)
      const puts = bucket.log.filter(({ op, name }) => op === 'put' && name.includes('prepared-'))
      expect(new Set(puts.map(({ name }) => name)).size).toBe(OBJECTS)
      expect(cluster.of('stage.finished').filter(({ sequence }) => sequence === 2)).toHaveLength(3)
      expect(cluster.of('barrier.released').filter(({ unilateral }) => unilateral)).toEqual([])
    },
  )

  it('fails on an agent whose storage hangs, before the others are done', async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    const { submitter } = await begin(network, cluster, 'majority', true)
    await submitter.ended
    const reason = expect.stringContaining('op_timeout')
    expect(cluster.of('stage.finished')[0]).toMatchObject({ peer: 'h3', status: 'failed', reason })
  })
})
