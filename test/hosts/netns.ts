/**
 * Several hosts on one machine: network namespaces on a bridge, each with its own address. Their network can be cut in one or both
 * directions, lose packets, and have limited bandwidth or a delay. Needs Linux, root, iproute2 and nftables.
 *
 *   await using net = HostNetwork.create({ hosts: 5 })
 *   net.spawn(net.host(0), process.execPath, ['src/cli/main.ts', 'node', ...], { stdio: 'pipe' })
 *   net.cut(net.host(0), net.host(1))       // what host 0 sends to host 1 is lost, not the other way round
 *   net.heal()
 */

import { type ChildProcess, type SpawnOptions, spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'

/**
 * How the addresses of each family begin. No packet leaves the namespaces, so they may use a public range. libp2p counts all of IPv4's
 * documentation ranges as private, but not 3fff::/20.
 */
const FAMILIES = {
  ipv4: { version: 4, start: '10' },
  ipv6: { version: 6, start: 'fd' },
  'public ipv4': { version: 4, start: '11' },
  'global ipv6': { version: 6, start: '3fff:' },
} as const

export type Family = keyof typeof FAMILIES

export interface Host {
  /** "h1", "h2", ...; for programs on the hosts also "host1", "host2", ... */
  readonly name: string
  readonly namespace: string
  readonly address: string
  /** The address in front of a port: "/ip4/10.77.0.1". */
  readonly prefix: string
}

export interface HostNetworkOptions {
  /** 1 to 200. */
  readonly hosts: number
  /** Default: `ipv4`, which is private, like `ipv6`. */
  readonly family?: Family
  /** Default: true. The route only leads to the bridge. */
  readonly hasDefaultRoute?: boolean
}

export interface DelayOptions {
  /** One way, ms. */
  readonly delayMs: number
  /** Random extra delay up to this, ms. */
  readonly jitterMs?: number
  /** Only connections to this port of the hosts are delayed. */
  readonly port: number
}

/** First port of the relay, which has one per host. */
const RELAY_PORT = 20_000
const TABLE = 'inet trouble'
/** Files here replace those in /etc inside a namespace. */
const NAMES = '/etc/netns'

/** Returns why namespaces can't be used here, or null if they can. */
export function whyNoNamespaces(): string | null {
  if (process.platform !== 'linux') return 'network namespaces need Linux'
  if (process.getuid?.() !== 0) return 'network namespaces need root'
  for (const tool of ['ip', 'nft', 'tc']) {
    if (spawnSync('sh', ['-c', `command -v ${tool}`]).status !== 0) return `"${tool}" is not installed`
  }
  const name = `pl${randomBytes(3).toString('hex')}-try`
  const made = spawnSync('ip', ['netns', 'add', name], { encoding: 'utf8' })
  if (made.status !== 0) return `no namespace can be made: ${made.stderr.trim()}`
  spawnSync('ip', ['netns', 'del', name])
  return null
}

export class HostNetwork implements AsyncDisposable {
  readonly hosts: readonly Host[]
  readonly family: Family
  readonly #isIp4: boolean
  readonly #hasDefaultRoute: boolean
  /** The namespace of the bridge; it has an address too: clients and the relay run there. */
  readonly hub: Host
  readonly #children = new Set<ChildProcess>()
  #relay: ChildProcess | undefined
  /** Cleans up even if the process ends early. */
  readonly #onExit = (): void => this.#remove()

  private constructor(options: HostNetworkOptions) {
    this.family = options.family ?? 'ipv4'
    this.#isIp4 = FAMILIES[this.family].version === 4
    this.#hasDefaultRoute = options.hasDefaultRoute ?? true
    const tag = `pl${randomBytes(3).toString('hex')}`
    this.hub = this.#describe('hub', `${tag}-hub`, 254)
    this.hosts = Array.from({ length: options.hosts }, (_, at) =>
      this.#describe(`h${at + 1}`, `${tag}-h${at + 1}`, at + 1),
    )
  }

  /** If a step fails, it cleans up and throws the tool's error message. */
  static create(options: HostNetworkOptions): HostNetwork {
    const net = new HostNetwork(options)
    process.once('exit', net.#onExit)
    try {
      net.#build()
    } catch (error) {
      net.#remove()
      throw error
    }
    return net
  }

  host(at: number): Host {
    const host = this.hosts[at]
    if (host === undefined) throw new Error(`There is no host ${at}`)
    return host
  }

  /** Starts a program on a host. Signals reach the program itself. It is killed at the end. */
  spawn(host: Host, program: string, args: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const child = spawn('ip', ['netns', 'exec', host.namespace, program, ...args], options)
    this.#children.add(child)
    child.once('exit', () => this.#children.delete(child))
    return child
  }

  /** Gives a host another IPv4 address that no other host can reach: packets to it are lost. */
  addUnreachable(host: Host, address: string): void {
    batch(host, [`addr add ${address}/24 dev eth0`])
    nft(host, `add rule ${TABLE} loss iifname != "lo" ip daddr ${address} drop`)
  }

  /** Returns the IP number `at` of a subnet, such as 10.77.0.1 or fd77::1. eth0 has the subnet 77. */
  addressIn(subnet: number, at: number): string {
    const { start } = FAMILIES[this.family]
    return this.#isIp4 ? `${start}.${subnet}.0.${at}` : `${start}${subnet}::${at.toString(16)}`
  }

  /** Gives all hosts a second network, eth1, with up to 20 subnets: 10.80.0.N, 10.81.0.N and so on, or those of another family. */
  addStorageNetwork(subnets: number): void {
    batch(this.hub, ['link add br1 type bridge forward_delay 0', 'link set br1 up'])
    for (const [at, host] of this.hosts.entries()) {
      batch(this.hub, [
        `link add storage${at} type veth peer name eth1 netns ${host.namespace}`,
        `link set storage${at} master br1 up`,
      ])
      const addresses = Array.from({ length: subnets }, (_, subnet) => this.addressIn(80 + subnet, at + 1))
      batch(host, [...addresses.map((address) => this.#addressStep({ address }, 'eth1')), 'link set eth1 up'])
    }
  }

  /** Drops all packets of one network interface, until `heal`. */
  unplug(host: Host, device: 'eth0' | 'eth1'): void {
    nft(host, `add rule ${TABLE} cuts iifname ${device} drop; add rule ${TABLE} leaving oifname ${device} drop`)
  }

  /** The hosts send jumbo frames on eth0, and the bridge drops them without a word. */
  loseLargePackets(): void {
    for (const host of this.hosts) batch(host, ['link set eth0 mtu 9000 gso_max_segs 1'])
  }

  /** Drops the IP packets of over `bytes` from and to this host without a word, until `heal`. */
  limitPackets(host: Host, bytes: number): void {
    const large = `meta length > ${bytes} drop`
    nft(host, `add rule ${TABLE} cuts iifname != "lo" ${large}; add rule ${TABLE} leaving oifname != "lo" ${large}`)
  }

  /** A firewall that rejects connections to this port, as firewalld does, until `heal`. `from`: only those of this host. */
  reject(host: Host, port: number, from?: Host): void {
    const source = from === undefined ? 'iifname != "lo"' : `ip saddr ${from.address}`
    nft(host, `add rule ${TABLE} cuts ${source} tcp dport ${port} reject with icmpx admin-prohibited`)
  }

  /** A firewall that resets the connections between two hosts to this port, old and new, as a closed port does, until `heal`. */
  reset(one: Host, other: Host, port: number): void {
    for (const [host, from] of [
      [one, other],
      [other, one],
    ] as const) {
      nft(host, `add rule ${TABLE} cuts ip saddr ${from.address} tcp dport ${port} reject with tcp reset`)
    }
  }

  /** The IP at the other end of each open TCP connection of a host. */
  connectedTo(host: Host): string[] {
    const lines = tool('ip', inside(host, 'ss', '-Htn', 'state', 'established'))
    return [...lines.matchAll(/(\S+):\d+ *$/gm)].map(([, ip = '']) => ip)
  }

  /**
   * Simulates a host that loses power and returns with the same address and nothing else. The unused host `by` takes
   * its place. IPv4 only.
   */
  reboot(host: Host, by: Host): Host {
    batch(host, ['link set eth0 down'])
    batch(by, [`addr del ${by.address}/24 dev eth0`, `addr add ${host.address}/24 dev eth0`])
    return { ...by, name: host.name, address: host.address, prefix: host.prefix }
  }

  /** Drops all packets from `from` to `to`. */
  cut(from: Host, to: Host): void {
    const saddr = this.#isIp4 ? 'ip saddr' : 'ip6 saddr'
    nft(to, `add rule ${TABLE} cuts ${saddr} ${from.address} drop`)
  }

  /** A firewall: drops new connections from other hosts to any port but this one. */
  admitOnly(host: Host, port: number): void {
    nft(host, `add rule ${TABLE} cuts iifname != "lo" tcp flags & (syn|ack) == syn tcp dport != ${port} drop`)
  }

  /** Cuts two groups of hosts off from each other, in both directions. */
  split(one: readonly Host[], other: readonly Host[]): void {
    for (const a of one) {
      for (const b of other) {
        this.cut(a, b)
        this.cut(b, a)
      }
    }
  }

  /** Cuts a host off from all other hosts, but not from the hub. */
  cutOff(host: Host): void {
    const ip = this.#isIp4 ? 'ip' : 'ip6'
    const others = `{ ${this.hosts.flatMap((one) => (one === host ? [] : one.address)).join(', ')} }`
    nft(host, `add rule ${TABLE} cuts ${ip} saddr ${others} drop; add rule ${TABLE} leaving ${ip} daddr ${others} drop`)
  }

  /** From now on, eth0 of this host doesn't reach other hosts that are separated, not even by multicast. It still reaches the hub. */
  separate(host: Host): void {
    batch(this.hub, [`link set veth${this.hosts.indexOf(host)} type bridge_slave isolated on`])
  }

  /** Drops everything that comes in, goes out, or both. */
  isolate(host: Host, direction: 'in' | 'out' | 'both' = 'both'): void {
    if (direction !== 'out') nft(host, `add rule ${TABLE} cuts iifname != "lo" drop`)
    if (direction !== 'in') nft(host, `add rule ${TABLE} leaving oifname != "lo" drop`)
  }

  /** Ends all cuts of one host, or of all. Loss, bandwidth and delay stay. */
  heal(host?: Host): void {
    for (const one of host === undefined ? this.hosts : [host]) {
      nft(one, `flush chain ${TABLE} cuts; flush chain ${TABLE} leaving`)
    }
  }

  /** Drops a random share (0 to 1) of the packets that arrive at each host. */
  setLoss(share: number, hosts: readonly Host[] = this.hosts): void {
    for (const host of hosts) {
      nft(host, `flush chain ${TABLE} loss`)
      const threshold = Math.round(share * 10_000)
      if (threshold > 0) {
        nft(host, `add rule ${TABLE} loss iifname != "lo" numgen random mod 10000 <= ${threshold - 1} drop`)
      }
    }
  }

  /** Limits what each host sends, in Mbit/s; null: no limit. */
  setRate(mbits: number | null, hosts: readonly Host[] = this.hosts): void {
    for (const host of hosts) {
      // Fails if there was no limit.
      if (mbits === null) spawnSync('ip', inside(host, 'tc', 'qdisc', 'del', 'dev', 'eth0', 'root'))
      else {
        const shape = ['tbf', 'rate', `${mbits}mbit`, 'burst', '64kb', 'latency', '200ms']
        tool('ip', inside(host, 'tc', 'qdisc', 'replace', 'dev', 'eth0', 'root', ...shape))
      }
    }
  }

  /**
   * Sends new connections between hosts through a relay that delays the bytes, because many machines lack the kernel's
   * netem. To each peer, all others then seem to connect from the relay's address.
   */
  async delay({ delayMs, jitterMs = 0, port }: DelayOptions): Promise<void> {
    const routes = this.hosts.map(({ address }, at) => ({ listen: RELAY_PORT + at, host: address, port }))
    const relay = path.join(import.meta.dirname ?? 'test/hosts', 'relay.ts')
    const options = JSON.stringify({ address: this.hub.address, delayMs, jitterMs, routes })
    const child = this.spawn(this.hub, process.execPath, [relay, options], { stdio: ['ignore', 'pipe', 'inherit'] })
    this.#relay = child
    if (child.stdout !== null) await Promise.race([once(child.stdout, 'data'), failedExit(child)])
    const [table, daddr] = this.#isIp4 ? ['ip nat', 'ip daddr'] : ['ip6 nat', 'ip6 daddr']
    for (const host of this.hosts) {
      const rules = [`add table ${table}`, `add chain ${table} out { type nat hook output priority -100; }`]
      for (const [at, other] of this.hosts.entries()) {
        if (other === host) continue
        const relayed = `${bracketed(this.hub.address)}:${RELAY_PORT + at}`
        rules.push(`add rule ${table} out ${daddr} ${other.address} tcp dport ${port} dnat to ${relayed}`)
      }
      nft(host, rules.join('; '))
    }
  }

  /** Kills what was started here and removes the namespaces. */
  async [Symbol.asyncDispose](): Promise<void> {
    const ends = [...this.#children].map((child) => once(child, 'exit'))
    for (const child of this.#children) {
      child.kill('SIGCONT')
      child.kill('SIGKILL')
    }
    this.#relay?.kill('SIGKILL')
    await Promise.all(ends)
    this.#remove()
  }

  #describe(name: string, namespace: string, at: number): Host {
    const address = this.addressIn(77, at)
    return { name, namespace, address, prefix: `/ip${FAMILIES[this.family].version}/${address}` }
  }

  #build(): void {
    const { namespace } = this.hub
    tool('ip', ['netns', 'add', namespace])
    const steps = ['link set lo up', 'link add br0 type bridge forward_delay 0', 'link set br0 up']
    batch(this.hub, [...steps, this.#addressStep(this.hub, 'br0')])
    for (const host of [...this.hosts, this.hub]) this.#writeNames(host)
    for (const [at, host] of this.hosts.entries()) {
      tool('ip', ['netns', 'add', host.namespace])
      batch(this.hub, [
        `link add veth${at} type veth peer name eth0 netns ${host.namespace}`,
        `link set veth${at} master br0`,
        `link set veth${at} up`,
      ])
      batch(host, ['link set lo up', this.#addressStep(host, 'eth0'), 'link set eth0 up'])
      if (this.#hasDefaultRoute) batch(host, [`${this.#isIp4 ? '' : '-6 '}route add default dev eth0`])
      const chains = [
        `add table ${TABLE}`,
        `add chain ${TABLE} cuts { type filter hook input priority 0; }`,
        `add chain ${TABLE} loss { type filter hook input priority 1; }`,
        `add chain ${TABLE} leaving { type filter hook output priority 0; }`,
      ]
      nft(host, chains.join('; '))
    }
  }

  /** "ip netns exec" uses this file in place of /etc/hosts. */
  #writeNames({ namespace }: Host): void {
    const names = this.hosts.map(({ address, name }) => `${address} ${name} ${name.replace('h', 'host')}`)
    mkdirSync(`${NAMES}/${namespace}`, { recursive: true })
    writeFileSync(`${NAMES}/${namespace}/hosts`, `${['127.0.0.1 localhost', ...names].join('\n')}\n`)
  }

  #addressStep({ address }: Pick<Host, 'address'>, device: string): string {
    // "nodad": the address is usable at once, without a second of duplicate detection.
    return this.#isIp4 ? `addr add ${address}/24 dev ${device}` : `addr add ${address}/64 dev ${device} nodad`
  }

  #remove(): void {
    process.off('exit', this.#onExit)
    for (const { namespace } of [...this.hosts, this.hub]) {
      const { stdout } = spawnSync('ip', ['netns', 'pids', namespace], { encoding: 'utf8' })
      for (const pid of stdout.split('\n').filter(Boolean)) killHard(Number(pid))
      spawnSync('ip', ['netns', 'del', namespace])
      rmSync(`${NAMES}/${namespace}`, { recursive: true, force: true })
    }
  }
}

function killHard(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // It has already ended.
  }
}

function inside(host: Host, program: string, ...args: readonly string[]): string[] {
  return ['netns', 'exec', host.namespace, program, ...args]
}

function batch(host: Host, steps: readonly string[]): void {
  const lines = `${steps.map((step) => step.replace(/^-6 /, '')).join('\n')}\n`
  const family = steps.some((step) => step.startsWith('-6 ')) ? ['-6'] : []
  tool('ip', ['-n', host.namespace, ...family, '-batch', '-'], lines)
}

function nft(host: Host, rules: string): void {
  tool('ip', inside(host, 'nft', '-f', '-'), `${rules.split('; ').join('\n')}\n`)
}

function tool(program: string, args: readonly string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync(program, args, { input, encoding: 'utf8' })
  if (status !== 0) throw new Error(`${program} ${args.join(' ')}: ${stderr.trim()}\n${input}`)
  return stdout
}

function bracketed(address: string): string {
  return address.includes(':') ? `[${address}]` : address
}

async function failedExit(child: ChildProcess): Promise<never> {
  const [code] = await once(child, 'exit')
  throw new Error(`the relay ended with ${code}`)
}
