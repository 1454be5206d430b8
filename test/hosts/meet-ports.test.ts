/** `paceline meet` on hosts whose firewalls admit only the port of --peer. */

import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster, type Program } from '../e2e/cluster.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const PORT = 4001
const WAIT_MS = 120_000

const test = it.skipIf(whyNoNamespaces() !== null)

async function wallIn(network: HostNetwork, cluster: Cluster): Promise<void> {
  for (const host of network.hosts) network.admitOnly(host, PORT)
  await cluster.command(['keygen', 'key']).ended
}

function meet(cluster: Cluster, { name, namespace }: Host, flags: readonly string[]): Program {
  const env = { TMPDIR: path.join(cluster.folder, name) }
  mkdirSync(env.TMPDIR, { recursive: true })
  const args = ['meet', 'g', '--name', name, '--peer', `host1:${PORT}`, '--secret-file', 'key', ...flags]
  return cluster.command(args, { prefix: ['ip', 'netns', 'exec', namespace], env })
}

async function expectMet(calls: readonly Program[]): Promise<void> {
  for (const call of calls) {
    expect((await call.ended).code, call.stderr).toBe(0)
    expect(Object.keys(JSON.parse(call.stdout))).toHaveLength(calls.length)
  }
}

test(
  'all hosts meet, again and again',
  async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    await wallIn(network, cluster)
    // A meeting needs no other connections if host1 happens to lead.
    for (let round = 0; round < 3; round += 1) {
      await expectMet(network.hosts.map((host) => meet(cluster, host, ['--size', '3', '--timeout', '40'])))
    }
  },
  2 * WAIT_MS,
)

test(
  'a process says that its port is in use, and takes it when it is free',
  async () => {
    await using network = HostNetwork.create({ hosts: 2 })
    await using cluster = await Cluster.create()
    await wallIn(network, cluster)
    const code = `require('node:net').createServer((socket) => socket.destroy()).listen(${PORT}, '0.0.0.0', () => console.log('open'))`
    const holder = network.spawn(network.host(0), process.execPath, ['-e', code], { stdio: 'pipe' })
    if (holder.stdout !== null) await once(holder.stdout, 'data')
    const first = meet(cluster, network.host(0), ['--size', '2'])
    const second = meet(cluster, network.host(1), ['--size', '2'])
    await first.says(`Another process has port ${PORT} on the host of h1`)
    holder.kill('SIGKILL')
    await expectMet([first, second])
  },
  WAIT_MS,
)

test(
  'a process names the host that it cannot connect to',
  async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    await wallIn(network, cluster)
    // The fourth member never comes, so the result doesn't depend on who leads.
    meet(cluster, network.host(0), ['--size', '4'])
    meet(cluster, network.host(2), ['--size', '4', '--listen', '0.0.0.0:5003'])
    const second = meet(cluster, network.host(1), ['--size', '4', '--listen', '0.0.0.0:5002', '--timeout', '15'])
    expect((await second.ended).code).toBe(4)
    expect(second.stderr).toContain(`From h2, ${network.host(2).prefix}/tcp/5003 can't be reached: no answer`)
  },
  WAIT_MS,
)
