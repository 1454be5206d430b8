/** Runs one plan on several hosts, with a good or bad network, and checks the result. */

import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { generateSecret } from '../../src/mesh/mod.ts'
import { Cluster, type LoggedEvent, type Runtime } from '../e2e/cluster.ts'
import { HELD, heldPlan, hold, letGo, untilWaiting } from '../e2e/plans.ts'
import { type Family, type Host, HostNetwork } from './netns.ts'

const PORT = 4001
const STAGES = 5
/** Long, because bad networks are slow. */
const WAIT_MS = 60_000

export interface Variant {
  readonly name: string
  readonly family: Family
  readonly discovery: 'join' | 'mdns'
  /** Default: true. */
  readonly hasDefaultRoute?: boolean
  /** The hosts listen on all interfaces, and only a second one, with this many subnets, connects them. */
  readonly secondSubnets?: number
  /** Share of lost packets at each host, 0 to 1. */
  readonly loss?: number
  /** What each host can send, Mbit/s. */
  readonly rate?: number
  /** One-way delay, ms; up to a quarter more at random. */
  readonly delayMs?: number
  /** Each host has a second address that no other host reaches, listed before or after the good one. */
  readonly unreachable?: 'first' | 'last'
}

/** The ways in which hosts meet, on addresses of each kind. */
export const meetings: readonly Variant[] = [
  { name: 'public IPv4', family: 'public ipv4', discovery: 'join' },
  { name: 'global IPv6', family: 'global ipv6', discovery: 'join' },
  { name: 'mDNS, public IPv4', family: 'public ipv4', discovery: 'mdns', hasDefaultRoute: false },
  { name: 'mDNS, global IPv6', family: 'global ipv6', discovery: 'mdns', hasDefaultRoute: false },
  { name: 'mDNS, eth1', family: 'public ipv4', discovery: 'mdns', secondSubnets: 20 },
  { name: 'mDNS, eth1, IPv6', family: 'global ipv6', discovery: 'mdns', secondSubnets: 20 },
]

export const variants: readonly Variant[] = [
  { name: 'clean', family: 'ipv4', discovery: 'join' },
  { name: 'clean, IPv6', family: 'ipv6', discovery: 'join' },
  { name: 'multicast DNS', family: 'ipv4', discovery: 'mdns' },
  ...meetings,
  { name: 'bad address first', family: 'ipv4', discovery: 'join', unreachable: 'first' },
  { name: 'bad address last', family: 'ipv4', discovery: 'join', unreachable: 'last' },
  { name: '2 % loss', family: 'ipv4', discovery: 'join', loss: 0.02 },
  { name: '20 % loss', family: 'ipv4', discovery: 'join', loss: 0.2 },
  { name: '5 Mbit/s', family: 'ipv4', discovery: 'join', rate: 5 },
  { name: '40 ms away', family: 'ipv4', discovery: 'join', delayMs: 20 },
  { name: 'all of it, IPv6', family: 'ipv6', discovery: 'join', loss: 0.02, rate: 10, delayMs: 10 },
]

export interface Outcome {
  /** From the start of the first process until all peers know each other and a leader, ms. */
  readonly metMs: number
  /** Time between the first and the last start of each stage, ms, on the clock that the hosts share here. */
  readonly spreadsMs: readonly number[]
  /** Time from the last ready member to the last release at each barrier, ms. */
  readonly barriersMs: readonly number[]
}

/** Throws if the plan doesn't complete, if decisions differ, or if a peer wasn't in step. */
export async function runVariant(variant: Variant, count: number, runtimes: readonly Runtime[]): Promise<Outcome> {
  const { family, hasDefaultRoute = true, secondSubnets } = variant
  await using network = HostNetwork.create({ hosts: count, family, hasDefaultRoute })
  await using cluster = await openCluster()
  if (secondSubnets !== undefined) {
    network.addStorageNetwork(secondSubnets)
    for (const host of network.hosts) network.separate(host)
  }
  network.setLoss(variant.loss ?? 0)
  if (variant.rate !== undefined) network.setRate(variant.rate)
  if (variant.delayMs !== undefined) {
    await network.delay({ delayMs: variant.delayMs, jitterMs: variant.delayMs / 4, port: PORT })
  }
  const began = performance.now()
  const names = await startPeers({ cluster, network, variant, runtimes })
  await cluster.met(names, WAIT_MS)
  const metMs = performance.now() - began
  await completePlan(cluster, network, names, variant.discovery)
  await checkEnd(cluster, names)
  return { metMs, spreadsMs: spreads(cluster, names), barriersMs: barriers(cluster, names) }
}

/** A folder that contains the secret of a private mesh. */
export async function openCluster(): Promise<Cluster> {
  const cluster = await Cluster.create()
  await writeFile(secretOf(cluster), generateSecret(), { mode: 0o600 })
  return cluster
}

function secretOf(cluster: Cluster): string {
  return path.join(cluster.folder, 'run.key')
}

export interface Start {
  readonly cluster: Cluster
  readonly network: HostNetwork
  readonly variant: Variant
  readonly runtimes: readonly Runtime[]
}

/** Starts a peer on each host, with the name of the host. */
export async function startPeers(start: Start): Promise<string[]> {
  const { network, runtimes } = start
  await Promise.all(network.hosts.map((host, at) => startPeer(start, host, runtimes[at % runtimes.length] ?? 'node')))
  return network.hosts.map(({ name }) => name)
}

