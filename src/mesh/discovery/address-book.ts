/** Decides in which order the addresses of a peer are dialled, and remembers which ones fail, so that people can see them. */

import { limits } from '../limits.ts'
import { withoutPeer } from './addresses.ts'
import { LARGE_PACKETS_LOST, type Unreached, type UnreachedKind } from './dial-errors.ts'
import { NamedNetworks } from './named-networks.ts'

export interface FailedAddress {
  readonly address: string
  /** For people: "connection refused", "no answer". */
  readonly reason: string
  readonly kind: UnreachedKind
}

interface Experience {
  hasWorked: boolean
  /** Its host has connected to us from there. */
  isLikely?: boolean
  /** Why the last attempt failed; undefined if it worked, or if nobody tried. */
  failure: Unreached | undefined
  /** Its peer says that it is on a network that a person has named. */
  isOnNamedNetwork?: boolean
  /** Its peer was first met there. */
  isFirst?: boolean
  losesLargePackets?: boolean
}

/** Lower is better. They are two apart, because within each the address of the first meeting wins. */
const PREFERENCE = { namedHost: 0, namedNetwork: 2, other: 4, losesLargePackets: 6 } as const

/** Remembers which addresses of peers have worked, have failed or lose large packets, and orders them for dialling. */
export class AddressBook {
  readonly named: NamedNetworks = new NamedNetworks()
  /** By address without the peer ID, the oldest first. */
  readonly #experiences = new Map<string, Experience>()

  /** Connections that this peer has opened, and whose handshake hasn't ended. */
  handshakes = 0

  worked(address: string): void {
    this.#note(address, { hasWorked: true, failure: undefined })
  }

  failed(address: string, failure: Unreached): void {
    this.#note(address, { failure })
  }

  /** Notes that the address is a better guess than the peer's others, because its host has just connected to us from there. */
  noteLikely(address: string): void {
    this.#note(address, { isLikely: true })
  }

  /** Notes that its peer says that the address is on a network that a person has named. */
  noteOnNamedNetwork(address: string): void {
    this.#note(address, { isOnNamedNetwork: true })
  }

  /**
   * Notes the address at which a peer was first met, unless one of `all`, the addresses of the same peer, is noted already. Between routed
   * subnets, only this tells which network the names meant.
   */
  metAt(address: string, all: readonly string[]): void {
    if (!all.some((one) => this.#of(one)?.isFirst)) this.#note(address, { isFirst: true })
  }

  triedLargePackets(address: string, result: 'passed' | 'lost'): void {
    this.#note(address, { losesLargePackets: result === 'lost' })
  }

  /**
   * Returns those of a peer's addresses that have never had a connection, if another one has. They may be on a network that this host
   * doesn't reach, such as a public one behind a firewall, so their silence says nothing about the peer.
   */
  unproven(addresses: readonly string[]): string[] {
    const unused = addresses.filter((address) => !(this.#of(address)?.hasWorked || this.#of(address)?.isLikely))
    return unused.length < addresses.length ? unused : []
  }

  losesLargePackets(address: string): boolean {
    return this.#of(address)?.losesLargePackets === true
  }

  /** Returns how suitable the address is for a link; lower is better. An outage doesn't change it, so the link returns afterwards. */
  preference(address: string): number {
    const { losesLargePackets, isOnNamedNetwork, isFirst } = this.#of(address) ?? {}
    if (losesLargePackets) return PREFERENCE.losesLargePackets

    const later = isFirst ? 0 : 1
    if (this.named.hasHost(address)) return PREFERENCE.namedHost + later
    if (isOnNamedNetwork || this.named.hasSubnet(address)) return PREFERENCE.namedNetwork + later
    return PREFERENCE.other + later
  }

  /** Order for dialling: by preference, and then worked before, likely to work, untried, failed. */
  compare(a: string, b: string): -1 | 0 | 1 {
    const difference = this.preference(a) - this.preference(b) || this.#rank(a) - this.#rank(b)
    if (difference === 0) return 0
    return difference < 0 ? -1 : 1
  }

  failures(addresses: readonly string[]): FailedAddress[] {
    return addresses.flatMap((address) => {
      const why = this.losesLargePackets(address) ? LARGE_PACKETS_LOST : this.#of(address)?.failure
      return why === undefined ? [] : [{ address, reason: why.words, kind: why.kind }]
    })
  }

  #rank(address: string): number {
    const experience = this.#of(address)
    if (experience === undefined) return 3
    const { hasWorked, failure } = experience
    if (hasWorked) return failure === undefined ? 0 : 1
    return failure === undefined ? 2 : 4
  }

  #of(address: string): Experience | undefined {
    return this.#experiences.get(withoutPeer(address))
  }

  #note(address: string, news: Partial<Experience>): void {
    const experience = { hasWorked: false, failure: undefined, ...this.#of(address), ...news }
    const key = withoutPeer(address)
    this.#experiences.delete(key)
    this.#experiences.set(key, experience)
    for (const oldest of this.#experiences.keys()) {
      if (this.#experiences.size <= limits.addressesKnownMax) return
      this.#experiences.delete(oldest)
    }
  }
}
