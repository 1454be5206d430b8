/** Finds the first peers, which introduce the rest: in this host's rendezvous folder, by multicast DNS, and at the addresses of `join`. */

import type { Input } from '../../barrier/mod.ts'
import { allMessages } from '../all-messages.ts'
import { CrowdWatch } from '../crowd.ts'
import { MeshError } from '../errors.ts'
import { limits } from '../limits.ts'
import type { Peers } from '../links/peers.ts'
import type { PeersParts } from '../links/peers-types.ts'
import type { Node } from '../transport/libp2p-node.ts'
import type { MeshEvent, MeshOptions, RefuseReason } from '../types.ts'
import type { AddressBook, FailedAddress } from './address-book.ts'
import { describeUnreached, type Unreached } from './dial-errors.ts'
import { Joiner, type Unjoined } from './join.ts'
import { Multicast } from './multicast.ts'
import { type Entry, Rendezvous, sealOf } from './rendezvous.ts'

export interface FinderParts extends PeersParts {
  readonly peers: Peers
  readonly closing: AbortSignal
}

export interface FinderEvents {
  emit(event: MeshEvent): void
  onCrowd(input: Input): void
  onRefused(reason: RefuseReason, from: string, expected: string, got: string): void
}

/**
 * Starts and stops the three ways to discover peers (rendezvous folder, multicast DNS, `join` addresses), and warns of addresses that don't
 * answer.
 */
export class Finder {
  readonly crowd: CrowdWatch
  readonly #node: Node
  readonly #book: AddressBook
  readonly #peers: Peers
  readonly #secret: Uint8Array
  readonly #closing: AbortSignal
  readonly #options: MeshOptions
  readonly #events: FinderEvents
  #rendezvous: Rendezvous | undefined
  #multicast: Multicast | undefined
  #joiner: Joiner | undefined

  constructor({ node, book, peers, secret, closing }: FinderParts, options: MeshOptions, events: FinderEvents) {
    this.#node = node
    this.#book = book
    this.#peers = peers
    this.#secret = secret
    this.#closing = closing
    this.#options = options
    this.#events = events
    this.crowd = new CrowdWatch((input) => events.onCrowd(input))
  }

