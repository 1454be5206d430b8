/** A member is ready at the last barrier and then gets no packets for a while. The others end as soon as they may. */

import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { hold, letGo, untilWaiting } from '../e2e/plans.ts'
import { HostNetwork, whyNoNamespaces } from './netns.ts'

/** Less than the 5 s after which a member of a group is lost. */
const OUTAGE_MS = 3500
const WAIT_MS = 120_000

const test = it.skipIf(whyNoNamespaces() !== null)

const MEMBER = `
import { existsSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinGroup } from '${new URL('../../src/mod.ts', import.meta.url)}'
const [name] = process.argv.slice(2)
const group = await joinGroup('g', { name, size: 2, peers: ['host1:4001'], listen: '0.0.0.0:4001', secret: readFileSync('key') })
console.error('joined')
while ((await group.meet()).members.length < 3) await sleep(50)
while (existsSync('hold-' + name)) await sleep(20)
const last = group.meet('x'.repeat(100_000))
console.error('waiting')
console.log((await last).members.join())
await group.leave()
`

test(
  'a member of a group gets the last meeting',
  async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    await writeFile(path.join(cluster.folder, 'member.ts'), MEMBER)
    await cluster.command(['keygen', 'key']).ended
    const start = async (at: number) => {
      const { name, namespace } = network.host(at)
      const env = { TMPDIR: path.join(cluster.folder, name) }
      await mkdir(env.TMPDIR)
      const member = cluster.command([name], { script: 'member.ts', prefix: ['ip', 'netns', 'exec', namespace], env })
      await member.says('joined')
      return member
    }
    await hold(cluster, 'h1', 'h2')
    // h3 comes last, so it doesn't lead.
    const founders = await Promise.all([start(0), start(1)])
    const last = await start(2)
    await last.says('waiting')
    // No event tells when its data has reached the leader.
    await sleep(500)
    network.isolate(network.host(2), 'in')
    await Promise.all([letGo(cluster, 'h1', 'h2'), sleep(OUTAGE_MS)])
    network.heal()
    for (const member of [...founders, last]) {
      expect((await member.ended).code, member.stderr).toBe(0)
      expect(member.stdout).toBe('h1,h2,h3\n')
    }
  },
  WAIT_MS,
)

test(
  'an agent of `node --once` gets the last decision',
  async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    const on = (at: number) => ({ prefix: ['ip', 'netns', 'exec', network.host(at).namespace] })
    for (const [at, { name }] of network.hosts.entries()) {
      const args = ['--once', ...namedKey(), '--no-rendezvous', '--listen', '0.0.0.0:4001', '--join', 'host1:4001']
      cluster.start(name, { ...on(at), args })
    }
    await cluster.met(undefined, WAIT_MS)
    const names = network.hosts.map(({ name }) => name)
    await hold(cluster, ...names)
    const script = `while [ -e ${cluster.folder}/hold-$PACELINE_PEER ]; do sleep 0.02; done`
    const stage = `{ name: hold, order: 1, type: custom, command: sh, args: ['-c', '${script}'] }`
    const plan = `target: null://x/\ndistributed:\n  barrier_sync: { agent_barrier_timeout: 30s }\n  stages: [${stage}]\n`
    const submitted = await cluster.submit(plan, ['--peer', 'host1:4001', '--agents', '3'], on(0))
    await cluster.until('all are at work', () => cluster.of('stage.started').length === 3, WAIT_MS)
    // A submitter would keep the nodes from ending.
    submitted.kill('SIGKILL')
    const leader = cluster.of('leader.elected').at(-1)?.leader
    const victim = network.host(leader === 'h3' ? 1 : 2)
    await letGo(cluster, victim.name)
    await untilWaiting(cluster, [victim.name], 1, WAIT_MS)
    network.isolate(victim, 'in')
    await Promise.all([letGo(cluster, ...names), sleep(OUTAGE_MS)])
    network.heal()
    for (const [name, node] of cluster.peers) expect((await node.ended).code, name).toBe(0)
  },
  2 * WAIT_MS,
)
