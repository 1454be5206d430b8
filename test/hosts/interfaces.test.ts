/** `--interfaces` between real network namespaces, whose clients have two narrow cards. */

import { readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/criteria/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { linksOf } from '../../src/work/results/evidence.ts'
import { hasDeno, namedKey } from '../e2e/cluster.ts'
import { whyNoNamespaces } from './netns.ts'
import {
  adviceIn,
  BOTH,
  countersOf,
  LOAD,
  MBIT,
  type Ran,
  rateOf,
  shell,
  stageOf,
  summaryOf,
  twoCards,
} from './two-cards.ts'
import { PORTS } from './two-cards-bucket.ts'

const OPS = ['put', 'get'] as const
const COUNTERS = { put: 'sentBytes', get: 'receivedBytes' } as const
/** The most data that one card can carry, in bytes per second: a packet of 1,514 bytes has 1,448. IPv6 and TLS need more headers. */
const ONE_CARD = ((MBIT * 1e6) / 8) * (1448 / 1514)

/** Each agent has at least 1.8 times the rate of one card, and its cards have each carried half of its data. */
function expectBothFull(summary: RunSummary): void {
  for (const op of OPS) {
    for (const { network, ops, seconds } of stageOf(summary, op).agents) {
      const data = sum(ops, ({ bytes }) => bytes)
      expect(data / seconds / ONE_CARD, op).toBeGreaterThan(1.8)
      expect(network?.links?.map((link) => link.interface)).toEqual(['eth0', 'eth1'])
      for (const link of linksOf(network))
        expect(Math.abs((link[COUNTERS[op]] ?? 0) / data - 0.53), op).toBeLessThan(0.08)
      expect(sum(ops, ({ errors }) => errors)).toBe(0)
    }
  }
}

describe.skipIf(whyNoNamespaces() !== null)('two network cards', { timeout: 180_000 }, () => {
  it("carry twice as much as one, their figures are the kernel's, and a comparison names them", async () => {
    await using site = await twoCards()
    await site.takeAdvice()
    const one = await site.run(LOAD)
    const before = ['eth0', 'eth1'].map((card) => countersOf(site.client, card))
    const both = await site.run(`${LOAD} ${BOTH}`)
    const summary = summaryOf(both)

    expectBothFull(summary)
    for (const op of OPS) expect(rateOf(summary, op) / rateOf(summaryOf(one), op)).toBeGreaterThan(1.8)
    for (const [at, card] of ['eth0', 'eth1'].entries()) {
      const links = summary.stages.flatMap(({ agents }) => linksOf(agents[0]?.network))
      for (const counter of Object.values(COUNTERS)) {
        const told = sum(links, (link) => (link.interface === card ? (link[counter] ?? 0) : 0))
        expect(told / (countersOf(site.client, card)[counter] - (before[at]?.[counter] ?? 0))).toBeCloseTo(1, 1)
      }
    }

    const folders = [one, both].map(({ out }) => path.join(out, readdirSync(out)[0] ?? ''))
    const compared = site.cluster.command(['report', '--compare', ...folders])
    await compared.ended
    expect(compared.stdout, compared.stderr).toMatch(/interfaces.*eth1/)
  })

  it('work with TLS, several endpoints and several threads', async () => {
    await using site = await twoCards()
    await site.takeAdvice()
    const at = (scheme: string, port: number): string => `${scheme}://${site.server}:${port}`

    expectBothFull(summaryOf(await site.run(`${LOAD} ${BOTH} --endpoint ${at('https', PORTS.tls)} --insecure`)))

    const gateways = `${at('http', PORTS.first)},${at('http', PORTS.second)}`
    const summary = summaryOf(await site.run(`${LOAD} ${BOTH} --endpoint ${gateways} --set threads=4`))
    expectBothFull(summary)
    expect(stageOf(summary, 'get').endpoints.map(({ ops }) => ops > 0)).toEqual([true, true])
  })

  it('work without rules if each has an endpoint in a subnet of its own', async () => {
    await using site = await twoCards()
    shell(site.net.hub, 'ip link set second0 nomaster; ip address add 10.79.0.254/24 dev second0')
    shell(site.client, 'ip address flush dev eth1; ip address add 10.79.0.1/24 dev eth1')
    const [near, far] = [site.server, '10.79.0.254'].map((host) => `http://${host}:${PORTS.first}`)

    const refused = await site.run(`${LOAD} ${BOTH} --endpoint ${near}`)
    expect([refused.code, refused.printed]).toEqual([1, expect.stringContaining('Add an endpoint in 10.79.0.0/24')])
    expectBothFull(summaryOf(await site.run(`${LOAD} ${BOTH} --endpoint ${near},${far}`)))
  })

  it('work through a proxy, whose routes are the ones that count', async () => {
    await using site = await twoCards()
    const line = `${LOAD} ${BOTH} --endpoint http://behind.test:9000 --proxy`
    const env = { http_proxy: `http://${site.server}:${PORTS.proxy}`, no_proxy: '' }

    await site.takeAdvice(line, { env })
    expectBothFull(summaryOf(await site.run(line, { env })))
  })

  it('work with a name that has a dead address, and one of the other IP version', async () => {
    await using site = await twoCards()
    site.name('store.test', ['10.77.0.200', site.server, 'fd77::fe'])
    shell(site.client, 'ip address add fd77::1/64 dev eth0 nodad')
    const line = `${LOAD} ${BOTH} --endpoint http://store.test:9000 --warmup 1s`

    await site.takeAdvice(line)
    const summary = summaryOf(await site.run(line))
    expectBothFull(summary)
    expect(stageOf(summary, 'get').agents[0]?.retries).toBeUndefined()
    // A connection that waited for the dead address would take 3 s.
    expect(summary.events?.filter(({ ms }) => (ms ?? 0) > 2000) ?? []).toEqual([])
  })

  it('work with IPv6', async () => {
    await using site = await twoCards(1, 'ipv6')
    expect(adviceIn(await site.takeAdvice())).toMatch(/^ip -6 route replace fd77::\/64 dev eth\d table/)
    expectBothFull(summaryOf(await site.run(`${LOAD} ${BOTH}`)))
  })

  it.skipIf(!hasDeno)('work on Deno, with TLS', async () => {
    await using site = await twoCards()
    const line = `${LOAD} ${BOTH} --endpoint https://${site.server}:${PORTS.tls} --insecure`
    const options = { runtime: 'deno', env: { NODE_OPTIONS: '' } } as const

    await site.takeAdvice(line, options)
    expectBothFull(summaryOf(await site.run(line, options)))
  })

  it('work behind a router', async () => {
    await using site = await twoCards()
    shell(site.net.hub, 'ip address add 10.78.0.1/32 dev lo')
    shell(site.client, `ip route replace default via ${site.server} dev eth0`)
    const line = `${LOAD} ${BOTH} --endpoint http://10.78.0.1:9000`

    expect(adviceIn(await site.takeAdvice(line))).toContain('ip route replace default via 10.77.0.254 dev eth1')
    expectBothFull(summaryOf(await site.run(line)))
  })

  it('work on several hosts, of which one has its own list', async () => {
    await using site = await twoCards(2)
    const { cluster, net } = site
    const advice = adviceIn(await site.takeAdvice())
    shell(net.host(1), advice.replaceAll('10.77.0.101', '10.77.0.102'))

    for (const host of net.hosts) {
      const args = [
        '--listen',
        `${host.address}:4001`,
        '--join',
        'host1:4001',
        '--allow',
        's3://bucket/',
        ...namedKey(),
      ]
      cluster.start(host.name, site.on(host, { args }))
    }
    await cluster.met()
    const plan = `target: s3://bucket/dir/
interfaces: [eth7]
concurrency: 20
duration: 7s
distributed: { agents: [{ id: h1, interfaces: [eth0, eth1] }, { id: h2, interfaces: [eth1, eth0] }] }
stages:
  - { name: fill, type: prepare, ensure_objects: [{ base_uri: d/, count: 8, size: 64KiB }] }
  - { name: put, type: execute, workload: [{ op: put, path: new/, size: 64KiB }] }
  - { name: get, type: execute, workload: [{ op: get, path: "d/*" }] }`
    const submitted = await cluster.submit(plan, ['--peer', 'host1:4001', ...namedKey()], site.on(net.hub))
    expect((await submitted.ended).code, cluster.timeline()).toBe(0)

    const summary = (await cluster.summary()) as unknown as RunSummary
    expect(stageOf(summary, 'get').agents).toHaveLength(2)
    expectBothFull(summary)
    expect(submitted.stdout.replace(/\s+/g, ' ')).toMatch(/the link of .*\(eth0\+eth1, 0.04 Gb\/s\)/)
  })

  it('are kept by a resume, and used by a replay and a profile', async () => {
    await using site = await twoCards()
    const { folder } = site.cluster
    await site.takeAdvice()
    const usedIn = (ran: Ran) => {
      const { stages, answers } = summaryOf(ran)
      const measured = stages.filter(({ sequence, ops }) => answers[0]?.sequences.includes(sequence) && ops.length > 0)
      return measured.flatMap(({ agents }) => agents[0]?.network?.interface ?? [])
    }
    const folderOf = ({ out }: Ran): string => path.join(out, readdirSync(out)[0] ?? '')
    writeFileSync(
      path.join(folder, 'plan.yaml'),
      `target: s3://bucket/dir/
op_log: true
stages:
  - { name: stop, type: custom, command: test, args: [-e, ${folder}/go] }
  - { name: put, type: execute, duration: 1s, concurrency: 4, workload: [{ op: put, path: new/, size: 16KiB }] }`,
    )
    const stopped = await site.run(`run plan.yaml ${BOTH}`)
    writeFileSync(path.join(folder, 'go'), '')
    const resumed = await site.run(`run --resume ${folderOf(stopped)}`)
    expect(usedIn(resumed)).toEqual(['eth0+eth1'])

    const replay = `replay ${folderOf(resumed)} --target s3://bucket/again/ ${BOTH}`
    const profile = `profile s3://bucket/ --time 2s --size 4MiB --block-size 64k --only sequential-read ${BOTH}`
    for (const line of [replay, `${replay} --existing`, profile])
      expect(usedIn(await site.run(line)), line).toEqual(['eth0+eth1'])
  })

  it('are refused if only the routes are right, and the advice also mends what the server has learned', async () => {
    await using site = await twoCards()
    const advice = adviceIn(await site.run(`${LOAD} ${BOTH}`)).split('\n')
    shell(site.client, advice.filter((command) => command.includes(' table ')).join('\n'))
    const [mac] = shell(site.client, 'cat /sys/class/net/eth0/address').split('\n')
    shell(site.net.hub, `ip neigh replace 10.77.0.101 lladdr ${mac} dev br0 nud stale`)

    expect((await site.takeAdvice()).printed).toMatch(/Responses to eth\d \(\S+\) may arrive through eth\d/)
    expectBothFull(summaryOf(await site.run(`${LOAD} ${BOTH}`)))
  })

  it('are refused before the first stage if they cannot be used', async () => {
    await using site = await twoCards()
    await site.takeAdvice()
    shell(site.client, 'ip link add spare type veth peer name bare; ip link add off type veth peer name off2')
    shell(site.client, 'ip link set spare up; ip link set bare up; ip address add fd99::1/64 dev spare nodad')
    writeFileSync(
      path.join(site.cluster.folder, 'plan.yaml'),
      `target: s3://bucket/dir/
stages:
  - { name: first, type: custom, command: touch, args: [${site.cluster.folder}/begun] }
  - { name: put, type: execute, duration: 1s, workload: [{ op: put, path: new/, size: 1KiB }] }`,
    )
    const refusal = async (flags: string): Promise<string> => {
      const { code, printed } = await site.run(`run plan.yaml ${flags}`)
      expect(code, printed).toBe(1)
      expect(readdirSync(site.cluster.folder)).not.toContain('begun')
      return printed
    }

    expect(await refusal('--interfaces eth0,eth9')).toMatch(
      /no network interface eth9\. These are up and have an address: lo, eth0, eth1, spare/,
    )
    expect(await refusal('--interfaces eth0,off')).toContain('The network interface off is down')
    expect(await refusal('--interfaces eth0,spare')).toMatch(
      /spare has no IPv4 address, which 10.77.0.254 needs\. These are up and have one: lo, eth0, eth1/,
    )
    expect(await refusal(`${BOTH} --endpoint http://127.0.0.1:9000`)).toContain('127.0.0.1 is on this host')

    shell(site.net.hub, 'ip route add blackhole 10.77.0.101')
    expect(await refusal(BOTH)).toContain('10.77.0.254 takes connections from eth0, but not from eth1 (no answer)')
  })
})
