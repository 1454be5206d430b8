/** Connects to peers, and finds out whether a lost one is still there. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection, Stream } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { limits, protocols } from '../limits.ts'
import type { PeerRecord } from '../links/peer-record.ts'
import type { PeersEvents, Shared } from '../links/peers-types.ts'
import { listeningAt, type Node } from '../transport/libp2p-node.ts'
import type { AddressBook } from './address-book.ts'
import { isLoopback, withoutPeer, withPeer } from './addresses.ts'
import { isRefusal, isSilence, isTakenOver, NO_HANDSHAKE, UnreachedError, whyUnreached } from './dial-errors.ts'
import { firstOpen, knock } from './knock.ts'
import { isAlive } from './rendezvous.ts'

export interface DialerActs {
  /** Says hello to a connected peer, unless that was done. */
  greet(record: PeerRecord): Promise<void>
  /** A dial has failed, and not because the peer is busy. */
  onFailed(record: PeerRecord): void
  /** Asks the peer, through others, to dial this one. False if nobody can pass that on. */
  call(record: PeerRecord): boolean
}

/**
 * Opens connections to peers, a limited number at a time and at the best address that answers. It also checks whether a lost peer still
 * runs.
 */
export class Dialer {
  readonly #node: Node
  readonly #book: AddressBook
  readonly #isAgent: boolean
  readonly #events: PeersEvents
  readonly #closing: AbortSignal
  readonly #acts: DialerActs
  /** Peers that wait to be dialled, and how many are being dialled. One of this host counts several times. */
  readonly #waiting: PeerRecord[] = []
  #dials = 0
  /** Connections that both sides have agreed to close. */
  readonly parted = new WeakSet<Connection>()

  constructor({ node, book, isAgent, events, closing }: Shared, acts: DialerActs) {
    this.#node = node
    this.#book = book
    this.#isAgent = isAgent
    this.#events = events
    this.#closing = closing
    this.#acts = acts
  }

  /**
   * Returns an open connection to the peer, if there is one. Connections that are in use come first, because others may be on a dead
   * network.
   */
  openTo(record: PeerRecord): Connection | undefined {
    const all = [record.linkedOver, record.heardOver, ...this.connectionsTo(record)]
    return all.find((connection) => connection?.status === 'open' && !this.parted.has(connection))
  }

  connectionsTo({ id }: PeerRecord): Connection[] {
    return id === undefined ? [] : this.#node.getConnections(id)
  }

