/** Where this peer and others can be reached, with the most useful address first. */

import type { PeerId } from '@libp2p/interface'
import { limits } from '../limits.ts'
import type { Node } from '../transport/libp2p-node.ts'
import type { AddressBook, FailedAddress } from './address-book.ts'
import { ipOf, isLoopback, isSameAddress } from './addresses.ts'

export class Whereabouts {
  readonly #node: Node
  readonly #book: AddressBook

  constructor({ node, book }: { readonly node: Node; readonly book: AddressBook }) {
    this.#node = node
    this.#book = book
  }

  /** Where this peer listens; loopback, which other hosts can't use, comes last. */
  own(): string[] {
    const addrs = this.#node.getMultiaddrs().map((address) => address.toString())
    return addrs.sort((a, b) => Number(isLoopback(a)) - Number(isLoopback(b)))
  }

  isOwn(address: string): boolean {
    return this.#node.getMultiaddrs().some((own) => isSameAddress(own.toString(), address))
  }

  /** What a peer says about itself, and what its connections show: where it was reached, and where it came from. */
  ofPeer(id: PeerId, told: readonly string[]): readonly string[] {
    const addrs = [...told]
    for (const { direction, remoteAddr } of this.#node.getConnections(id)) {
      const remote = remoteAddr.toString()
      if (direction === 'inbound') {
        const ip = ipOf(remote)
        for (const address of addrs) if (ip !== undefined && ipOf(address) === ip) this.#book.isLikely(address)
      } else if (!isLoopback(remote) && !addrs.some((address) => isSameAddress(address, remote))) addrs.push(remote)
    }
    return this.bestFirst(addrs).slice(0, limits.addressesMax)
  }

  bestFirst(addrs: readonly string[]): string[] {
    return [...addrs].sort((a, b) => Number(isLoopback(a)) - Number(isLoopback(b)) || this.#book.compare(a, b))
  }

  failures(addrs: readonly string[]): FailedAddress[] {
    return this.#book.failures(addrs)
  }

  /** Both peers are connected from the same IP. */
  areOnOneHost(one: PeerId, other: PeerId): boolean {
    const hosts = this.#hostsOf(one)
    return this.#hostsOf(other).some((host) => hosts.includes(host))
  }

  #hostsOf(id: PeerId): string[] {
    return this.#node.getConnections(id).flatMap(({ remoteAddr }) => ipOf(remoteAddr.toString()) ?? [])
  }
}
