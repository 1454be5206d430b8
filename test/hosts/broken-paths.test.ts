/** A path fails in the middle of a stage while its hosts go on: the run ends, and its reason names that path. */

import { expect, it } from 'vitest'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
/** The barrier waits for 60 s. */
const TEST_MS = 300_000
const test = it.skipIf(whyNoNamespaces() !== null)

/** A stage with a fixed count, whose barrier has no timeout. It takes 8 s. */
const PLAN = `
target: null://paths/
concurrency: 1
io_rate: 5
workload: [{ op: put, path: data/, object_size: 1KiB }]
stages: [{ name: count, type: hybrid, expected_tasks: 40 }, { name: next, type: execute, duration: 1s }]
`

interface Roles {
  readonly leader: Host
  readonly follower: Host
}

/** Runs the plan on three hosts, calls `fail` during its first stage, and returns the reason of its abort. */
async function reasonAfter(fail: (network: HostNetwork, roles: Roles) => void): Promise<Roles & { reason: unknown }> {
  await using network = HostNetwork.create({ hosts: 3 })
  await using cluster = await Cluster.create()
  for (const host of network.hosts) {
    const addresses = ['--listen', `${host.address}:${PORT}`, '--join', `${network.host(0).address}:${PORT}`]
    cluster.start(host.name, {
      prefix: ['ip', 'netns', 'exec', host.namespace],
      args: [...namedKey(), '--no-rendezvous', '--allow', 'null://', ...addresses],
    })
  }
  await cluster.met()
  const prefix = ['ip', 'netns', 'exec', network.host(0).namespace]
  await cluster.submit(PLAN, ['--peer', `${network.host(0).address}:${PORT}`, '--agents', '3'], { prefix })
  await cluster.until('all work', () => network.hosts.every(({ name }) => cluster.of('stage.started', name).length > 0))

  const leaderName = cluster.of('leader.elected', 'h1').at(-1)?.leader
  const leader = network.hosts.find(({ name }) => name === leaderName) as Host
  const [third, follower] = network.hosts.filter((host) => host !== leader) as [Host, Host]
  fail(network, { leader, follower })
  await cluster.until('the plan has ended', () => cluster.of('run.finished', third.name).length > 0, TEST_MS / 2)
  return { leader, follower, reason: cluster.of('run.finished', third.name)[0]?.reason }
}

test(
  'a host that begins to lose large packets is lost, and the reason names the trial of its path',
  async () => {
    const { follower, reason } = await reasonAfter((network, roles) => network.limitPackets(roles.follower, 1400))
    expect(reason).toMatch(new RegExp(`^all_or_nothing: ${follower.name} was lost .*the path loses large packets`))
  },
  TEST_MS,
)

test(
  "if the leader's host begins to lose large packets, the reason blames that host",
  async () => {
    const { leader, reason } = await reasonAfter((network, roles) => network.limitPackets(roles.leader, 1400))
    expect(reason).toMatch(new RegExp(`^all_or_nothing: ${leader.name} (left|was lost) .*the path loses large packets`))
  },
  TEST_MS,
)

test(
  'if only the path between the leader and one agent fails, the reason names both',
  async () => {
    const { leader, follower, reason } = await reasonAfter((network, roles) => {
      network.split([roles.leader], [roles.follower])
    })
    expect(reason).toMatch(
      new RegExp(`${follower.name} was lost \\(no answer to ${leader.name} .*other agents heard it`),
    )
  },
  TEST_MS,
)
