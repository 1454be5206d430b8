/** Clients with two narrow network cards, eth0 and eth1, in the subnet of a bucket. */

import { execFileSync } from 'node:child_process'
import { appendFileSync, globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect } from 'vitest'
import type { RunSummary, StageSummary } from '../../src/criteria/mod.ts'
import { columnsByInterface } from '../../src/work/machines/proc.ts'
import { startBucketProcess } from '../bucket/process.ts'
import { Cluster, type PeerOptions } from '../e2e/cluster.ts'
import { knownEnv } from '../explanations/known.ts'
import { makeAuthority } from '../io/stores/store-servers.ts'
import { type Family, type Host, HostNetwork } from './netns.ts'
import { PORTS } from './two-cards-bucket.ts'

export const MBIT = 20
export const BOTH = '--interfaces eth0,eth1'
/**
 * A phase is long enough that a slow start hardly counts. Each card has 270 ms of work queued, so it stays full while a process waits
 * for a CPU. Nothing is read back, so that all traffic is that of the phases.
 */
export const LOAD = 'load s3://bucket/dir/ put get --size 64k --concurrency 20 --duration 7s --set check_puts=false'

export interface Ran {
  readonly code: number | null
  /** All that the terminal shows, in one line. */
  readonly printed: string
  readonly stderr: string
  /** The result folder. */
  readonly out: string
}

/** Runs a line of the shell on a host, and returns its output. */
export function shell({ namespace }: Host, line: string): string {
  return execFileSync('ip', ['netns', 'exec', namespace, 'sh', '-ec', line], { encoding: 'utf8' })
}

/** The bytes that a card has received and sent so far. */
export function countersOf(host: Host, card: string): { receivedBytes: number; sentBytes: number } {
  const columns = columnsByInterface(shell(host, 'cat /proc/net/dev')).get(card) ?? []
  return { receivedBytes: Number(columns[0]), sentBytes: Number(columns[8]) }
}

/** Returns the commands that a refusal advises. */
export function adviceIn({ printed }: Ran): string {
  const command = /(?:ip (?:-6 )?(?:route|rule) .*? table \d+|sysctl -w \S+=1|ip neigh flush dev \w+)/g
  return (printed.match(command) ?? expect.fail(printed)).join('\n')
}

export const stageOf = ({ stages }: RunSummary, op: 'get' | 'put'): StageSummary =>
  stages.findLast(({ type, ops }) => type === 'execute' && ops.some((one) => one.op === op)) ?? expect.fail(`no ${op}`)

/** Bytes per second. */
export function rateOf(summary: RunSummary, op: 'get' | 'put'): number {
  const { ops, seconds } = stageOf(summary, op)
  return ops.reduce((sum, { bytes }) => sum + bytes, 0) / seconds
}

export async function twoCards(clients = 1, family: Family = 'ipv4') {
  await using stack = new AsyncDisposableStack()
  const net = stack.use(HostNetwork.create({ hosts: clients, family }))
  const cluster = stack.use(await Cluster.create())
  const { hub } = net
  const narrow = (device: string): string =>
    `tc qdisc add dev ${device} root tbf rate ${MBIT}mbit burst 64kb latency 400ms`

  // BBR paces short transfers below the speed of a narrow link. Reno is allowed in every namespace.
  for (const host of [hub, ...net.hosts]) shell(host, 'sysctl -w net.ipv4.tcp_congestion_control=reno')
  for (const [at, host] of net.hosts.entries()) {
    const address = `${net.addressIn(77, 101 + at)}/${family === 'ipv4' ? '24' : '64 nodad'}`
    shell(hub, `ip link add second${at} type veth peer name eth1 netns ${host.namespace}`)
    shell(hub, `ip link set second${at} master br0 up; ${narrow(`veth${at}`)}; ${narrow(`second${at}`)}`)
    shell(host, `ip address add dev eth1 ${address}; ip link set eth1 up; ${narrow('eth0')}; ${narrow('eth1')}`)
  }

  const script = fileURLToPath(new URL('two-cards-bucket.ts', import.meta.url))
  await startBucketProcess({}, () =>
    net.spawn(hub, process.execPath, [script, makeAuthority()], { stdio: ['ignore', 'pipe', 'inherit'] }),
  )
  const server = family === 'ipv4' ? hub.address : `[${hub.address}]`
  const on = (host: Host, { env, ...options }: PeerOptions = {}): PeerOptions => ({
    ...options,
    env: { ...knownEnv({ linkMbps: MBIT }, PORTS.first, server), ...env },
    prefix: ['ip', 'netns', 'exec', host.namespace],
  })

  let runs = 0
  const run = async (line: string, options: PeerOptions = {}): Promise<Ran> => {
    const out = path.join(cluster.folder, `run-${++runs}`)
    const program = cluster.command([...line.split(' '), '--out', out], on(net.host(0), options))
    const { code } = await program.ended
    return { code, out, stderr: program.stderr, printed: `${program.stderr}\n${program.stdout}`.replace(/\s+/g, ' ') }
  }

  const held = stack.move()
  return {
    net,
    cluster,
    server,
    client: net.host(0),
    on,
    run,
    /** Gives the first client a name for these addresses. */
    name(name: string, addresses: readonly string[]): void {
      appendFileSync(`/etc/netns/${net.host(0).namespace}/hosts`, addresses.map((one) => `${one} ${name}\n`).join(''))
    },
    /** Runs a line that must be refused, and follows its advice. */
    async takeAdvice(line = `${LOAD} ${BOTH}`, options: PeerOptions = {}): Promise<Ran> {
      const refused = await run(line, options)
      expect(refused.code, refused.printed).toBe(1)
      shell(net.host(0), adviceIn(refused))
      return refused
    },
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  }
}

/** Returns a file of the result folder of a run that has succeeded. */
export function resultFile({ code, printed, out }: Ran, name: string): string {
  expect(code, printed).toBe(0)
  return readFileSync(globSync(`${out}/*/${name}`)[0] ?? expect.fail(printed), 'utf8')
}

export const summaryOf = (ran: Ran): RunSummary => JSON.parse(resultFile(ran, 'summary.json'))
