/**
 * Findings of real runs between two hosts, with a narrowed link or a server that has little CPU time. The counters are real. A veth has no
 * speed, so the test plants that of the narrowed link.
 */

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { type RunSummary, readingIn } from '../../src/criteria/mod.ts'
import { overviewOf, readShownMachines, renderPhases } from '../../src/report/mod.ts'
import type { Finding } from '../../src/results/mod.ts'
import { startBucketProcess } from '../bucket/process.ts'
import { hasExporter } from '../cli/launch/servers/real-servers.ts'
import { Cluster } from '../e2e/cluster.ts'
import { knownEnv } from '../explanations/known.ts'
import { cpuGroup } from './cpu-group.ts'
import { HostNetwork, whyNoNamespaces } from './netns.ts'

const [BUCKET_PORT, EXPORTER_PORT] = [9000, 9100]
const NARROW_MBIT = 10
const GETS = 's3://bucket/data/ get --existing'
const PUTS = 's3://bucket/new/ put --size 64k'

interface Ran {
  readonly codes: readonly string[]
  /** Of each step. */
  readonly rates: readonly number[]
  /** The results, as a terminal shows them. */
  readonly printed: string
}

/** h1 is the client, and h2 the server. */
async function twoHosts(cpuMs = 0) {
  const stack = new AsyncDisposableStack()
  const net = stack.use(HostNetwork.create({ hosts: 2 }))
  const cluster = stack.use(await Cluster.create())
  const [client, server] = [net.host(0), net.host(1)]

  const serve = async (program: string, args: readonly string[]): Promise<ChildProcess> => {
    const child = net.spawn(server, program, args, { stdio: ['ignore', 'ignore', 'pipe'] })
    await new Promise((resolve, reject) => {
      child.stderr?.on('data', (text) => /Listening/.test(text) && resolve(null))
      child.once('exit', () => reject(new Error(`${program} has ended`)))
    })
    return child
  }
  const { child: bucket } = await startBucketProcess(
    { address: '0.0.0.0', ports: [BUCKET_PORT], habit: { is: 'working', cpuMs } },
    (...args) => net.spawn(server, process.execPath, args),
  )

  /** All hosts share this machine's CPUs, so the exporter leaves them out. */
  const exportLink = async (mbit: number): Promise<string> => {
    const folder = path.join(cluster.folder, 'sys/class/net/eth0')
    mkdirSync(folder, { recursive: true })
    const card = { speed: mbit, ifindex: 2, iflink: 2, type: 1, addr_assign_type: 0 }
    for (const [name, value] of Object.entries(card)) writeFileSync(path.join(folder, name), `${value}\n`)

    const collectors = ['disable-defaults', 'netdev', 'netclass', 'stat', 'time'].map((name) => `--collector.${name}`)
    await serve('prometheus-node-exporter', [`--path.sysfs=${cluster.folder}/sys`, ...collectors])
    return `--servers http://${server.address}:${EXPORTER_PORT}/metrics`
  }

  const load = async (line: string, linkMbps?: number): Promise<Ran> => {
    const env = knownEnv(linkMbps === undefined ? {} : { linkMbps }, BUCKET_PORT, server.address)
    const prefix = ['ip', 'netns', 'exec', client.namespace]
    const run = cluster.command(`load ${line} --duration 6s --json`.split(' '), { env, prefix })
    expect((await run.ended).code, run.stderr).toBe(0)

    const { summary, findings, results }: { summary: RunSummary; findings: Finding[]; results: string } = JSON.parse(
      run.stdout,
    )
    const machines = await readShownMachines(path.resolve(cluster.folder, results), summary)
    return {
      codes: findings.flatMap(({ limits }) => limits.map(({ code }) => code)),
      rates: summary.answers.flatMap(({ points }) =>
        points.map(({ metrics }) => readingIn(metrics, 'ops')?.value ?? 0),
      ),
      printed: renderPhases(summary, overviewOf(summary, false, machines), {}),
    }
  }
  return { net, client, server, bucket, exportLink, load, [Symbol.asyncDispose]: () => stack.disposeAsync() }
}

const bestOf = ({ rates }: Ran): number => Math.max(...rates)

describe.skipIf(whyNoNamespaces() !== null || !hasExporter)('the finding', { timeout: 600_000 }, () => {
  it("names a client's narrow link, and a faster one helps", async () => {
    await using hosts = await twoHosts()
    hosts.net.setRate(NARROW_MBIT, [hosts.client])
    const before = await hosts.load(`${PUTS} --concurrency 3`, NARROW_MBIT)
    expect(before.codes).toEqual(['client_link'])
    expect(before.printed).toContain('Limit: the link of the client (eth0, 0.01 Gb/s). Use more hosts or faster links.')

    hosts.net.setRate(4 * NARROW_MBIT, [hosts.client])
    expect(bestOf(await hosts.load(`${PUTS} --concurrency 3`, 4 * NARROW_MBIT))).toBeGreaterThan(2 * bestOf(before))
  })

  it("names a server's narrow link only with --servers, and more depth or more clients don't help", async () => {
    await using hosts = await twoHosts()
    hosts.net.setRate(NARROW_MBIT, [hosts.server])
    const before = await hosts.load(`${GETS} --concurrency 3 ${await hosts.exportLink(NARROW_MBIT)}`)
    expect(before.codes, before.printed).toEqual(['server_link'])
    expect(before.printed).toMatch(/Limit: the link of \S+ \(eth0 sent \d+ % .*More depth or more clients won't help/)

    const more = await hosts.load(`${GETS} --concurrency 6 --agents 2`)
    expect(bestOf(more)).toBeLessThan(1.25 * bestOf(before))
    expect(more.codes).toEqual(['unknown'])
  })

  it("names the storage if its server has little CPU time. More depth doesn't help, and more CPU time does", async () => {
    await using hosts = await twoHosts(2)
    const group = cpuGroup(4000)
    group.add(hosts.bucket.pid ?? 0)
    try {
      const before = await hosts.load(`${GETS} --concurrency 2,8 ${await hosts.exportLink(10_000)}`)
      expect(before.codes, before.printed).toEqual(['storage'])
      expect(before.printed).toMatch(/More depth (won't help|mostly adds latency)/)
      expect(bestOf(await hosts.load(`${GETS} --concurrency 16`))).toBeLessThan(1.5 * bestOf(before))

      group.allow(20_000)
      expect(bestOf(await hosts.load(`${GETS} --concurrency 8`))).toBeGreaterThan(2 * bestOf(before))
    } finally {
      hosts.bucket.kill()
      await once(hosts.bucket, 'exit')
      group.remove()
    }
  })
})