  /** Where to dial a peer, the best address first. Another host's loopback and container bridges lead back to this host. */
  targets({ addrs, isNear }: PeerRecord, isWanted: (address: string) => boolean = () => true): string[] {
    const outside = isNear ? [] : addrs.filter((address) => !isLoopback(address))
    const usable = (outside.length === 0 ? addrs : outside).filter(isWanted)
    if (isNear || usable.length === 0) return usable

    const own = listeningAt(this.#node).map(withoutPeer)
    return usable.filter((address) => !own.includes(withoutPeer(address))).sort((a, b) => this.#book.compare(a, b))
  }

  isConnected(record: PeerRecord): boolean {
    return this.openTo(record) !== undefined
  }

  /** Tells whether this peer dials before the other one does. Of two peers, the one with the lower ID dials first. */
  goesFirst({ peer }: PeerRecord): boolean {
    return this.#node.peerId.toString() < peer
  }

  /**
   * Queues a dial to the peer, unless it is connected, banned or being dialled. `isOneSided`: the other peer has no reason to dial at the
   * same time.
   */
  dialSoon(record: PeerRecord, isOneSided = false): void {
    if (this.#closing.aborted || record.isTrying('dial') || record.guard.banned || this.isConnected(record)) return
    record.begin('dial')
    // Nobody dials a client.
    const isFirst = isOneSided || !this.#isAgent || this.goesFirst(record)
    const queue = (): void => {
      this.#waiting.push(record)
      this.#dialWaiting()
    }
    setTimeout(queue, isFirst ? 0 : limits.dialCourtesyMs)
  }

  /** Drops the dials to present peers that still wait for their turn, and their messages. Only a leader must connect to everybody. */
  dropWaiting(): void {
    for (const record of this.#waiting.splice(0)) {
      if (record.isPresent) {
        record.end('dial')
        record.takeUnsent()
      } else this.#waiting.push(record)
    }
  }

  /**
   * Dials an address given by a person, and returns the ID of the peer there. Throws if nobody answers. With `onSlow`, the dial goes on
   * beyond the usual time.
   */
  async join(address: string, onSlow?: (error: Error) => void): Promise<string> {
    // Hundreds may join one peer at once. A client's address may be a tunnel, which must first start an ssh, and perhaps log in.
    const signal = AbortSignal.timeout(onSlow === undefined ? limits.dialMs : limits.patientDialMs)
    const slow = onSlow && setTimeout(() => onSlow(new UnreachedError(NO_HANDSHAKE)), limits.dialMs).unref()

    try {
      const connection = await this.#node.dial(multiaddr(address), { signal })
      return connection.remotePeer.toString()
    } catch (error) {
      // The time is over; the book knows how far the dial has come.
      const [failure] = signal.aborted ? this.#book.failures([address]) : []
      throw failure === undefined
        ? error
        : new UnreachedError({ kind: failure.kind, words: failure.reason }, { cause: error })
    } finally {
      clearTimeout(slow)
    }
  }

  /** Opens a stream for one request of a client. Throws if nobody answers at the peer's addresses. */
  async openRequest(record: PeerRecord, signal: AbortSignal): Promise<Stream> {
    const old = this.openTo(record)
    if (old === undefined || record.addrs.length === 0) {
      const connection = old ?? (await this.#open(record, { signal }))
      return await connection.newStream(protocols.client, { signal })
    }
    try {
      const soon = AbortSignal.any([signal, AbortSignal.timeout(limits.requestOpenMs)])
      return await old.newStream(protocols.client, { signal: soon })
    } catch (error) {
      if (signal.aborted) throw error
    }

    // After an outage TCP may take a minute to use an old connection again.
    const fresh = await this.#open(record, { signal, force: true })
    const stream = await fresh.newStream(protocols.client, { signal })
    if (old !== fresh) old.abort(new Error('it did not answer, and a new connection did'))
    return stream
  }

  /** Opens a new connection beside the old ones. Returns `gone` if the peer's host refuses it, and `silent` if it doesn't answer. */
  async connectAgain(record: PeerRecord): Promise<Connection | 'gone' | 'silent'> {
    try {
      return await this.#open(record, { signal: patience(record, limits.dialMs), force: true })
    } catch (error) {
      return isRefusal(error) ? 'gone' : 'silent'
    }
  }

  /** A new connection at this address only. Throws if the peer doesn't answer there. */
  async connectAt({ peer }: PeerRecord, address: string): Promise<Connection> {
    // libp2p makes all dials to a peer wait for each other, so it gets no address that may be dead.
    const open = await firstOpen([address], 0, (_, error) => this.#book.failed(address, whyUnreached(error)))
    if (open === undefined) throw new Error(`${address} accepts no connection`)

    const signal = AbortSignal.timeout(limits.dialMs)
    return await this.#node.dial(multiaddr(withPeer(address, peer)), { signal, force: true })
  }

  /** Tries a new connection to find out whether a peer is there, even if old ones look open. Reports a process that has surely ended. */
  async reach(record: PeerRecord): Promise<'there' | 'gone' | 'silent'> {
    const found = await this.#reach(record)
    if (hasEnded(record) && record.info !== undefined && !this.#closing.aborted) this.#events.onEnded(record.info)
    return found
  }

  async #reach(record: PeerRecord): Promise<'there' | 'gone' | 'silent'> {
    if (hasEnded(record)) return 'gone'
    try {
      await this.#open(record, { signal: patience(record, limits.dialMs), force: record.isUp })
      return 'there'
    } catch (error) {
      if (!record.isHere) this.#acts.call(record)
      return isRefusal(error) && !record.mayHaveFirewall ? 'gone' : 'silent'
    }
  }

  hangUp(record: PeerRecord, why: string): void {
    for (const connection of this.connectionsTo(record)) connection.abort(new Error(why))
  }

  /** Checks whether a peer is there. Links to it, or calls `onUnreachable`, or does nothing if it can't tell in time. */
  async probe(record: PeerRecord): Promise<void> {
    if (record.addrs.length === 0) return
    const signal = AbortSignal.timeout(limits.probeMs)
    for (
      let waitMs: number = limits.probeAgainMs;
      !record.isUp && !signal.aborted && !this.#closing.aborted;
      waitMs *= 2
    ) {
      const found = await this.#lookFor(record, waitMs >= limits.probeDialMs, signal)
      if (found !== null) {
        if (!this.#closing.aborted && !record.mayHaveFirewall)
          this.#events.onUnreachable(record.peer, found === 'ended')
        return
      }
      if (!record.isUp) await sleep(waitMs, undefined, { ref: false })
    }
  }

  /**
   * Finds out whether the peer's process has ended, or its port refuses connections; null if it may be there. A dying process closes its
   * connections one by one, and its port last. A dial costs more than a look at the port, so only a peer whose port stays open is dialled.
   */
  async #lookFor(record: PeerRecord, staysOpen: boolean, signal: AbortSignal): Promise<'ended' | 'refused' | null> {
    if (this.isConnected(record)) {
      await this.#acts.greet(record)
      return null
    }
    if (hasEnded(record)) return 'ended'
    const targets = this.targets(record)
    const knocked = await knock(targets, limits.probeMs, this.#book.unproven(targets))
    if (knocked === 'refused') return 'refused'
    if (knocked === 'open' && !staysOpen) return null
    try {
      await this.#open(record, { signal })
      return null
    } catch (error) {
      if (isTakenOver(error)) return 'ended'
      return isRefusal(error) ? 'refused' : null
    }
  }

  /** libp2p tries addresses in turn, which takes too long if a network is down. So it gets one that has just answered. */
  async #open(record: PeerRecord, given: { signal: AbortSignal; force?: boolean }): Promise<Connection> {
    const isParting = this.connectionsTo(record).some((connection) => this.parted.has(connection))
    const options = isParting ? { ...given, force: true } : given
    const toMultiaddr = (address: string) => multiaddr(withPeer(address, record.peer))
    const all = this.targets(record)
    if (record.isNear || all.length < 2) return await this.#node.dial(all.map(toMultiaddr), options)

    const errors = new Map<string, unknown>()
    const onFailure = (address: string, error: unknown): void => {
      errors.set(address, error)
      this.#book.failed(address, whyUnreached(error))
    }
    // Nobody counts the silence of a new peer yet, so its best address may take all its time, even if it is far away.
    const headStartMs = record.hasGreeted ? limits.headStartMs : limits.dialMs

    for (let left = all; left.length > 0; left = left.filter((address) => !errors.has(address))) {
      const sound = left.filter((address) => !this.#book.losesLargePackets(address))
      const address = await firstOpen(sound.length > 0 ? sound : left, headStartMs, onFailure)
      if (address === undefined) continue

      try {
        return await this.#node.dial(toMultiaddr(address), options)
      } catch (error) {
        if (options.signal.aborted || this.#closing.aborted) throw error
        errors.set(address, error)
      }
    }

    const silent = this.#book.unproven(all).filter((address) => isSilence(whyUnreached(errors.get(address)).kind))
    throw new AggregateError(
      all.filter((address) => !silent.includes(address)).map((address) => errors.get(address)),
      'No address of the peer works',
    )
  }

  #dialWaiting(): void {
    while (this.#dials < limits.dialsMax) {
      const next = this.#waiting.shift()
      if (next === undefined) return

      const count = next.isNear ? limits.dialsMax / limits.nearDialsMax : 1
      this.#dials += count
      // Suspended peers must not hold up the others.
      void Promise.race([this.#dial(next), sleep(limits.dialMs, undefined, { ref: false })]).then(() => {
        this.#dials -= count
        this.#dialWaiting()
      })
    }
  }

  async #dial(record: PeerRecord): Promise<void> {
    // It may still be starting, or all peers of a large run dial it at once. A host that is down fails much sooner.
    const signal = patience(record, limits.patientDialMs)
    try {
      if (this.#closing.aborted || this.isConnected(record)) return
      if (hasEnded(record)) return this.#acts.onFailed(record)
      await this.#open(record, { signal })
    } catch (error) {
      await this.#afterFailure(record, error, signal.aborted)
    } finally {
      record.end('dial')
    }
  }

  /** `isSlow`: the handshake has used up the whole time, so the network isn't the cause. */
  async #afterFailure(record: PeerRecord, error: unknown, isSlow: boolean): Promise<void> {
    const isRefused = isRefusal(error)
    // A process that is only too busy to answer is still there.
    if (record.isPresent && !isRefused && (isSlow || record.isNear)) return
    if (record.isPresent && this.#acts.call(record)) await sleep(limits.callBackMs, undefined, { ref: false })

    if (!isRefused && !isSlow) this.#tellUnreached(record, error)
    if (!isRefused || record.mayHaveFirewall) record.tending.seek()
    if (!this.isConnected(record)) this.#acts.onFailed(record)
  }

  #tellUnreached(record: PeerRecord, error: unknown): void {
    const isFirstFailure = !record.hasGreeted && record.tending.search === undefined
    if (!isFirstFailure || this.#closing.aborted || record.isNear || this.isConnected(record)) return

    const [best] = this.targets(record)
    const why = whyUnreached(error instanceof AggregateError ? error.errors[0] : error)
    if (best !== undefined) this.#events.onUnreached(best, why, record.info?.name)
  }
}

/**
 * Tells whether the peer is a process of this host that no longer runs. This needs no connection, and can't time out while the host is
 * busy.
 */
export function hasEnded({ pid }: PeerRecord): boolean {
  return pid !== undefined && !isAlive(pid)
}

/** Long enough for the best address to stay silent, and for a handshake at another one. */
function patience({ addrs }: PeerRecord, dialMs: number): AbortSignal {
  return AbortSignal.timeout(addrs.length > 1 ? dialMs + limits.connectMs : dialMs)
}
