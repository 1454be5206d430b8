/** A submitter that is cut off from the hosts while its plan runs. */

import { expect, it } from 'vitest'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { HELD, heldPlan, hold, letGo } from '../e2e/plans.ts'
import { HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
const WAIT_MS = 120_000

const test = it.skipIf(whyNoNamespaces() !== null)

/** Runs a plan that ends while its submitter is cut off. `flags`: for the nodes. */
async function cutOffSubmitter(network: HostNetwork, cluster: Cluster, flags: readonly string[]) {
  const [first, laptop] = [network.host(0), network.host(3)]
  const hosts = network.hosts.slice(0, 3)
  for (const { name, prefix, namespace } of hosts) {
    const join = name === first.name ? [] : ['--join', `${first.prefix}/tcp/${PORT}`]
    const args = [...namedKey(), '--no-rendezvous', '--listen', `${prefix}/tcp/${PORT}`, ...join, ...flags]
    cluster.start(name, { prefix: ['ip', 'netns', 'exec', namespace], args })
  }
  await cluster.met(undefined, WAIT_MS)
  const names = hosts.map(({ name }) => name)
  const client = { prefix: ['ip', 'netns', 'exec', laptop.namespace], env: { TMPDIR: `${cluster.folder}/out` } }
  const peer = ['--peer', `${first.address}:${PORT}`]

  await hold(cluster, ...names)
  const submitted = await cluster.submit(heldPlan(cluster, { policy: 'all_or_nothing' }), peer, client)
  const atWork = (name: string) => cluster.of('stage.started', name).some(({ sequence }) => sequence === HELD)
  await cluster.until('all are at work', () => names.every(atWork), WAIT_MS)
  network.split([laptop], hosts)
  await letGo(cluster, ...names)
  await cluster.until('all have finished', () => cluster.of('run.finished').length === 3, WAIT_MS)
  await submitted.says('still trying')
  if (flags.includes('--once')) {
    const isAwaited = () => cluster.of('node.warning').some(({ code }) => code === 'CLIENT_AWAITED')
    await cluster.until('a node says why it stays', isAwaited, WAIT_MS)
  }
  return { submitted, client, peer }
}

/** Connects the submitter again, and checks that it gets the results. */
async function finishWithoutSubmitter(network: HostNetwork, cluster: Cluster, flags: readonly string[]) {
  const { submitted, client, peer } = await cutOffSubmitter(network, cluster, flags)
  network.heal()
  expect(await submitted.ended).toEqual({ code: 0, signal: null })
  const decisions = await cluster.decisions(network.host(0).name)
  expect(await cluster.decisions()).toEqual(decisions)

  return { client, peer }
}

test(
  'a submitter gets the results after a network failure, and they can be fetched again later',
  async () => {
    await using network = HostNetwork.create({ hosts: 4 })
    await using cluster = await Cluster.create()
    const { client, peer } = await finishWithoutSubmitter(network, cluster, [])

    const out = `${cluster.folder}/later`
    const attached = cluster.command(
      ['submit', '--attach', '--run-id', cluster.runId, '--no-mdns', '--out', out, '--json', ...peer],
      client,
    )
    expect(await attached.ended).toEqual({ code: 0, signal: null })
    const { results, status, plan } = JSON.parse(attached.stdout)
    expect({ status, plan }).toEqual({ status: 'completed', plan: 1 })
    expect(results.startsWith(out)).toBe(true)
  },
  3 * WAIT_MS,
)

test(
  'a node with --once waits for its submitter, and then ends',
  async () => {
    await using network = HostNetwork.create({ hosts: 4 })
    await using cluster = await Cluster.create()
    await finishWithoutSubmitter(network, cluster, ['--once'])

    for (const [name, node] of cluster.peers) expect((await node.ended).code, name).toBe(0)
  },
  3 * WAIT_MS,
)

test(
  'a submitter whose nodes have ended out of its reach says so, and reports no lost quorum',
  async () => {
    await using network = HostNetwork.create({ hosts: 4 })
    await using cluster = await Cluster.create()
    const { submitted } = await cutOffSubmitter(network, cluster, ['--once'])
    await Promise.all([...cluster.peers.keys()].map((name) => cluster.kill(name, 'SIGTERM')))
    network.heal()

    expect((await submitted.ended).code, submitted.stderr).toBe(6)
    expect(submitted.stderr).toContain('the agents were out of reach, and have ended meanwhile')
    expect(submitted.stderr).not.toMatch(/too few agents|--attach/i)
  },
  3 * WAIT_MS,
)