  async open(): Promise<void> {
    await this.#openRendezvous()
    await this.#openMulticast()
    if (this.#options.join.length > 0) this.#join()
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#rendezvous?.close(), this.#multicast?.close()])
  }

  /** Looks in the rendezvous folder for a peer that another one has named, because it may be on this host. */
  lookFor(peer: string): void {
    this.#rendezvous?.lookFor(peer)
  }

  /** Returns the addresses of `join` at which no peer is connected, and why. */
  unjoined(): Unjoined[] {
    return this.#joiner?.unjoined() ?? []
  }

  /** Returns the same, and the best address of each peer that others have named and this one can't reach. */
  unreached(): FailedAddress[] {
    const { directory, where } = this.#peers
    const unjoined = this.unjoined().map(({ address, why }) => ({ address, reason: why.words, kind: why.kind }))
    const unmet = directory.unmet().flatMap(({ addrs }) => where.failures(where.bestFirst(addrs)).slice(0, 1))
    // A restarted agent has the address of its former process.
    return [...unjoined, ...unmet.filter(({ address }) => !directory.hasAgentAt(address))]
  }

  joinNow(): void {
    this.#joiner?.hurry()
  }

  async #openRendezvous(): Promise<void> {
    const { rendezvousDir, runId, role, group } = this.#options
    if (rendezvousDir === null) return
    const peerId = this.#node.peerId.toString()
    // An entry never changes, and is reported again every few seconds.
    const sealed = new WeakMap<Entry, boolean>()
    this.#rendezvous = new Rendezvous(rendezvousDir, runId, peerId, {
      onFound: (entry, count) => {
        const { peer, addrs, who, seal } = entry
        const isSealed = sealed.getOrInsertComputed(entry, () => seal === sealOf(this.#secret, peer))
        // Its handshake could hang, and keep a group from being founded.
        if (!isSealed && group !== undefined)
          return this.#events.onRefused('handshake', who.name, 'the same secret', 'another')
        if (!isSealed) return this.#peers.directory.meet(peer, addrs)
        this.crowd.add(peer)
        this.#peers.directory.meetHere(entry, count)
      },
      onGone: (peer) => {
        this.crowd.remove(peer)
        this.#peers.goneHere(peer)
      },
    })
    const addrs = this.#peers.where.own().slice(0, limits.addressesMax)
    try {
      const own = { peer: peerId, addrs, who: this.#peers.identity, seal: sealOf(this.#secret, peerId) }
      await this.#rendezvous.open(role === 'agent' ? own : null)
    } catch (error) {
      const message =
        `Peers on this host cannot find each other in ${rendezvousDir} (${allMessages(error)}): ` +
        'name one with --join or --peer, or set TMPDIR to a folder of your own'
      this.#events.emit({ type: 'trouble', error: new MeshError('MESH_RENDEZVOUS', message, error) })
    }
  }

  /** Only with a named key, because other hosts can't have the user's own. */
  async #openMulticast(): Promise<void> {
    const { mdns, secret, runId, role } = this.#options
    if (!mdns || secret === null) return
    const { directory, where } = this.#peers
    const self = { runId, peerId: this.#node.peerId.toString(), agents: directory.agents, isClient: role === 'client' }
    this.#multicast = new Multicast(self, {
      ownAddresses: () => where.own(),
      onFound: (peer, addrs) => directory.discover(peer, addrs),
      onFailure: (device, error) => this.#warnOfMulticast(device, error),
    })
    await this.#multicast.open()
  }

  #warnOfMulticast(device: string, error: unknown): void {
    const { role, join } = this.#options
    // A client needs only one peer.
    if (this.#closing.aborted || (role === 'client' && join.length > 0)) return

    const flag = role === 'client' ? '--peer' : '--join'
    const message =
      `Cannot use multicast DNS on ${device} (${error instanceof Error ? error.message : error}), so nodes on that network may not be found. ` +
      `Name one with ${flag} HOST:PORT, and add --no-mdns`
    this.#events.emit({ type: 'trouble', error: new MeshError('MESH_MULTICAST', message, error) })
  }

  #join(): void {
    const events = {
      // A handshake that hangs keeps a group from being founded.
      dial: (address: string, onSlow: (error: Error) => void) =>
        this.#peers.dialer.join(address, this.#options.group === undefined ? onSlow : undefined),
      isConnected: (peer: string) => this.#peers.records.get(peer)?.isHere === true,
      hasAgentAt: (address: string) => this.#peers.directory.hasAgentAt(address),
      isOwn: (address: string) => this.#peers.where.isOwn(address),
      onNamed: (address: string) => this.#book.named.add(address),
      onFailure: ({ address, why }: Unjoined) => {
        const event = { reason: 'join', from: address, expected: 'a peer of this run', got: why.words } as const
        this.#events.emit({ type: 'refused', ...event, problem: why.kind })
      },
    }
    const waitMsMax = this.#options.group === undefined ? limits.joinRetryMaxMs : limits.groupJoinRetryMaxMs
    this.#joiner = new Joiner(events, this.#closing, waitMsMax)
    for (const address of this.#options.join) void this.#joiner.keep(address)

    // A client names these causes in its own error.
    if (this.#options.role === 'client') return
    setTimeout(() => {
      for (const { address, why } of this.unjoined()) this.warnUnreached(address, why)
    }, limits.unjoinedWarningMs).unref()
  }

  warnUnreached(address: string, why: Unreached, name?: string): void {
    const message = describeUnreached(address, why, name)
    if (message === undefined || this.#closing.aborted) return
    this.#events.emit({ type: 'trouble', error: new MeshError('MESH_UNREACHED', message) })
  }
}
