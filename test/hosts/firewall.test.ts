/** A firewall that rejects for a while looks like a crash to the other hosts, but loses nobody. */

import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
const MESH = [...namedKey(), '--no-rendezvous', '--listen', `0.0.0.0:${PORT}`, '--join', `host1:${PORT}`]
const stageOf = (name: string, duration: string) => ({
  name,
  type: 'execute',
  duration,
  workload: [{ op: 'put', size: 1 }],
})

const on = ({ namespace }: Host) => ({ prefix: ['ip', 'netns', 'exec', namespace] })

/** Resolves when the load runs. The command is on another host than the victim. By default, the first barrier falls into the outage. */
async function begin(network: HostNetwork, cluster: Cluster, who: 'leader' | 'follower', duration = '5s') {
  for (const host of network.hosts) cluster.start(host.name, { ...on(host), args: MESH })
  await cluster.met()

  const victim = network.hosts.findLast(({ name }) => (name === cluster.leader()) === (who === 'leader')) as Host
  const others = network.hosts.filter((host) => host !== victim)
  const home = others[0] as Host
  const args = ['--peer', `${home.address}:${PORT}`, '--agents', `${network.hosts.length}`]
  const stages = [stageOf('first', duration), stageOf('second', '1s')]
  const plan = { target: 'null://x/', concurrency: 1, io_rate: 5, stages }
  const submitter = await cluster.submit(JSON.stringify(plan), args, on(home))
  await cluster.until('all work', () => cluster.of('stage.started').length === network.hosts.length)
  return { victim, others, submitter }
}

describe.skipIf(whyNoNamespaces() !== null)('under all_or_nothing', { timeout: 180_000 }, () => {
  it.each([
    [2, 'follower', 'reset'],
    [2, 'leader', 'ICMP'],
    [3, 'follower', 'reset'],
    [3, 'leader', 'reset'],
    [3, 'follower', 'ICMP'],
    [4, 'leader', 'ICMP'],
    [5, 'follower', 'reset'],
  ] as const)('%i hosts lose nobody if the %s rejects for 10 s, by %s', async (hosts, who, how) => {
    await using network = HostNetwork.create({ hosts })
    await using cluster = await Cluster.create()
    const { victim, others, submitter } = await begin(network, cluster, who)

    if (how === 'reset') for (const other of others) network.reset(victim, other, PORT)
    else for (const host of network.hosts) network.reject(host, PORT, host === victim ? undefined : victim)
    await sleep(10_000)
    network.heal()

    const { code } = await submitter.ended
    const said = submitter.stdout + submitter.stderr
    const { stages } = (await cluster.summary()) as unknown as RunSummary
    expect([code, stages.map(({ counted }) => counted.length)], said).toEqual([0, [hosts, hosts]])
    expect(said).not.toMatch(/died|process ended|was lost/)
  })

  it('a crash that only shows as refused connections aborts after 20 s, and is not called a death', async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    const { victim, submitter } = await begin(network, cluster, 'follower', '5m')

    const killedAt = performance.now()
    await cluster.kill(victim.name)
    await submitter.ended
    const said = (submitter.stdout + submitter.stderr).replace(/\s+/g, ' ')
    expect(performance.now() - killedAt).toBeGreaterThan(20_000)
    expect(await cluster.summary(), said).toMatchObject({ status: 'aborted', mayStillWork: [{ agent: victim.name }] })
    expect(said).toContain('its host refuses connections')
    expect(said).not.toMatch(/died|process ended/)
  })
})
