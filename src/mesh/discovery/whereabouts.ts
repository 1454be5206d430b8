/** Where this peer and others can be reached, with the most useful address first. */

import type { PeerId } from '@libp2p/interface'
import { limits } from '../limits.ts'
import type { Hello } from '../messages/wire.ts'
import { listeningAt, type Node } from '../transport/libp2p-node.ts'
import type { PeerInfo } from '../types.ts'
import type { AddressBook, FailedAddress } from './address-book.ts'
import { endpointOf, ipOf, isLoopback, isSameAddress } from './addresses.ts'
import { spreadOverInterfaces } from './interfaces.ts'

/** Lists and orders the addresses of this peer and of others, and tells from their connections which peers share a host. */
export class Whereabouts {
  readonly #node: Node
  readonly #book: AddressBook

  constructor({ node, book }: { readonly node: Node; readonly book: AddressBook }) {
    this.#node = node
    this.#book = book
  }

  /** Where this peer listens: named networks come first, and loopback, which other hosts can't use, comes last. */
  own(): string[] {
    const all = listeningAt(this.#node)
    // Others are only told the first ones.
    return this.bestFirst(all.length > limits.addressesMax ? spreadOverInterfaces(all) : all)
  }

  /** What this peer's hello says about its addresses. A peer without --join learns from it which network the others have named. */
  told(): Pick<Hello, 'addrs' | 'named'> {
    const addrs = this.own().slice(0, limits.addressesMax)
    const named = addrs.filter((address) => this.#book.named.hasSubnet(address))
    return named.length === 0 ? { addrs } : { addrs, named }
  }

  isOwn(address: string): boolean {
    const own = listeningAt(this.#node)
    // On Debian, a host's own name means this address.
    const isOwnName = ipOf(address) === '127.0.1.1'
    const hasSamePort = (one: string) => !isLoopback(one) && endpointOf(one)?.port === endpointOf(address)?.port
    return own.some((one) => isSameAddress(one, address) || (isOwnName && hasSamePort(one)))
  }

  /**
   * Returns a peer's addresses, the best first: those that it has told, and the one at which it was reached. Notes in the address book
   * which ones its connections use.
   */
  ofPeer(id: PeerId, told: Pick<Hello, 'addrs' | 'named'>): readonly string[] {
    const addrs = [...told.addrs]
    for (const address of told.named ?? []) this.#book.noteOnNamedNetwork(address)

    for (const { direction, remoteAddr } of this.#node.getConnections(id)) {
      const remote = remoteAddr.toString()
      const isNew = !isLoopback(remote) && !addrs.some((address) => isSameAddress(address, remote))
      if (direction === 'outbound' && isNew) addrs.push(remote)

      const used = direction === 'outbound' ? [remote] : addrs.filter((address) => ipOf(address) === ipOf(remote))
      for (const address of used) {
        this.#book.noteLikely(address)
        this.#book.metAt(address, addrs)
      }
    }
    return this.bestFirst(addrs).slice(0, limits.addressesMax)
  }

  bestFirst(addrs: readonly string[]): string[] {
    return [...addrs].sort((a, b) => Number(isLoopback(a)) - Number(isLoopback(b)) || this.#book.compare(a, b))
  }

  failures(addrs: readonly string[]): FailedAddress[] {
    return this.#book.failures(addrs)
  }

  /** Adds the addresses at which the peer can't be reached, and puts the one that works best first. */
  withFailures(info: PeerInfo): PeerInfo {
    const unreachable = info.isUnlinked ? [] : this.failures(info.addrs)
    if (unreachable.length === 0) return info

    const failed = unreachable.map(({ address }) => address)
    const place = (address: string) => (isLoopback(address) ? 2 : Number(failed.includes(address)))
    return { ...info, addrs: info.addrs.toSorted((a, b) => place(a) - place(b)), unreachable }
  }

  /** Both peers are connected from the same IP. */
  areOnOneHost(one: PeerId | undefined, other: PeerId | undefined): boolean {
    const hosts = this.#hostsOf(one)
    return this.#hostsOf(other).some((host) => hosts.includes(host))
  }

  /**
   * Whether a peer listens at one of these addresses, with its port. Many hosts have the same loopback and container bridge, so only an IP
   * counts that the peer is connected from, and that this host doesn't have itself.
   */
  hasTakenOver(
    peer: { readonly id: PeerId | undefined; readonly addrs: readonly string[] },
    former: readonly string[],
  ): boolean {
    const own = this.own().map(ipOf)
    const hosts = this.#hostsOf(peer.id).filter((host) => !own.includes(host))
    const proven = peer.addrs.filter((address) => !isLoopback(address) && hosts.includes(ipOf(address) ?? ''))
    return proven.some((address) => former.some((other) => isSameAddress(address, other)))
  }

  #hostsOf(id: PeerId | undefined): string[] {
    if (id === undefined) return []
    return this.#node.getConnections(id).flatMap(({ remoteAddr }) => ipOf(remoteAddr.toString()) ?? [])
  }
}
