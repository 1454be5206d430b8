/** Finds peers by multicast DNS, on each interface that this peer listens on. Hosts needn't have a default route. */

import { limits } from '../limits.ts'
import { ipOf, isLoopback } from './addresses.ts'
import { familyOf, isLinkLocal, isLoopbackIp, type OwnIp, ownIps, subnetOf } from './interfaces.ts'
import { type LinkParts, MulticastLink, type Network } from './multicast-link.ts'
import { serviceOf } from './multicast-records.ts'

export interface MulticastParts extends Pick<LinkParts, 'peerId' | 'agents' | 'isClient'> {
  readonly runId: string
}

export interface MulticastActs {
  /** Where this peer listens, the best address first. */
  ownAddresses(): readonly string[]
  onFound(peer: string, addrs: readonly string[]): void
  /** Called once, when a socket first fails to bind or to send. The other interfaces go on, and this one is tried again. */
  onFailure(device: string, error: unknown): void
}

/** Keeps a `MulticastLink` for each network of this peer, also for interfaces that come up later. */
export class Multicast {
  readonly #parts: MulticastParts
  readonly #acts: MulticastActs
  /** By `keyOf` their network. */
  readonly #links = new Map<string, MulticastLink>()
  /** As of the last update. */
  #ownIps: readonly OwnIp[] = []
  #timer: NodeJS.Timeout | undefined
  #hasFailed = false

  constructor(parts: MulticastParts, acts: MulticastActs) {
    this.#parts = parts
    this.#acts = acts
  }

  /** Starts to ask and to answer. */
  async open(): Promise<void> {
    const { default: createSocket } = await import('multicast-dns')
    this.#update(createSocket)
    this.#timer = setInterval(() => this.#update(createSocket), limits.questionMs).unref()
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await Promise.all([...this.#links.values()].map((link) => link.close()))
  }

  #update(createSocket: LinkParts['createSocket']): void {
    this.#ownIps = ownIps()
    const networks = new Map(this.#networks().map((network) => [keyOf(network), network]))

    for (const [key, link] of this.#links) {
      if (networks.has(key) && !link.isBroken) continue
      this.#links.delete(key)
      void link.close()
    }
    for (const [key, network] of networks) {
      if (!this.#links.has(key)) this.#links.set(key, this.#openLink(createSocket, network))
    }
  }

  /** Returns the networks on which this peer listens; for a client, all of its host. Linux's loopback has no multicast for IPv6. */
  #networks(): Network[] {
    const listening = new Set(this.#acts.ownAddresses().map(ipOf))
    const isUsed = (ip: string): boolean => (this.#parts.isClient ? !isLinkLocal(ip) : listening.has(ip))
    const used = this.#ownIps.filter(({ ip }) => isUsed(ip) && ip !== '::1')
    return used.filter((own) => own === used.find((other) => isSameNetwork(own, other)))
  }

  #openLink(createSocket: LinkParts['createSocket'], network: Network): MulticastLink {
    const { runId, ...self } = this.#parts
    return new MulticastLink(
      { ...self, createSocket, network, service: serviceOf(runId) },
      {
        addresses: () => this.#addressesFor(network),
        isFromHere: (ip) => this.#mayComeFrom(network, ip),
        onFound: (peer, addrs) => this.#acts.onFound(peer, addrs),
        onFailure: (error) => this.#onFailure(network, error),
      },
    )
  }

  /** Returns this peer's addresses, with those on the network first. Loopback addresses are only of use on loopback. */
  #addressesFor(network: Network): string[] {
    const ips = this.#ownIps.flatMap((own) => (isSameNetwork(own, network) ? own.ip : []))
    const all = this.#acts.ownAddresses()
    const here = all.filter((address) => ips.includes(ipOf(address) ?? ''))
    return [...here, ...all.filter((address) => !here.includes(address) && !isLoopback(address))]
  }

  /** A sender that is in none of this host's subnets may be on any network. A socket for IPv6 only gets the packets of its interface. */
  #mayComeFrom(network: Network, sender: string): boolean {
    if (familyOf(network.ip) === 'ipv6') return true
    const shared = this.#ownIps.filter((own) => subnetOf(own)(sender))
    return shared.length === 0 || shared.some((own) => isSameNetwork(own, network))
  }

  #onFailure({ device, ip }: Network, error: unknown): void {
    // Peers of one host also hear each other on its other interfaces.
    const isNeedless = isLoopbackIp(ip) && this.#links.size > 1
    if (this.#hasFailed || isNeedless) return
    this.#hasFailed = true
    this.#acts.onFailure(device, error)
  }
}

function isSameNetwork(a: Network, b: Network): boolean {
  return a.device === b.device && familyOf(a.ip) === familyOf(b.ip)
}

function keyOf({ device, ip }: Network): string {
  return `${device} ${ip}`
}
