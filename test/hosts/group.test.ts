/** A group whose members are on different hosts, and know only the address of the first. */

import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster } from '../e2e/cluster.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const MEMBER = `
import { readFileSync } from 'node:fs'
import { joinGroup } from '${new URL('../../src/mod.ts', import.meta.url)}'
const [name, first] = process.argv.slice(2)
const listen = name === 'a' ? '0.0.0.0:4001' : undefined
const group = await joinGroup('nightly', { name, size: 3, peers: [first], listen, secret: readFileSync('key') })
await group.meet()
if (name === 'a') process.kill(process.pid, 'SIGKILL')
const { data, lost } = await group.meet(name.toUpperCase())
console.log(JSON.stringify({ data: Object.fromEntries(data), lost }))
await group.leave()
`

it.skipIf(whyNoNamespaces() !== null)(
  'the others continue if the member through which they have joined is killed',
  async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    await writeFile(path.join(cluster.folder, 'member.ts'), MEMBER)
    await cluster.command(['keygen', 'key']).ended
    const start = async (name: string, at: number) => {
      const env = { TMPDIR: path.join(cluster.folder, name) }
      await mkdir(env.TMPDIR)
      const prefix = ['ip', 'netns', 'exec', network.host(at).namespace]
      return cluster.command([name, `${network.host(0).address}:4001`], { script: 'member.ts', prefix, env })
    }
    const [, ...others] = await Promise.all(['a', 'b', 'c'].map(start))
    for (const member of others) {
      expect((await member.ended).code, member.stderr).toBe(0)
      expect(JSON.parse(member.stdout)).toEqual({ data: { b: 'B', c: 'C' }, lost: [{ name: 'a', reason: 'lost' }] })
    }
  },
  180_000,
)

it.skipIf(whyNoNamespaces() !== null)(
  'all hosts run the same `paceline meet` twice, and the one that it names listens',
  async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    await cluster.command(['keygen', 'key']).ended
    const script = async ({ name, namespace }: Host): Promise<void> => {
      const env = { TMPDIR: path.join(cluster.folder, name) }
      await mkdir(env.TMPDIR)
      for (const step of ['one', 'two']) {
        const args = [
          'meet',
          'nightly',
          '--size',
          '3',
          '--peer',
          'host1:4001',
          '--secret-file',
          'key',
          '--name',
          name,
          step,
        ]
        const call = cluster.command(args, { prefix: ['ip', 'netns', 'exec', namespace], env })
        expect((await call.ended).code, call.stderr).toBe(0)
        expect(JSON.parse(call.stdout)).toEqual({ h1: step, h2: step, h3: step })
      }
    }
    await Promise.all(network.hosts.map(script))
  },
  180_000,
)
