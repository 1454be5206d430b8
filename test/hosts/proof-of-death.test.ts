/** Host h3 falls silent in a load, and another process takes its name. Only with proof that the first one has ended is `max_below` met. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { CountingBucket, counted, PUTS_PER_SECOND, putStage } from '../e2e/counted-puts.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const MESH = [...namedKey(), '--no-rendezvous', '--listen', '0.0.0.0:4001', '--join', 'host1:4001']
const STAGE = { ...putStage('load', '25s'), expect: { max_below: '20s', p50_below: '20s' } }
const PLAN = { target: 's3://bucket/', barrier: { type: 'majority', rejoin: '1m' }, stages: [STAGE] }

const on = ({ namespace }: Host) => ({ prefix: ['ip', 'netns', 'exec', namespace] })

/** Resolves after 3 s of the load. */
async function startLoad(network: HostNetwork, cluster: Cluster, plan: object) {
  const bucket = await CountingBucket.start(cluster, network.hub.address, on(network.hub))
  for (const host of network.hosts.slice(0, 3))
    cluster.start(host.name, { ...on(host), ...bucket.access(host.name, MESH) })
  await cluster.met()
  const submitter = await cluster.submit(
    JSON.stringify(plan),
    ['--peer', 'host1:4001', '--agents', '3'],
    on(network.host(0)),
  )
  await expect.poll(() => bucket.served('load').h3 ?? 0, { timeout: 60_000 }).toBeGreaterThan(3 * PUTS_PER_SECOND)
  return { bucket, submitter }
}

/** Resolves to the results of the limits, and the puts of h3 that the server has and the results don't. */
async function replace(successorHas: 'nothing' | 'its address' | 'its folder', worksOn = false) {
  await using network = HostNetwork.create({ hosts: 4 })
  await using cluster = await Cluster.create()
  const { bucket, submitter } = await startLoad(network, cluster, PLAN)

  const lost = network.host(2)
  let spare = network.host(3)
  if (worksOn) {
    network.split([lost], [network.host(0), network.host(1)])
    await expect.poll(() => bucket.served('load').h3 ?? 0, { timeout: 60_000 }).toBeGreaterThan(11 * PUTS_PER_SECOND)
  }
  if (successorHas === 'its address') {
    spare = network.reboot(lost, spare)
    await cluster.kill('h3')
    network.heal()
  } else network.split([lost], [network.host(0), network.host(1), spare])

  const { args = [], ...access } = bucket.access('h3', MESH)
  const out = cluster.outOf(successorHas === 'its folder' ? 'h3' : 'spare')
  const node = ['node', '--run-id', cluster.runId, '--name', 'h3', '--no-mdns', '--out', out]
  // A reboot may wipe the temp folder.
  const env = { ...access.env, TMPDIR: cluster.folder }
  cluster.command([...node, ...args], { ...on(spare), ...access, env })

  await submitter.ended
  const { checks, stages } = (await cluster.summary()) as unknown as RunSummary
  expect(stages[0]?.returned).toEqual(['h3'])
  return {
    limits: ['max_below', 'p50_below'].map((limit) => checks.find(({ name }) => name === limit)?.result),
    missing: (bucket.served('load').h3 ?? 0) - ((await counted(cluster, 'load')).h3 ?? 0),
    unseen: stages[0]?.unseen ?? [],
    stdout: submitter.stdout,
  }
}

describe.skipIf(whyNoNamespaces() !== null)('a silent process', { timeout: 180_000 }, () => {
  it('may work on beside a successor on a spare host, but only at its fixed rate', async () => {
    const { limits, missing, unseen, stdout } = await replace('nothing')

    expect(limits).toEqual(['unchecked', 'held'])
    expect(missing).toBeGreaterThan(10 * PUTS_PER_SECOND)
    expect(unseen.find(({ why }) => why === 'worked_on')?.atMostOps).toBeGreaterThanOrEqual(missing)
    expect(stdout).toContain('NOT MET   1 limit is unchecked, none is broken')
  })

  it('may have worked on if it is killed later, although its host then refuses connections', async () => {
    await using network = HostNetwork.create({ hosts: 4 })
    await using cluster = await Cluster.create()
    const { bucket, submitter } = await startLoad(network, cluster, { ...PLAN, barrier: { type: 'majority' } })

    network.split([network.host(2)], [network.host(0), network.host(1)])
    await expect.poll(() => bucket.served('load').h3 ?? 0, { timeout: 60_000 }).toBeGreaterThan(9 * PUTS_PER_SECOND)
    // Without the reboot, its kernel might still deliver the editions that wait in its connections.
    network.reboot(network.host(2), network.host(3))
    await cluster.kill('h3')
    network.heal()

    await submitter.ended
    const { checks } = (await cluster.summary()) as unknown as RunSummary
    expect(checks.find(({ name }) => name === 'max_below')?.result).toBe('unchecked')
  })

  it('may have worked on if it is killed only seconds after the cut', async () => {
    await using network = HostNetwork.create({ hosts: 4 })
    await using cluster = await Cluster.create()
    const { bucket, submitter } = await startLoad(network, cluster, { ...PLAN, barrier: { type: 'majority' } })

    network.split([network.host(2)], [network.host(0), network.host(1)])
    const atCut = bucket.served('load').h3 ?? 0
    await expect
      .poll(() => bucket.served('load').h3 ?? 0, { timeout: 60_000 })
      .toBeGreaterThan(atCut + 2 * PUTS_PER_SECOND)
    network.reboot(network.host(2), network.host(3))
    await cluster.kill('h3')
    network.heal()

    await submitter.ended
    const { stages } = (await cluster.summary()) as unknown as RunSummary
    expect(stages[0]?.unseen).toMatchObject([{ agent: 'h3', why: 'worked_on' }])
  })

  it('may have worked on if its successor has its address, but an empty folder', async () => {
    const { limits, missing, unseen } = await replace('its address', true)

    expect(missing).toBeGreaterThan(5 * PUTS_PER_SECOND)
    expect(unseen.find(({ why }) => why === 'worked_on')?.atMostOps).toBeGreaterThanOrEqual(missing)
    expect(limits).toEqual(['unchecked', 'held'])
  })

  it('has ended if its successor has its folder', async () => {
    const { limits, missing } = await replace('its folder')

    expect(limits).toEqual(['held', 'held'])
    expect(missing).toBeGreaterThanOrEqual(0)
    expect(missing).toBeLessThanOrEqual(3 * PUTS_PER_SECOND)
  })
})