/** Starts a peer in the same way as an operator would there. */
async function startPeer({ cluster, network, variant }: Start, host: Host, runtime: Runtime): Promise<void> {
  // A separate temp folder: as on separate hosts, peers can't find each other through files.
  const temp = path.join(cluster.folder, `tmp-${host.name}`)
  await mkdir(temp)
  const first = network.host(0)
  const join = variant.discovery === 'join' && host !== first ? ['--join', `${first.prefix}/tcp/${PORT}`] : []
  const listen = listenAddresses(network, host, variant).flatMap((prefix) => ['--listen', `${prefix}/tcp/${PORT}`])
  cluster.start(host.name, {
    runtime,
    prefix: inside(host),
    env: { TMPDIR: temp },
    mdns: variant.discovery === 'mdns',
    args: ['--once', '--secret-file', secretOf(cluster), ...listen, ...join],
  })
}

function listenAddresses(network: HostNetwork, host: Host, { unreachable, secondSubnets }: Variant): string[] {
  if (secondSubnets !== undefined) return ['/ip4/0.0.0.0', '/ip6/::']
  if (unreachable === undefined) return [host.prefix]
  const address = host.address.replace('10.77.', '10.78.')
  network.addUnreachable(host, address)
  return unreachable === 'first' ? [`/ip4/${address}`, host.prefix] : [host.prefix, `/ip4/${address}`]
}

/** Submits the plan from another machine, to a host that isn't the one that all others joined. */
export async function completePlan(
  cluster: Cluster,
  network: HostNetwork,
  names: readonly string[],
  discovery: Variant['discovery'] = 'join',
): Promise<void> {
  const slow = names[1] ?? ''
  await hold(cluster, slow)
  const asked = network.host(network.hosts.length - 1)
  const peer = discovery === 'join' ? ['--peer', `${asked.prefix}/tcp/${PORT}`] : []
  const submit = await cluster.submit(
    heldPlan(cluster, { policy: 'all_or_nothing' }),
    ['--agents', String(names.length), '--secret-file', secretOf(cluster), ...peer],
    { prefix: inside(network.hub), env: { TMPDIR: cluster.folder }, mdns: discovery === 'mdns' },
  )
  const early = submit.ended.then(({ code }) => {
    if (code !== 0) throw new Error(`The submitter ended with ${code}: ${submit.stderr}`)
  })
  const others = names.filter((name) => name !== slow)
  await Promise.race([early, untilWaiting(cluster, others, HELD, WAIT_MS)])
  await letGo(cluster, slow)
  await Promise.race([early, cluster.until('all have finished', () => finished(cluster, names), WAIT_MS)])
  await early
}

function finished(cluster: Cluster, names: readonly string[]): boolean {
  return names.every((name) => cluster.of('run.finished', name).length > 0)
}

/** Throws if decisions differ, or if a peer wasn't in step. */
export async function checkEnd(cluster: Cluster, names: readonly string[]): Promise<void> {
  const wanted = JSON.stringify(await cluster.decisions())
  for (const name of names) {
    const { code } = await cluster.ended(name)
    if (code !== 0) throw new Error(`${name} ended with ${code}\n${cluster.timeline()}`)
    const got = JSON.stringify(await cluster.decisions(name))
    if (got !== wanted) throw new Error(`The decisions of ${name} differ:\n${got}\n${wanted}`)
  }
  for (let sequence = 1; sequence < STAGES; sequence += 1) {
    const lastDone = Math.max(...times(cluster, 'stage.finished', names, sequence))
    const firstReleased = Math.min(...times(cluster, 'barrier.released', names, sequence))
    const firstStarted = Math.min(...times(cluster, 'stage.started', names, sequence + 1))
    if (firstReleased < lastDone) throw new Error(`Barrier ${sequence} was released before all were done`)
    if (firstStarted < firstReleased) throw new Error(`Stage ${sequence + 1} started before its release`)
  }
}

function spreads(cluster: Cluster, names: readonly string[]): number[] {
  return Array.from({ length: STAGES }, (_, at) => {
    const starts = names.map((name) => Number(eventOf(cluster, 'stage.started', name, at + 1).ownAt))
    return Math.max(...starts) - Math.min(...starts)
  })
}

function barriers(cluster: Cluster, names: readonly string[]): number[] {
  return Array.from({ length: STAGES }, (_, at) => {
    const ready = Math.max(...times(cluster, 'barrier.waiting', names, at + 1))
    return Math.max(...times(cluster, 'barrier.released', names, at + 1)) - ready
  })
}

/** When each peer logged the event, on the clock that all processes of this machine share, ms. */
function times(cluster: Cluster, event: string, names: readonly string[], sequence: number): number[] {
  return names.map((name) => eventOf(cluster, event, name, sequence).time)
}

function eventOf(cluster: Cluster, event: string, name: string, sequence: number): LoggedEvent {
  const found = cluster.of(event, name).find((one) => one.sequence === sequence)
  if (found === undefined) throw new Error(`${name} never logged ${event} of ${sequence}\n${cluster.timeline()}`)
  return found
}

function inside(host: Host): string[] {
  return ['ip', 'netns', 'exec', host.namespace]
}
